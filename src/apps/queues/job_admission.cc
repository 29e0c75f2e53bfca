#include "apps/queues/job_admission.h"

namespace cairn::apps {

JobAdmission::Delivery JobAdmission::DeliveryOf(int32_t delivery_count, int32_t delivery_limit) {
  if (delivery_count <= 1) return Delivery::kFirst;
  const bool is_last = delivery_limit > 0 && delivery_count >= delivery_limit;
  return is_last ? Delivery::kLast : Delivery::kRepeated;
}

bool JobAdmission::BeginFetch(std::chrono::milliseconds timeout) {
  using Clock = std::chrono::steady_clock;
  const auto deadline = Clock::now() + timeout;
  const base::MutexLock lock(mutex_);
  while (has_refused_ || is_last_waiting_) {
    if (Clock::now() >= deadline) return false;
    changed_.WaitFor(mutex_, deadline - Clock::now());
  }
  ++fetches_;
  return true;
}

bool JobAdmission::Admit(Delivery delivery) {
  if (delivery == Delivery::kFirst) return true;

  const bool is_last = delivery == Delivery::kLast;
  const base::MutexLock lock(mutex_);
  if (has_last_ || (is_last && redeliveries_ > 0)) {
    has_refused_ = true;
    return false;
  }

  ++redeliveries_;
  has_last_ = is_last;
  is_last_waiting_ = is_last;
  return true;
}

void JobAdmission::EndFetch() {
  const base::MutexLock lock(mutex_);
  --fetches_;
  changed_.NotifyAll();
}

void JobAdmission::Run(Delivery delivery, absl::FunctionRef<void()> job) {
  if (delivery == Delivery::kLast) {
    const base::MutexLock lock(mutex_);
    while (fetches_ > 0) changed_.Wait(mutex_);
    is_last_waiting_ = false;
    changed_.NotifyAll();
  }

  job();
  if (delivery == Delivery::kFirst) return;

  const base::MutexLock lock(mutex_);
  --redeliveries_;
  if (redeliveries_ > 0) return;
  has_last_ = false;
  has_refused_ = false;
  changed_.NotifyAll();
}

}  // namespace cairn::apps

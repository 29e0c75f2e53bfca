#include "client/delivery_queue.h"

#include <algorithm>
#include <utility>

namespace cairn::client {
namespace {

thread_local const SenderContext* callback_context = nullptr;

}  // namespace

const SenderContext* CallbackContext() { return callback_context; }

void DeliveryQueue::Add(BatchPtr batch, absl::Status outcome, uint64_t base_offset) {
  if (!outcome.ok()) context_.has_failed = true;
  batch->outcome = std::move(outcome);
  batch->base_offset = base_offset;
  base::MutexLock lock(mutex_);
  over_.push_back(std::move(batch));
}

bool DeliveryQueue::HoldsBelow(uint64_t number) {
  base::MutexLock lock(mutex_);
  return std::ranges::any_of(over_,
                             [number](const BatchPtr& batch) { return batch->number() < number; });
}

void DeliveryQueue::Deliver() {
  while (true) {
    BatchPtr batch;
    {
      base::MutexLock lock(mutex_);
      if (delivering_ || over_.empty()) return;
      delivering_ = true;
      batch =
          over_.front();  // stays in over_ until its callbacks have returned: Flush waits for them
    }
    context_.budget.Give(batch->budget_bytes);
    const SenderContext* const outer = std::exchange(callback_context, &context_);
    batch->Deliver(context_.options.on_batch, partition_);
    callback_context = outer;
    // Noted before the batch leaves the queue, or a Flush could find neither.
    if (!batch->outcome.ok()) {
      const base::MutexLock lock(context_.settled_mutex);
      context_.first_failure.Update(batch->outcome);
    }
    {
      base::MutexLock lock(mutex_);
      over_.pop_front();
      delivering_ = false;
    }
    context_.NotifySettled();
  }
}

}  // namespace cairn::client

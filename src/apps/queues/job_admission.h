// JobAdmission: keeps a job's last allowed delivery apart from the other redelivered jobs of a
// worker.
//
// A job that kills its worker costs each of the worker's jobs a delivery. They all return together,
// and would all fail together. First deliveries are never held back: they can spare one.
//
// Thread-safe. A thread calls BeginFetch, fetches one job, calls Admit, returns the job if it was
// not admitted, and calls EndFetch. Run follows for an admitted job.
#pragma once

#include <chrono>
#include <cstdint>

#include "absl/functional/function_ref.h"
#include "base/mutex.h"

namespace cairn::apps {

class JobAdmission {
 public:
  enum class Delivery : uint8_t { kFirst, kRepeated, kLast };
  // A limit of 0 is unknown.
  static Delivery DeliveryOf(int32_t delivery_count, int32_t delivery_limit);

  // Returns false if fetches are still paused after `timeout`.
  bool BeginFetch(std::chrono::milliseconds timeout);
  // After a refusal, fetches pause until the redelivered jobs have ended, because the queue would
  // offer the same job again.
  bool Admit(Delivery delivery);
  void EndFetch();
  // A last delivery first waits for the other threads' fetches, which may hold a job to be
  // returned.
  void Run(Delivery delivery, absl::FunctionRef<void()> job);

 private:
  base::Mutex mutex_;
  base::CondVar changed_;
  int fetches_ CAIRN_GUARDED_BY(mutex_) = 0;
  int redeliveries_ CAIRN_GUARDED_BY(mutex_) = 0;  // admitted ones, including a last one
  bool has_last_ CAIRN_GUARDED_BY(mutex_) = false;
  bool is_last_waiting_ CAIRN_GUARDED_BY(mutex_) = false;
  bool has_refused_ CAIRN_GUARDED_BY(mutex_) = false;
};

}  // namespace cairn::apps

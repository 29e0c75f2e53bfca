// Wakeup: lets several threads wake one waiting thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "base/mutex.h"

namespace cairn::client {

// Counts the signals, so that one between a check and the wait is not lost. Thread-safe.
class Wakeup {
 public:
  using Clock = std::chrono::steady_clock;

  void Signal() {
    const base::MutexLock lock(mutex_);
    ++signals_;
    signalled_.NotifyAll();
  }
  uint64_t signals() const {
    const base::MutexLock lock(mutex_);
    return signals_;
  }
  // Waits until there have been more signals than `seen`.
  void Await(uint64_t seen, Clock::time_point until) {
    constexpr std::chrono::hours kLongest(1);  // of one wait, when there is no end to wait for
    const base::MutexLock lock(mutex_);
    while (signals_ == seen && Clock::now() < until) {
      signalled_.WaitFor(mutex_, std::min<Clock::duration>(until - Clock::now(), kLongest));
    }
  }

 private:
  mutable base::Mutex mutex_;
  base::CondVar signalled_;
  uint64_t signals_ CAIRN_GUARDED_BY(mutex_) = 0;
};

}  // namespace cairn::client

// StopSignal: tells the mirror's threads to return, and ends their pauses. Thread-safe.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

#include "base/mutex.h"

namespace cairn::mirror {

class StopSignal {
 public:
  void Set() {
    const base::MutexLock lock(mutex_);
    set_ = true;
    changed_.NotifyAll();
  }
  bool is_set() const { return set_; }
  const std::atomic<bool>& flag() const { return set_; }

  // Sleeps for up to `ms`. Returns false if the signal is set.
  bool Pause(int64_t ms) const {
    const base::MutexLock lock(mutex_);
    if (!set_) changed_.WaitFor(mutex_, std::chrono::milliseconds(ms));
    return !set_;
  }

 private:
  mutable base::Mutex mutex_;
  mutable base::CondVar changed_;
  std::atomic<bool> set_ = false;
};

}  // namespace cairn::mirror

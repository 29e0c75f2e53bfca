// CpuDelay: how long this node's threads have lately waited for a CPU, judged by the lateness of
// the shards' timers. Such waits prolong every disk operation, too (docs/adr/0096).
//
// Thread-safe. Times are monotonic.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/mutex.h"
#include "consensus/raft/recent_peak.h"

namespace cairn::consensus {

class CpuDelay {
 public:
  void NoteTimer(int64_t late_ms, int64_t now_ms) {
    const base::MutexLock lock(mutex_);
    late_ms_.Note(std::min(late_ms, kMaxLateMs), now_ms);
  }

  // How much of one disk operation's time the lack of CPU may explain.
  int64_t ExcusedMs(int64_t now_ms) const {
    const base::MutexLock lock(mutex_);
    return kWaitsPerOperation * late_ms_.Get(now_ms);
  }

  // True if the node has lately waited for half a period of a CPU quota.
  bool IsStarved(int64_t now_ms) const {
    const base::MutexLock lock(mutex_);
    return late_ms_.Get(now_ms) >= kMaxLateMs / 2;
  }

 private:
  // A CPU quota stops a process for less than its period of 100 ms. A longer delay is a pause.
  static constexpr int64_t kMaxLateMs = 100;
  // A round waits for the CPU about three times, and timers may see only half of such a wait.
  static constexpr int64_t kWaitsPerOperation = 6;

  mutable base::Mutex mutex_;
  RecentPeak late_ms_ CAIRN_GUARDED_BY(mutex_){1'000};
};

}  // namespace cairn::consensus

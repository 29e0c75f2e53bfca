// RateLimit: shares a number of bytes per second among threads. Thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/mutex.h"

namespace cairn::mirror {

class RateLimit {
 public:
  // 0: no limit.
  explicit RateLimit(uint64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  uint64_t bytes_per_second() const { return bytes_per_second_; }

  // Accounts for bytes that were transferred, and returns how long the caller has to pause.
  int64_t PauseMsAfter(uint64_t bytes, int64_t now_ms) {
    if (bytes_per_second_ == 0 || bytes == 0) return 0;
    const base::MutexLock lock(mutex_);
    const auto now = static_cast<double>(now_ms);
    paid_until_ms_ = std::max(paid_until_ms_, now - kBurstMs) +
                     1000.0 * static_cast<double>(bytes) / static_cast<double>(bytes_per_second_);
    return static_cast<int64_t>(std::max(paid_until_ms_ - now, 0.0));
  }

 private:
  // Unused time that may be made up for, so that the time of a transfer counts.
  static constexpr double kBurstMs = 500;

  const uint64_t bytes_per_second_;
  base::Mutex mutex_;
  double paid_until_ms_ CAIRN_GUARDED_BY(mutex_) = 0;
};

}  // namespace cairn::mirror

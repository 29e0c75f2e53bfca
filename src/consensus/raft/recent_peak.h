// RecentPeak: the largest value of the last one or two periods. Thread-compatible. Times are
// monotonic.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cairn::consensus {

class RecentPeak {
 public:
  explicit RecentPeak(int64_t period_ms) : period_ms_(period_ms) {}

  void Note(int64_t value, int64_t now_ms) {
    const int64_t period = now_ms / period_ms_;
    if (period > period_) {
      previous_ = period == period_ + 1 ? current_ : 0;
      current_ = 0;
      period_ = period;
    }
    current_ = std::max(current_, value);
  }

  // 0 if there was none.
  int64_t Get(int64_t now_ms) const {
    const int64_t age = now_ms / period_ms_ - period_;
    if (age <= 0) return std::max(current_, previous_);
    return age == 1 ? current_ : 0;
  }

 private:
  int64_t period_ms_;
  int64_t period_ = 0;  // of current_
  int64_t current_ = 0;
  int64_t previous_ = 0;
};

}  // namespace cairn::consensus

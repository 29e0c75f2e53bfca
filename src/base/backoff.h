// Exponential back-off between the retries of a failing operation.
#pragma once

#include <algorithm>
#include <cstdint>

namespace cairn::base {

// The pauses double from `first` to `longest`, in the caller's unit of time. Thread-compatible.
class Backoff {
 public:
  constexpr Backoff(int64_t first, int64_t longest) : first_(first), longest_(longest) {}

  // Counts a failure and returns the pause before the next attempt.
  int64_t Next() { return pause_ = std::min(std::max(pause_ * 2, first_), longest_); }
  // Call it after a success: the next pause is the first one again.
  void Reset() { pause_ = 0; }
  // Call it after a failure that a quick retry cannot fix: the next pause is the longest one.
  void Saturate() { pause_ = longest_; }
  bool has_failed() const { return pause_ != 0; }

 private:
  int64_t first_;
  int64_t longest_;
  int64_t pause_ = 0;
};

// Returns 50 to 100 % of `pause`, so that nodes that failed together do not retry together.
inline int64_t WithJitter(int64_t pause, uint64_t random) {
  return pause / 2 + static_cast<int64_t>(random % static_cast<uint64_t>(pause / 2 + 1));
}

}  // namespace cairn::base

// AppendTimes: when the newest entries of a log were appended, so that a leader can judge a
// follower's lag by time (docs/adr/0037). Thread-compatible; times are monotonic.
#pragma once

#include <cstdint>

#include "base/lazy_deque.h"
#include "base/types.h"

namespace cairn::consensus {

// A follower is in sync when it has acknowledged the entries that its leader had this long ago.
inline constexpr int64_t kInSyncMs = 2'000;

class AppendTimes {
 public:
  // The entries from `first` on were appended now, in place of any earlier ones there. Times are
  // kept for `excused_ms` longer than kInSyncMs.
  void Note(Index first, int64_t now_ms, int64_t excused_ms = 0) {
    while (!marks_.empty() && marks_.back().first >= first) marks_.pop_back();
    const int64_t expired_ms = now_ms - kInSyncMs - excused_ms;
    while (!marks_.empty() && marks_.front().at_ms <= expired_ms) marks_.pop_front();
    if (marks_.empty() || now_ms - marks_.back().at_ms >= kResolutionMs) {
      marks_.push_back({first, now_ms});
    }
  }

  // The last entry that is at least kInSyncMs old, in a log that ends with `last`.
  Index DueIndex(Index last, int64_t now_ms) const {
    for (const Mark& mark : marks_) {
      if (now_ms - mark.at_ms < kInSyncMs) return mark.first - 1;
    }
    return last;
  }

  void Clear() { marks_.clear(); }

 private:
  // Bounds the marks to twenty, unless a longer lag is excused.
  static constexpr int64_t kResolutionMs = 100;

  struct Mark {
    Index first;
    int64_t at_ms;
  };
  base::LazyDeque<Mark> marks_;
};

}  // namespace cairn::consensus

// SlowDiskMark: remembers that a leader on this node has handed over because of the disk
// (docs/adr/0082). Other nodes give no leadership back while the mark lasts.
//
// Thread-safe. Times are monotonic.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace cairn::consensus {

class SlowDiskMark {
 public:
  // The mark lasts this long after the last slow round. If it is needed again soon, taking the
  // leaders back was no use, and the time doubles (docs/adr/0096).
  static constexpr int64_t kHoldMs = 10'000;
  static constexpr int64_t kMaxHoldMs = 80'000;
  static constexpr int64_t kRelapseWithinMs = 120'000;

  // From now on, a round of writes that takes longer than `allowed_ms` renews the mark.
  void Set(int64_t allowed_ms, int64_t now_ms) {
    allowed_ms_ = allowed_ms;
    const int64_t ended_ms = until_ms_.exchange(now_ms + hold_ms_);
    if (now_ms < ended_ms) return;

    const bool is_relapse = ended_ms > now_ms - kRelapseWithinMs;
    hold_ms_ = is_relapse ? std::min(2 * hold_ms_, kMaxHoldMs) : kHoldMs;
    until_ms_ = now_ms + hold_ms_;
  }

  void NoteRound(int64_t took_ms, int64_t now_ms) {
    if (IsSet(now_ms - took_ms) && took_ms > allowed_ms_) until_ms_ = now_ms + hold_ms_;
  }

  bool IsSet(int64_t now_ms) const { return now_ms < until_ms_; }

  // Counts up, so that the node's groups choose different successors.
  uint64_t TakeTurn() { return turns_++; }

 private:
  std::atomic<int64_t> allowed_ms_{0};
  std::atomic<int64_t> hold_ms_{kHoldMs};
  std::atomic<int64_t> until_ms_{INT64_MIN};
  std::atomic<uint64_t> turns_{0};
};

}  // namespace cairn::consensus

// SlowDiskMark: remembers that a leader on this node has handed over because of the disk
// (docs/adr/0082). Other nodes give no leadership back while the mark lasts.
//
// Thread-safe. Times are monotonic.
#pragma once

#include <atomic>
#include <cstdint>

namespace cairn::consensus {

class SlowDiskMark {
 public:
  // The mark lasts this long after the last slow round.
  static constexpr int64_t kHoldMs = 10'000;

  // From now on, a round of writes that takes longer than `allowed_ms` renews the mark.
  void Set(int64_t allowed_ms, int64_t now_ms) {
    allowed_ms_ = allowed_ms;
    until_ms_ = now_ms + kHoldMs;
  }

  void NoteRound(int64_t took_ms, int64_t now_ms) {
    if (IsSet(now_ms - took_ms) && took_ms > allowed_ms_) until_ms_ = now_ms + kHoldMs;
  }

  bool IsSet(int64_t now_ms) const { return now_ms < until_ms_; }

  // Counts up, so that the node's groups choose different successors.
  uint64_t TakeTurn() { return turns_++; }

 private:
  std::atomic<int64_t> allowed_ms_{0};
  std::atomic<int64_t> until_ms_{INT64_MIN};
  std::atomic<uint64_t> turns_{0};
};

}  // namespace cairn::consensus

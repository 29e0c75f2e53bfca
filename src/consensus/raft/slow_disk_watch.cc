#include "consensus/raft/slow_disk_watch.h"

#include <algorithm>

namespace cairn::consensus {
namespace {

// How long the disk must have been late. Once one group has found the disk slow, the node's other
// groups need less evidence.
constexpr int64_t kHandOverWhenLateMs = 300;
constexpr int64_t kHandOverWhenMarkedMs = 50;
// A leader rejects writes during a transfer, so it does not repeat a failed one sooner.
constexpr int64_t kSlowDiskRetryMs = 2'000;
// A node that has handed over gets this long to report that it should not lead.
constexpr int64_t kNoHandBackMs = 1'000;
// A disk that takes longer hangs, whatever the others do.
constexpr int64_t kMaxExcusedStallMs = 28'000;

}  // namespace

int64_t SlowDiskWatch::Update(Index persisted, Index committed, const SlowDiskMark& mark,
                              int64_t now_ms) {
  const int64_t late_ms = race_.Update(persisted, committed, now_ms);
  if (late_ms == 0 || now_ms < retry_ms_) return 0;
  const int64_t needed_ms = mark.IsSet(now_ms) ? kHandOverWhenMarkedMs : kHandOverWhenLateMs;
  return late_ms < needed_ms ? 0 : late_ms;
}

void SlowDiskWatch::NoteHandover(SlowDiskMark& mark, int64_t now_ms) {
  retry_ms_ = now_ms + kSlowDiskRetryMs;
  mark.Set(race_.AllowedMs(), now_ms);
}

void SlowDiskWatch::NoteAskedBy(NodeId leader, int64_t now_ms) {
  asked_by_ = leader;
  asked_ms_ = now_ms;
}

bool SlowDiskWatch::HasJustHandedOver(NodeId node, int64_t now_ms) const {
  return node == asked_by_ && now_ms < asked_ms_ + kNoHandBackMs;
}

void SlowDiskWatch::NoteWait(Wait wait, int64_t now_ms) {
  if (wait != Wait::kAlone) alone_since_ms_.reset();
  if (wait == Wait::kNothing) return waits_since_ms_.reset();
  if (!waits_since_ms_) waits_since_ms_ = now_ms;
  if (wait == Wait::kAlone && !alone_since_ms_) alone_since_ms_ = now_ms;
}

int64_t SlowDiskWatch::StallStartMs(int64_t progress_ms, int64_t peer_stall_ms,
                                    int64_t now_ms) const {
  if (!waits_since_ms_) return progress_ms;
  const int64_t began_ms = std::max(progress_ms, *waits_since_ms_);
  if (!alone_since_ms_) return std::min(now_ms, began_ms + kMaxExcusedStallMs);

  // As in the SyncRace, a disk may take four times as long as the majority.
  const int64_t majority_ms = std::max<int64_t>(*alone_since_ms_ - began_ms, 0);
  const int64_t excused_ms = std::min(4 * majority_ms + 2 * peer_stall_ms, kMaxExcusedStallMs);
  return std::min(now_ms, began_ms + excused_ms);
}

}  // namespace cairn::consensus

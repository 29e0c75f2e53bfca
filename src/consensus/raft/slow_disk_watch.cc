#include "consensus/raft/slow_disk_watch.h"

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

}  // namespace cairn::consensus

// SlowDiskWatch: decides when one replica gives way because its disk is slow: a leader hands over
// (docs/adr/0082), and any replica closes after a stall that others do not have (docs/adr/0096).
//
// A RaftReplica owns it, and carries the decision out. Thread-compatible. Times are monotonic.
#pragma once

#include <cstdint>
#include <optional>

#include "base/types.h"
#include "consensus/raft/slow_disk_mark.h"
#include "consensus/raft/sync_race.h"

namespace cairn::consensus {

class SlowDiskWatch {
 public:
  // The leader has sent the entries up to `last` to its disk and to its followers.
  void NoteAppended(Index last, int64_t now_ms) { race_.NoteAppended(last, now_ms); }
  // Call it after each event of a leader. Returns how long the disk has been late if that is reason
  // enough to hand over, and otherwise 0. `mark` is the node's.
  int64_t Update(Index persisted, Index committed, const SlowDiskMark& mark, int64_t now_ms);
  // The leader tries to hand over. This sets the mark, and delays the next attempt.
  void NoteHandover(SlowDiskMark& mark, int64_t now_ms);
  // The replica leads no more.
  void Clear() { race_.Clear(); }

  // `leader` has asked this replica to take over.
  void NoteAskedBy(NodeId leader, int64_t now_ms);
  // True while that node may not have reported its slow disk yet. It gets no leadership back.
  bool HasJustHandedOver(NodeId node, int64_t now_ms) const;

  // What the replica waits for. Call NoteWait after each event.
  enum class Wait : uint8_t {
    kNothing,
    kWithOthers,  // entries wait for the disk, and the group has not committed them
    kAlone,       // the group would do better without this disk
  };
  void NoteWait(Wait wait, int64_t now_ms);
  std::optional<int64_t> waits_since_ms() const { return waits_since_ms_; }
  // The time from which the core counts a stall. The disk last finished something at `progress_ms`,
  // and the best peer's disk has lately stalled for `peer_stall_ms`.
  int64_t StallStartMs(int64_t progress_ms, int64_t peer_stall_ms, int64_t now_ms) const;

 private:
  SyncRace race_;
  int64_t retry_ms_ = 0;
  NodeId asked_by_;
  int64_t asked_ms_ = 0;
  std::optional<int64_t> waits_since_ms_;
  std::optional<int64_t> alone_since_ms_;
};

}  // namespace cairn::consensus

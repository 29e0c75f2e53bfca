// DiskHistory: the marks that a node's disk has passed, and the last marks of its peers' disks. A
// disk went back in time if a peer knows a mark that its history lacks (docs/adr/0087). A value.
//
//   history = flags(1) floor(8) runs(2) run* (node(4) run)*      flags: 1 went back
//   run     = uuid(16) counter(8)
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "consensus/peer/disk_mark.h"

namespace cairn::consensus {

// Whether a rollback of the disk was found between two of its marks.
bool FollowsRollback(const DiskMark& earlier, const DiskMark& later);

class DiskHistory {
 public:
  // A peer's mark from an earlier process is believed. Only processes that changed a log count.
  static constexpr size_t kMaxRuns = 32;

  // The newest mark of this disk. Others may hear it only once it is durable.
  DiskMark last() const { return runs_.empty() ? DiskMark() : runs_.back(); }
  void Advance(const base::Uuid& run);
  bool Includes(const DiskMark& mark) const;

  // Notes that a peer knows `unknown`. The history then includes every mark of the lost future, so
  // that a peer which returns later does not report the same rollback again.
  void NoteRollback(const DiskMark& unknown);
  // True from NoteRollback until EndRollback.
  bool went_back() const { return went_back_; }
  void EndRollback() { went_back_ = false; }

  DiskMark MarkOf(NodeId peer) const;
  // Returns whether the mark is news.
  bool NotePeer(NodeId peer, const DiskMark& mark);
  // Whether this disk or that of a peer has ever been found to have gone back.
  bool KnowsRollback() const;

  std::string Encode() const;
  // "" is the empty history. Errors: DATA_LOSS.
  static absl::StatusOr<DiskHistory> Decode(std::string_view bytes);

  friend bool operator==(const DiskHistory&, const DiskHistory&) = default;

 private:
  uint64_t counter() const;

  bool went_back_ = false;
  uint64_t floor_ = 0;          // counters up to this one are not checked
  std::vector<DiskMark> runs_;  // the last mark of each process, oldest first
  std::map<NodeId, DiskMark> peers_;
};

}  // namespace cairn::consensus

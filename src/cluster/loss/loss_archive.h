// LossArchive: the reads of the archive that an accepted loss needs.
//
// Belongs to the controller's loop, where its callbacks run.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "archive/archived_entries.h"
#include "cluster/node/node_core.h"

namespace cairn::cluster {

class LossArchive {
 public:
  explicit LossArchive(NodeCore& core) : core_(core) {}

  struct Range {
    Offset start;  // retention or a client has deleted the earlier records
    archive::ChainEnd end;
  };
  using RangeDone = absl::AnyInvocable<void(absl::StatusOr<Range>)>;

  // The range of the group's chain; empty if there is none, or no archive. Errors: those of the
  // store; DEADLINE_EXCEEDED after ten seconds; UNAVAILABLE if this node cannot read the archive;
  // OUT_OF_RANGE if a base has replaced the records at `log_end`.
  void FindRange(GroupId group, Offset log_end, RangeDone done) const;
  // Reads the object that has the offset, and small ones after it. Errors: as archive::ReadEntries.
  void ReadObject(GroupId group, Offset offset, archive::EntriesDone done) const;

 private:
  // The reader and the chain's directory. Errors: NOT_FOUND if there is no chain; UNAVAILABLE.
  absl::StatusOr<std::pair<std::shared_ptr<ArchiveReads>, std::string>> Locate(GroupId group) const;

  NodeCore& core_;
};

}  // namespace cairn::cluster

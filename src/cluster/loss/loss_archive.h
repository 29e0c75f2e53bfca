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

  // The end of the group's chain; an empty chain if there is none, or no archive. Errors: those of
  // the store; DEADLINE_EXCEEDED after ten seconds; UNAVAILABLE if this node cannot read the
  // archive.
  void FindEnd(GroupId group, Offset hint,
               absl::AnyInvocable<void(absl::StatusOr<archive::ChainEnd>)> done) const;
  // Reads the whole object that has the offset. Errors: as archive::ReadEntries.
  void ReadObject(GroupId group, Offset offset, archive::EntriesDone done) const;

 private:
  // The reader and the chain's directory. Errors: NOT_FOUND if there is no chain; UNAVAILABLE.
  absl::StatusOr<std::pair<std::shared_ptr<ArchiveReads>, std::string>> Locate(GroupId group) const;

  NodeCore& core_;
};

}  // namespace cairn::cluster

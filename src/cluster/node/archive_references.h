// ArchiveReferences: both ends of a reference to archived entries (docs/adr/0038). As a leader, the
// node sends references; as a follower, it loads their entries and gives them to its replica.
//
// Thread-safe, except for Stop.
#pragma once

#include <vector>

#include "absl/functional/any_invocable.h"
#include "cluster/archive/archive_loader.h"
#include "cluster/node/node_core.h"
#include "consensus/peer/archive_link.h"

namespace cairn::cluster {

class ArchiveReferences final : public consensus::ArchiveLink {
 public:
  explicit ArchiveReferences(NodeCore& core);

  Offset ArchivedEnd(GroupId group) const override;
  void SendReference(NodeId to, GroupId group, const consensus::EntriesReference& reference,
                     absl::AnyInvocable<void(consensus::ReferenceResult)> done) override;

  // Runs on the controller's loop.
  void Stop() { loader_.Stop(); }

 private:
  using ResultDone = absl::AnyInvocable<void(consensus::ReferenceResult)>;
  struct Received {
    NodeId leader;
    GroupId group;
    consensus::EntriesReference reference;
  };

  void Read(GroupId group, const archive::EntryRange& range, archive::EntriesDone done);
  void Load(const Received& received, ResultDone done);
  void Deliver(const Received& received, std::vector<log::Entry> entries, ResultDone done);
  consensus::ReferenceResult Refuse(GroupId group, const absl::Status& why);

  NodeCore& core_;
  ArchiveLoader loader_;
};

}  // namespace cairn::cluster

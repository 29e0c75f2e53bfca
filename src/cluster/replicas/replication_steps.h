// ReplicationSteps: the judgements on which catching up and balancing rely. Tests wrap them.
#pragma once

#include <cstdint>
#include <span>

#include "cluster/plan/balance/node_fitness.h"
#include "consensus/peer/archive_link.h"
#include "consensus/raft/replica_status.h"

namespace cairn::cluster {

// Thread-safe.
class ReplicationSteps {
 public:
  virtual ~ReplicationSteps() = default;

  // MemberView::behind, for a follower whose lag is known.
  virtual bool IsBehind(consensus::FollowerSync sync, uint64_t /*lag_entries*/) const {
    return sync == consensus::FollowerSync::kBehind;
  }
  // Whether the entries from the archive are those that the leader referred to.
  virtual bool Matches(const consensus::EntriesReference& reference,
                       std::span<const log::Entry> entries) const {
    return consensus::DigestOf(entries) == reference.digest;
  }
  virtual DiskMarks Marks(const ClusterSettings& settings) const { return MarksOf(settings); }
};

}  // namespace cairn::cluster

// Chooses the logs from which groups continue when too many of their voters may have lost entries
// (docs/adr/0047), or are lost (docs/adr/0055). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/types.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/recovery_commands.h"
#include "consensus/raft/raft_core.h"

namespace cairn::cluster {

// The end of one replica's log.
struct ReplicaEnd {
  GroupId group;
  consensus::LastEntry last;
  Offset end_offset = {};
  bool awaits_lost_entries = false;
  std::vector<NodeId> voters = {};
  Term term = {};  // the highest that its node knows of the group

  template <typename Self, typename Visitor>
  static void Fields(Self& self, Visitor& v) {
    v("group", self.group);
    v("last_term", self.last.term);
    v("last_index", self.last.index);
    v("end_offset", self.end_offset);
    v("awaits_lost_entries", self.awaits_lost_entries);
    v("voters", self.voters);
    v("term", self.term);
  }
};

struct ReplicaEnds {
  std::vector<ReplicaEnd> replicas;

  template <typename Self, typename Visitor>
  static void Fields(Self& self, Visitor& v) {
    v("replicas", self.replicas);
  }
};

struct LossDecision {
  NodeId source;  // has the most up-to-date log; 0: no replica is left
  ReplicaEnd end;
  // Replicas that may have more: silent ones, and standbys that are ahead. The group continues only
  // without any.
  std::vector<NodeId> awaited;
  // If the other voters are no majority: the nodes that are fenced, so that `source` can continue
  // alone. ReplicaEnd::term is then the highest of all replicas.
  std::vector<NodeId> lost = {};
};

// One decision for each group that its intact replicas cannot continue. Silent nodes in `without`
// are not awaited, but the controller's group always needs a majority.
std::vector<LossDecision> PlanLoss(const Metadata& metadata,
                                   const std::map<NodeId, ReplicaEnds>& ends,
                                   const std::set<NodeId>& without);

// The command for the decisions that have lost nodes and a source; nullopt if there are none.
std::optional<RecoverPartitions> RecoveryOf(const std::vector<LossDecision>& decisions);

}  // namespace cairn::cluster

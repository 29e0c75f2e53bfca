// Chooses the logs from which groups continue when too many of their voters may have lost entries
// (docs/adr/0047). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "base/types.h"
#include "cluster/plan/metadata.h"
#include "consensus/raft/raft_core.h"

namespace cairn::cluster {

// The end of one replica's log.
struct ReplicaEnd {
  GroupId group;
  consensus::LastEntry last;
  Offset end_offset = {};
  bool awaits_lost_entries = false;
  std::vector<NodeId> voters = {};

  template <typename Self, typename Visitor>
  static void Fields(Self& self, Visitor& v) {
    v("group", self.group);
    v("last_term", self.last.term);
    v("last_index", self.last.index);
    v("end_offset", self.end_offset);
    v("awaits_lost_entries", self.awaits_lost_entries);
    v("voters", self.voters);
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
  NodeId source;  // has the most up-to-date log
  ReplicaEnd end;
  // Replicas that may have more: silent ones, and standbys that are ahead. The group continues only
  // without any.
  std::vector<NodeId> awaited;
};

// One decision for each group that its intact replicas cannot continue. Silent nodes in `without`
// are not awaited, if a majority remains.
std::vector<LossDecision> PlanLoss(const Metadata& metadata,
                                   const std::map<NodeId, ReplicaEnds>& ends,
                                   const std::set<NodeId>& without);

}  // namespace cairn::cluster

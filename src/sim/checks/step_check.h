// StepCheck: no change of a Raft group's voters takes a working majority from it, unless a fault
// strikes during that step (docs/adr/0085).
//
// It judges by the machines' real faults, not by what the nodes believe. Recoveries are exempt.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/sim_cluster.h"

namespace cairn::sim {

class StepCheck {
 public:
  explicit StepCheck(SimCluster& cluster) : cluster_(cluster), world_(cluster.world()) {}

  // Looks at all leaders 25 times a second, from now on.
  void Start();
  // No change was under way when the present faults began, and the network is sound. So no step
  // has an excuse for overlooking them, even for a disk that is only full.
  void NoteFaultsAtRest();

 private:
  // Since when; INT64_MAX: it is not.
  struct NodeFaults {
    int64_t stopped_ms = INT64_MAX;  // it is off or paused, or its disk takes no write
    int64_t full_ms = INT64_MAX;
  };
  // As of the last look.
  struct LedGroup {
    NodeId leader;
    Term term;
    int64_t seen_ms = 0;
    std::vector<NodeId> voters;
    int64_t resting_ms = 0;  // the next step has not begun before this time
    bool recovers = false;
  };

  void LookAtNodes();
  void LookAtLeader(const cluster::Metadata& metadata, const consensus::RaftReplica& replica);
  void Judge(const std::string& name, GroupId group, const LedGroup& before,
             const std::vector<NodeId>& voters);

  SimCluster& cluster_;
  World& world_;
  std::map<NodeId, NodeFaults> nodes_;
  std::map<size_t, uint64_t> pauses_;  // by machine, as of the last look
  std::map<GroupId, LedGroup> groups_;
  int64_t rest_ms_ = -1;  // of the last NoteFaultsAtRest
};

}  // namespace cairn::sim

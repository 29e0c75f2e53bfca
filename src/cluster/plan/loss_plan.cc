#include "cluster/plan/loss_plan.h"

#include <algorithm>
#include <utility>

namespace cairn::cluster {

std::vector<LossDecision> PlanLoss(const Metadata& metadata,
                                   const std::map<NodeId, ReplicaEnds>& ends,
                                   const std::set<NodeId>& without) {
  std::map<GroupId, std::map<NodeId, const ReplicaEnd*>> groups;
  for (const auto& [node, of_node] : ends) {
    for (const ReplicaEnd& end : of_node.replicas) groups[end.group][node] = &end;
  }
  // A standby cannot be elected.
  const auto rank = [](const auto& replica) {
    return std::pair(std::ranges::count(replica.second->voters, replica.first),
                     replica.second->last);
  };
  std::vector<LossDecision> decisions;
  for (const auto& [group, replicas] : groups) {
    const auto best = std::ranges::max_element(replicas, {}, rank);
    LossDecision decision{.source = best->first, .end = *best->second, .awaited = {}};
    size_t intact = 0;
    size_t suspect = 0;
    // The best log may have lost the configuration that added a replica.
    std::set<NodeId> silent(decision.end.voters.begin(), decision.end.voters.end());
    if (const PartitionInfo* const partition = metadata.FindPartition(group)) {
      silent.insert(partition->replicas.begin(), partition->replicas.end());
    }
    for (const auto& [node, end] : replicas) {
      silent.erase(node);
      if (end->last > decision.end.last) decision.awaited.push_back(node);
      if (std::ranges::count(decision.end.voters, node) > 0)
        ++(end->awaits_lost_entries ? suspect : intact);
    }
    const size_t majority = decision.end.voters.size() / 2 + 1;
    if (suspect == 0 || intact >= majority) continue;
    for (const NodeId node : silent) {
      if (intact + suspect < majority || !without.contains(node)) decision.awaited.push_back(node);
    }
    decisions.push_back(std::move(decision));
  }
  return decisions;
}

}  // namespace cairn::cluster

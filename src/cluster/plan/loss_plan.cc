#include "cluster/plan/loss_plan.h"

#include <algorithm>
#include <utility>

namespace cairn::cluster {

std::vector<LossDecision> PlanLoss(const std::map<NodeId, ReplicaEnds>& ends,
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
    for (const NodeId voter : decision.end.voters) {
      const auto found = replicas.find(voter);
      if (found == replicas.end()) {
        decision.awaited.push_back(voter);
      } else {
        ++(found->second->awaits_lost_entries ? suspect : intact);
      }
    }
    const size_t majority = decision.end.voters.size() / 2 + 1;
    if (suspect == 0 || intact >= majority) continue;
    if (intact + suspect >= majority) {
      std::erase_if(decision.awaited, [&](NodeId voter) { return without.contains(voter); });
    }
    decisions.push_back(std::move(decision));
  }
  return decisions;
}

}  // namespace cairn::cluster

#include "apps/admin/stop_verdict.h"

#include <string>
#include <utility>
#include <vector>

#include "apps/admin/node_names.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

cluster::VotingGroup ToVotingGroup(std::string name, int32_t leader,
                                   const std::vector<PartitionMember>& members,
                                   const std::vector<int32_t>& replicas) {
  cluster::VotingGroup group{.name = std::move(name), .led = leader != 0};
  for (const PartitionMember& member : members) {
    if (member.votes)
      group.voters.push_back({.node = NodeId(member.node), .keeps_up = member.in_sync});
  }
  for (const int32_t node : replicas) group.replicas.emplace_back(node);
  return group;
}

}  // namespace

cluster::StopCheck CheckStopOf(const ClusterInfo& cluster, int32_t node) {
  std::vector<cluster::VotingGroup> groups = {
      ToVotingGroup("group 0", cluster.controller, cluster.controller_members, {node})};
  for (const PartitionStateInfo& partition : cluster.partitions) {
    groups.push_back(
        ToVotingGroup(base::StrCat("partition ", partition.topic, "/", partition.partition),
                      partition.leader, partition.members, partition.replicas));
  }
  std::vector<NodeId> stopping;
  for (const NodeInfo& other : cluster.nodes) {
    if (other.stop_lease_left_ms > 0) stopping.emplace_back(other.id);
  }
  const NodeNames names = NodeNames::Of(cluster);
  return cluster::CheckStop(groups, NodeId(node), stopping, names.namer());
}

}  // namespace cairn::apps

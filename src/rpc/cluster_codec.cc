#include "rpc/cluster_codec.h"

#include <algorithm>
#include <vector>

#include "cluster/plan/placement.h"
#include "cluster/plan/recovery/voter_notes.h"

namespace cairn::rpc {
namespace {

using cluster::GroupView;
using cluster::NodeState;
using consensus::MemberRole;

v1::NodeState ToProto(NodeState state) {
  switch (state) {
    case NodeState::kActive:
      return v1::NODE_STATE_ACTIVE;
    case NodeState::kDraining:
      return v1::NODE_STATE_DRAINING;
    case NodeState::kDead:
      return v1::NODE_STATE_DEAD;
    case NodeState::kRemoved:
      break;
  }
  return v1::NODE_STATE_UNSPECIFIED;
}

void WriteMember(const GroupView& view, const consensus::Member& member, v1::PartitionMember& to) {
  to.set_node(member.node.value());
  to.set_role(member.role == MemberRole::kVoter ? v1::MEMBER_ROLE_VOTER : v1::MEMBER_ROLE_STANDBY);
  to.set_reachable(member.node == view.leader);
  to.set_in_sync(view.KeepsUp(member.node));
  const auto seen = view.members.find(member.node);
  if (seen == view.members.end()) return;
  to.set_reachable(to.reachable() || seen->second.reachable);
  to.set_damaged(seen->second.damaged);
  if (seen->second.lag_entries) to.set_lag_entries(*seen->second.lag_entries);
  if (seen->second.lag_bytes) to.set_lag_bytes(*seen->second.lag_bytes);
}

// Without a leader, `replicas` alone would hide that a draining or dead node still has the records.
void WriteVotersOfUnfinishedMove(const cluster::Metadata& metadata,
                                 const cluster::ClusterReport& report,
                                 const cluster::PartitionInfo& partition, v1::PartitionState& to) {
  const std::vector<NodeId> voters = cluster::PossibleVotersOf(metadata, partition);
  const auto is_leaving = [&](NodeId node) {
    return metadata.nodes.at(node).state != NodeState::kActive &&
           !cluster::Contains(partition.replicas, node);
  };
  if (std::ranges::none_of(voters, is_leaving)) return;

  for (const NodeId node : voters) {
    v1::PartitionMember& member = *to.add_members();
    member.set_node(node.value());
    member.set_role(v1::MEMBER_ROLE_VOTER);
    member.set_reachable(cluster::Contains(report.reachable, node));
    member.set_in_sync(false);
  }
}

void WritePartition(const cluster::Metadata& metadata, const cluster::ClusterReport& report,
                    const cluster::Topic& topic, size_t index, v1::PartitionState& to) {
  const cluster::PartitionInfo& partition = topic.partitions[index];
  to.set_topic(topic.name);
  to.set_partition(static_cast<int32_t>(index));
  for (const NodeId node : partition.replicas) to.add_replicas(node.value());
  to.set_pinned(partition.pinned_ms != 0);
  const auto found = report.groups.find(topic.group(index));
  if (found == report.groups.end()) {
    to.set_under_replicated(true);
    WriteVotersOfUnfinishedMove(metadata, report, partition, to);
    return;
  }
  const GroupView& view = found->second;
  to.set_leader(view.leader.value());
  for (const consensus::Member& member : view.configuration.members()) {
    WriteMember(view, member, *to.add_members());
  }
  to.set_under_replicated(cluster::IsUnderReplicated(metadata, topic, index, view));
}

// `view` is null without a leader.
bool ReliesOn(const cluster::Metadata& metadata, const cluster::PartitionInfo& partition,
              const cluster::GroupView* view, NodeId node) {
  if (view == nullptr) return cluster::Contains(PossibleVotersOf(metadata, partition), node);
  return view->configuration.Contains(node) || cluster::Contains(partition.recorded.voters, node);
}

bool IsDrained(const cluster::Metadata& metadata, const cluster::ClusterReport& report,
               const cluster::NodeInfo& node) {
  if (node.state != NodeState::kDraining || metadata.ReplicasOn(node.id) > 0) return false;
  const auto controller = report.groups.find(cluster::kControllerGroup);
  if (controller == report.groups.end() || controller->second.configuration.IsVoter(node.id)) {
    return false;
  }
  for (const auto& [number, topic] : metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto found = report.groups.find(topic.group(i));
      const cluster::GroupView* const view =
          found == report.groups.end() ? nullptr : &found->second;
      if (ReliesOn(metadata, topic.partitions[i], view, node.id)) return false;
    }
  }
  return true;
}

}  // namespace

void WriteNodeDetails(const cluster::Metadata& metadata, const cluster::ClusterReport& report,
                      int64_t wall_ms, v1::DescribeClusterResponse& to) {
  for (v1::Node& row : *to.mutable_nodes()) {
    const cluster::NodeInfo* const node = metadata.FindNode(NodeId(row.id()));
    if (node == nullptr) continue;
    row.set_drained(IsDrained(metadata, report, *node));
    row.set_stop_lease_left_ms(node->stop_lease.LeftMs(wall_ms));
  }
}

void WriteNode(const cluster::NodeInfo& node, v1::Node& to) {
  to.set_id(node.id.value());
  to.set_name(node.description.name);
  to.set_address(node.description.rpc_address);
  to.set_rack(node.description.rack);
  to.set_version(node.description.version);
  to.set_state(ToProto(node.state));
}

void WriteLeaders(const cluster::Node& node, v1::DescribeTopicResponse& to) {
  const auto view = node.metadata();
  to.set_node(node.id().value());
  for (const auto& [id, info] : view->metadata.nodes) {
    if (info.is_member()) WriteNode(info, *to.add_nodes());
  }
  const cluster::Topic* topic = view->metadata.FindTopic(to.topic().name());
  if (topic == nullptr) return;  // deleted meanwhile
  for (v1::Partition& row : *to.mutable_topic()->mutable_partitions()) {
    const auto index = static_cast<size_t>(row.partition());
    if (index >= topic->partitions.size()) continue;
    row.set_leader(node.LeaderOf(topic->group(index)).value());
    for (const NodeId replica : topic->partitions[index].replicas) {
      row.add_replicas(replica.value());
    }
  }
}

void WriteNodes(const cluster::Metadata& metadata, v1::DescribeClusterResponse& to) {
  to.set_cluster_id(metadata.cluster_id.ToString());
  for (const auto& [id, node] : metadata.nodes) {
    if (node.is_member()) WriteNode(node, *to.add_nodes());
  }
}

void WriteCluster(const cluster::Metadata& metadata, const cluster::ClusterReport& report,
                  const std::map<NodeId, cluster::GossipObservation>& gossip,
                  const std::string& topic, v1::DescribeClusterResponse& to) {
  WriteNodes(metadata, to);
  to.set_controller(report.controller.value());
  const auto controller = report.groups.find(cluster::kControllerGroup);
  if (controller != report.groups.end()) {
    for (const consensus::Member& member : controller->second.configuration.members()) {
      WriteMember(controller->second, member, *to.add_controller_members());
    }
  }
  for (v1::Node& row : *to.mutable_nodes()) {
    const NodeId id(row.id());
    row.set_reachable(std::find(report.reachable.begin(), report.reachable.end(), id) !=
                      report.reachable.end());
    const auto said = gossip.find(id);
    row.set_gossip(std::string(
        ToString(said == gossip.end() ? cluster::GossipStatus::kUnknown : said->second.status)));
  }
  for (const auto& [name, number] : metadata.topic_names) {
    if (!topic.empty() && name != topic) continue;
    const cluster::Topic& info = metadata.topics.at(number);
    for (size_t i = 0; i < info.partitions.size(); ++i) {
      WritePartition(metadata, report, info, i, *to.add_partitions());
    }
  }
}

}  // namespace cairn::rpc

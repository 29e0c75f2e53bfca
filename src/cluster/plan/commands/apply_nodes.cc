// The effect of the commands that add, change and remove nodes.
#include <algorithm>
#include <string_view>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/commands/apply_parts.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/health/stop_check.h"
#include "cluster/plan/validate.h"

namespace cairn::cluster {
namespace {

absl::Status UnknownNode(NodeId node) {
  return base::MakeError(absl::StatusCode::kNotFound,
                         base::StrCat("there is no node ", node.value()),
                         base::reason::kUnknownNode, {{"node_id", base::StrCat(node.value())}});
}

absl::Status NodeRemoved(const NodeInfo& node) {
  return base::MakeError(
      absl::StatusCode::kFailedPrecondition,
      base::StrCat("node ", node.id.value(), " (", node.description.name, ", ",
                   node.uuid.ToString(),
                   ") was removed from the cluster; it can only join as a new node, with an "
                   "empty data directory"),
      base::reason::kNodeRemoved, {{"node_id", base::StrCat(node.id.value())}});
}

absl::Status NameTaken(const NodeInfo& holder, const base::Uuid& uuid) {
  return base::MakeError(
      absl::StatusCode::kAlreadyExists,
      base::StrCat("the name \"", holder.description.name, "\" belongs to node ", holder.id.value(),
                   " with uuid ", holder.uuid.ToString(), " (", ToString(holder.state),
                   "); this node has uuid ", uuid.ToString(), ": give it another --node-name"),
      base::reason::kNodeNameTaken,
      {{"name", holder.description.name},
       {"node_id", base::StrCat(holder.id.value())},
       {"holder_uuid", holder.uuid.ToString()},
       {"uuid", uuid.ToString()}});
}

absl::Status NodeInUse(const NodeInfo& node, std::string_view why) {
  return base::MakeError(absl::StatusCode::kFailedPrecondition,
                         base::StrCat("node ", node.id.value(), " (", node.description.name,
                                      ") cannot be removed: ", why),
                         base::reason::kNodeInUse, {{"node_id", base::StrCat(node.id.value())}});
}

// The node, if it is still a member.
absl::StatusOr<NodeInfo*> FindMember(Metadata& metadata, NodeId id) {
  const auto it = metadata.nodes.find(id);
  if (it == metadata.nodes.end()) return UnknownNode(id);
  if (!it->second.is_member()) return NodeRemoved(it->second);
  return &it->second;
}

// Errors: ALREADY_EXISTS when another live node than `self` has the name.
absl::Status CheckName(const Metadata& metadata, std::string_view name, NodeId self,
                       const base::Uuid& uuid) {
  const NodeInfo* holder = metadata.FindNodeByName(name);
  if (holder == nullptr || holder->id == self) return absl::OkStatus();
  return NameTaken(*holder, uuid);
}

NodeId AddNode(Metadata& metadata, const base::Uuid& uuid, const NodeDescription& description,
               int64_t time_ms) {
  const NodeId id = metadata.next_node;
  ++metadata.next_node;
  metadata.nodes[id] = NodeInfo{.id = id,
                                .uuid = uuid,
                                .description = description,
                                .state = NodeState::kActive,
                                .registered_ms = time_ms,
                                .state_since_ms = time_ms};
  return id;
}

}  // namespace

ApplyResult ApplyTo(Metadata& metadata, const InitCluster& c) {
  if (!metadata.cluster_id.is_nil()) {
    const NodeInfo* first = metadata.FindNode(NodeId(1));
    const bool again = metadata.cluster_id == c.cluster_id && first->uuid == c.node_uuid;
    if (again) return CommandResult{.node = first->id};
    return base::MakeError(
        absl::StatusCode::kAlreadyExists,
        base::StrCat("this is already cluster ", metadata.cluster_id.ToString(),
                     "; it cannot become ", c.cluster_id.ToString()),
        base::reason::kClusterExists,
        {{"cluster_id", metadata.cluster_id.ToString()}, {"offered_id", c.cluster_id.ToString()}});
  }

  CAIRN_RETURN_IF_ERROR(CheckTime(c.time_ms));
  CAIRN_RETURN_IF_ERROR(ValidateDescription(c.node));
  CAIRN_RETURN_IF_ERROR(ValidateClusterSettings(c.settings));
  if (c.cluster_id.is_nil() || c.node_uuid.is_nil()) {
    return absl::InvalidArgumentError("a cluster and its first node need a uuid");
  }

  metadata.cluster_id = c.cluster_id;
  metadata.settings = c.settings;
  return CommandResult{.node = AddNode(metadata, c.node_uuid, c.node, c.time_ms)};
}

ApplyResult ApplyTo(Metadata& metadata, const RegisterNode& c) {
  if (const NodeInfo* known = metadata.FindNodeByUuid(c.uuid); known != nullptr) {
    if (!known->is_member()) return NodeRemoved(*known);
    return CommandResult{.node = known->id};
  }

  CAIRN_RETURN_IF_ERROR(CheckTime(c.time_ms));
  CAIRN_RETURN_IF_ERROR(ValidateDescription(c.node));
  if (c.uuid.is_nil()) return absl::InvalidArgumentError("a node needs a uuid");
  CAIRN_RETURN_IF_ERROR(CheckFeatureLevel(c.node, metadata.feature_level));

  const NodeInfo* holder = metadata.FindNodeByName(c.node.name);
  if (holder != nullptr && holder->id != c.replaces) return NameTaken(*holder, c.uuid);
  const size_t members = metadata.nodes.size() - metadata.node_count(NodeState::kRemoved);
  if (members >= kMaxNodes || metadata.nodes.size() >= kMaxNodesEver) {
    return absl::ResourceExhaustedError(base::StrCat("the cluster has ", members, " nodes and had ",
                                                     metadata.nodes.size(), "; the limits are ",
                                                     kMaxNodes, " and ", kMaxNodesEver));
  }

  if (holder != nullptr) {
    NodeInfo& replaced = metadata.nodes[holder->id];
    replaced.state = NodeState::kDead;
    replaced.state_since_ms = c.time_ms;
  }
  return CommandResult{.node = AddNode(metadata, c.uuid, c.node, c.time_ms)};
}

ApplyResult ApplyTo(Metadata& metadata, const UpdateNode& c) {
  CAIRN_ASSIGN_OR_RETURN(NodeInfo * node, FindMember(metadata, c.node));
  NodeDescription description = node->description;
  description.name = c.name.value_or(description.name);
  description.rpc_address = c.rpc_address.value_or(description.rpc_address);
  description.rack = c.rack.value_or(description.rack);
  description.version = c.version.value_or(description.version);
  description.gossip_address = c.gossip_address.value_or(description.gossip_address);
  CAIRN_RETURN_IF_ERROR(ValidateDescription(description));
  if (node->holds_name()) {
    CAIRN_RETURN_IF_ERROR(CheckName(metadata, description.name, node->id, node->uuid));
  }
  node->description = std::move(description);
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const ReportSecurity& c) {
  CAIRN_RETURN_IF_ERROR(FindMember(metadata, c.node).status());
  TakeReport(metadata, c);
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const SetNodeState& c) {
  CAIRN_ASSIGN_OR_RETURN(NodeInfo * node, FindMember(metadata, c.node));
  CAIRN_RETURN_IF_ERROR(CheckTime(c.time_ms));
  if (c.state == NodeState::kRemoved) {
    return absl::InvalidArgumentError("a node is removed with remove_node");
  }
  if (c.state == NodeState::kActive && node->fence != Fence::kNone) {
    return base::MakeError(
        absl::StatusCode::kFailedPrecondition,
        base::StrCat(metadata.NodeText(node->id),
                     " cannot be resumed, because partitions were recovered without it; it can "
                     "join as a new node, with an empty data directory"),
        base::reason::kNodeRemoved, {{"node_id", base::StrCat(node->id.value())}});
  }

  if (node->state == c.state) return CommandResult{};
  if (c.state != NodeState::kDead) {
    CAIRN_RETURN_IF_ERROR(CheckName(metadata, node->description.name, node->id, node->uuid));
  }
  node->state = c.state;
  node->state_since_ms = c.time_ms;
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const RemoveNode& c) {
  // A drain ends with this command, and the caller may have missed the first answer.
  const NodeInfo* known = metadata.FindNode(c.node);
  if (known != nullptr && !known->is_member()) return CommandResult{};
  CAIRN_ASSIGN_OR_RETURN(NodeInfo * node, FindMember(metadata, c.node));
  CAIRN_RETURN_IF_ERROR(CheckTime(c.time_ms));
  if (node->state == NodeState::kActive) return NodeInUse(*node, "it is active; drain it first");
  if (const int64_t replicas = metadata.ReplicasOn(node->id); replicas > 0) {
    return NodeInUse(*node, base::StrCat(replicas, " partitions are assigned a replica on it"));
  }
  node->state = NodeState::kRemoved;
  node->state_since_ms = c.time_ms;
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const LeaseStop& c) {
  CAIRN_ASSIGN_OR_RETURN(NodeInfo * node, FindMember(metadata, c.node));
  CAIRN_RETURN_IF_ERROR(CheckTime(c.time_ms));
  if (c.duration_ms <= 0) {
    node->stop_lease = {};
    return CommandResult{};
  }
  for (const NodeId other : NodesWithStopLeases(metadata, c.time_ms)) {
    if (other == c.node || std::ranges::contains(c.others, other)) continue;
    return absl::AbortedError(
        base::StrCat(metadata.NodeText(other), " has just taken a stop lease; try again"));
  }
  node->stop_lease = {.since_ms = c.time_ms, .duration_ms = c.duration_ms};
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const ConfigureNode& c) {
  CAIRN_ASSIGN_OR_RETURN(NodeInfo * node, FindMember(metadata, c.node));
  if (c.leader_throttle.value_or(0) < 0 || c.follower_throttle.value_or(0) < 0) {
    return absl::InvalidArgumentError("a throttled rate must not be negative");
  }
  node->demoted = c.demoted.value_or(node->demoted);
  node->leader_throttle = c.leader_throttle.value_or(node->leader_throttle);
  node->follower_throttle = c.follower_throttle.value_or(node->follower_throttle);
  node->stays_when_drained = c.stays_when_drained.value_or(node->stays_when_drained);
  node->has_first_copies = c.has_first_copies.value_or(node->has_first_copies);
  return CommandResult{};
}

}  // namespace cairn::cluster

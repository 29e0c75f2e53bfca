#include "cluster/plan/metadata.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "broker/internal_topic.h"
#include "cluster/plan/identity/producer_ids.h"
#include "cluster/plan/validate.h"

namespace cairn::cluster {
namespace {

constexpr int32_t kReplicasForTwoFailures = 5;

bool IsInternalTopic(const Topic& topic) {
  return std::ranges::any_of(broker::kInternalTopics, [&](const broker::InternalTopic& internal) {
    return topic.name == internal.name &&
           std::cmp_equal(topic.partitions.size(), internal.partitions);
  });
}

}  // namespace

std::string_view ToString(NodeState state) {
  switch (state) {
    case NodeState::kActive:
      return "active";
    case NodeState::kDraining:
      return "draining";
    case NodeState::kDead:
      return "dead";
    case NodeState::kRemoved:
      return "removed";
  }
  return "unknown";
}

std::string RackOf(const NodeInfo& node) {
  // The separator is not printable, so no rack's name can be the same.
  return node.description.rack.empty() ? base::StrCat("\n", node.id.value())
                                       : node.description.rack;
}

void PartitionInfo::Retarget(std::vector<NodeId> nodes) {
  if (!std::ranges::is_permutation(nodes, replicas)) {
    const std::vector<NodeId>& voters = recorded.voters.empty() ? initial : recorded.voters;
    const auto is_new = [&](NodeId node) {
      return std::ranges::count(replicas, node) == 0 && std::ranges::count(voters, node) == 0 &&
             std::ranges::count(recorded.changing, node) == 0;
    };
    replacement.is_known = nodes.size() >= replicas.size() && std::ranges::any_of(nodes, is_new);
  }

  replicas = std::move(nodes);
  std::erase_if(founders, [this](NodeId node) { return std::ranges::count(replicas, node) == 0; });
}

const NodeInfo* Metadata::FindNode(NodeId id) const {
  const auto it = nodes.find(id);
  return it == nodes.end() ? nullptr : &it->second;
}

const NodeInfo* Metadata::FindNodeByUuid(const base::Uuid& uuid) const {
  for (const auto& [id, node] : nodes) {
    if (node.uuid == uuid) return &node;
  }
  return nullptr;
}

const NodeInfo* Metadata::FindNodeByName(std::string_view name) const {
  for (const auto& [id, node] : nodes) {
    if (node.holds_name() && node.description.name == name) return &node;
  }
  return nullptr;
}

// A replaced node is dead at first, and is then renamed and drained.
bool Metadata::Replaces(const NodeInfo& successor, const NodeInfo& node) {
  if (node.id >= successor.id || node.state == NodeState::kActive) return false;
  const std::string& name = successor.description.name;
  return node.description.name ==
         (node.state == NodeState::kDead ? name : NameWithId(name, node.id));
}

bool Metadata::IsReplaced(const NodeInfo& node) const {
  return std::ranges::any_of(nodes,
                             [&](const auto& other) { return Replaces(other.second, node); });
}

const Topic* Metadata::FindTopic(std::string_view name) const {
  const auto it = topic_names.find(name);
  return it == topic_names.end() ? nullptr : FindTopic(it->second);
}

const Topic* Metadata::FindTopic(TopicNumber number) const {
  const auto it = topics.find(number);
  return it == topics.end() ? nullptr : &it->second;
}

base::OffsetSpans Metadata::GapsOf(std::string_view topic, int32_t partition) const {
  const Topic* const found = FindTopic(topic);
  if (found == nullptr || partition < 0 || partition >= std::ssize(found->partitions)) return {};
  return found->partitions[static_cast<size_t>(partition)].gaps;
}

const PartitionInfo* Metadata::FindPartition(GroupId group) const {
  const Topic* topic = FindTopic(TopicOf(group));
  const auto partition = static_cast<size_t>(PartitionOf(group).value());
  if (topic == nullptr || partition >= topic->partitions.size()) return nullptr;
  return &topic->partitions[partition];
}

bool Metadata::IsNewerThanTopic(int64_t producer_id, TopicNumber number) const {
  const Topic* const topic = FindTopic(number);
  return topic != nullptr && topic->newer_producers.first <= producer_id &&
         HasIssued(*this, producer_id);
}

int32_t Metadata::ReplicationFactor(const Topic& topic) const {
  if (topic.replication_factor > 0) return topic.replication_factor;
  const size_t staying = node_count(NodeState::kActive) + node_count(NodeState::kDead);
  const int32_t wanted =
      std::max(settings.default_replication_factor, IsInternalTopic(topic) ? CoreReplicas() : 1);
  return std::max(1, std::min(wanted, static_cast<int32_t>(staying)));
}

// An older controller would remove the additional voters again.
int32_t Metadata::CoreReplicas() const {
  return well_protected_topics > 0 && LiveNodesHave(*this, feature::kFiveVoters)
             ? kReplicasForTwoFailures
             : 1;
}

int64_t CountsAsWellProtected(const Topic& topic) {
  return topic.replication_factor >= kReplicasForTwoFailures && !IsInternalTopic(topic) ? 1 : 0;
}

int64_t Metadata::partition_count() const {
  int64_t count = 0;
  for (const auto& [number, topic] : topics) count += static_cast<int64_t>(topic.partitions.size());
  return count;
}

size_t Metadata::node_count(NodeState state) const {
  return static_cast<size_t>(std::count_if(nodes.begin(), nodes.end(),
                                           [&](const auto& n) { return n.second.state == state; }));
}

int64_t Metadata::ReplicasOn(NodeId node) const {
  int64_t count = 0;
  for (const auto& [number, topic] : topics) {
    for (const PartitionInfo& partition : topic.partitions) {
      count += std::count(partition.replicas.begin(), partition.replicas.end(), node);
    }
  }
  return count;
}

std::string Metadata::NodeText(NodeId node) const { return cluster::NodeText(node, NameOf(node)); }

NodeNamer Metadata::node_namer() const {
  return [this](NodeId node) { return NodeText(node); };
}

std::string Metadata::NameOf(NodeId node) const {
  const NodeInfo* info = FindNode(node);
  return info == nullptr ? "" : info->description.name;
}

std::string Metadata::GroupText(GroupId group) const {
  if (group == kControllerGroup) return "group 0";
  const Topic* topic = FindTopic(TopicOf(group));
  if (topic == nullptr) {
    return base::StrCat("partition ", PartitionOf(group).value(), " of deleted topic number ",
                        TopicOf(group).value());
  }
  return base::StrCat("partition ", topic->name, "/", PartitionOf(group).value());
}

broker::TopicInfo ToTopicInfo(const Metadata& metadata, const Topic& topic) {
  broker::TopicInfo info;
  info.name = topic.name;
  info.id = topic.id;
  info.partition_count = static_cast<int32_t>(topic.partitions.size());
  info.replication_factor = metadata.ReplicationFactor(topic);
  info.settings = topic.settings;
  info.created_ms = topic.created_ms;
  info.restored_from = topic.restored_from;
  return info;
}

}  // namespace cairn::cluster

// Metadata as a snapshot: one JSON object.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/codec_parts.h"
#include "cluster/plan/json_fields.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/tenant_commands.h"
#include "cluster/plan/user_commands.h"
#include "cluster/plan/validate.h"

namespace cairn::cluster {
namespace {

Json NodeJson(const NodeInfo& node) {
  Json json = {{"id", node.id.value()}, {"uuid", node.uuid.ToString()}};
  WriteDescription(node.description, json);
  json["state"] = ToString(node.state);
  json["registered_ms"] = node.registered_ms;
  json["state_since_ms"] = node.state_since_ms;
  if (node.demoted) json["demoted"] = 1;
  if (node.leader_throttle != 0) json["leader_throttle"] = node.leader_throttle;
  if (node.follower_throttle != 0) json["follower_throttle"] = node.follower_throttle;
  return json;
}

Json TopicJson(const Topic& topic) {
  Json partitions = Json::array();
  for (const PartitionInfo& partition : topic.partitions) {
    Json json = {{"replicas", ToJson(partition.replicas)},
                 {"initial", ToJson(partition.initial)},
                 {"founders", ToJson(partition.founders)}};
    WriteOffset("first_offset", partition.first_offset, json);
    WriteOffset("deleted_before", partition.deleted_before, json);
    partitions.push_back(std::move(json));
  }
  Json json = {
      {"number", topic.number.value()},     {"name", topic.name},
      {"id", topic.id.ToString()},          {"replication_factor", topic.replication_factor},
      {"settings", ToJson(topic.settings)}, {"created_ms", topic.created_ms},
      {"partitions", std::move(partitions)}};
  if (!topic.restored_from.empty()) json["restored_from"] = topic.restored_from;
  return json;
}

Json PolicyJson(const AccessPolicy& policy) {
  return {{"version", policy.version},
          {"model", policy.model},
          {"policy", policy.policy},
          {"set_ms", policy.set_ms}};
}

AccessPolicy ReadPolicy(FieldReader reader) {
  AccessPolicy policy;
  policy.version = static_cast<uint64_t>(reader.Integer("version", 1, INT64_MAX));
  policy.model = reader.Text("model");
  policy.policy = reader.Text("policy");
  policy.set_ms = reader.Integer("set_ms", 0, kAnyTimeMs);
  reader.Finish();
  return policy;
}

ProducerIds ReadProducerIds(FieldReader reader) {
  ProducerIds ids;
  ids.first = reader.Integer("first", 0, kMaxForeignProducers);
  ids.end = reader.Integer("end", 0, kMaxForeignProducers);
  reader.Finish();
  return ids;
}

// For members that are left out when they are 0.
int64_t ReadUnlessZero(FieldReader& reader, const char* key, int64_t high) {
  return reader.Has(key) ? reader.Integer(key, 1, high) : 0;
}

NodeInfo ReadNode(FieldReader reader) {
  NodeInfo node;
  node.id = reader.Node("id");
  node.uuid = reader.Id("uuid");
  node.description = ReadDescription(reader);
  node.state = ReadNodeState(reader, "state");
  node.registered_ms = reader.Integer("registered_ms", 0, kAnyTimeMs);
  node.state_since_ms = reader.Integer("state_since_ms", 0, kAnyTimeMs);
  node.demoted = ReadUnlessZero(reader, "demoted", 1) == 1;
  node.leader_throttle = ReadUnlessZero(reader, "leader_throttle", INT64_MAX);
  node.follower_throttle = ReadUnlessZero(reader, "follower_throttle", INT64_MAX);
  reader.Finish();
  return node;
}

PartitionInfo ReadPartition(FieldReader reader) {
  PartitionInfo partition;
  partition.replicas = reader.Nodes("replicas");
  partition.initial = reader.Nodes("initial");
  partition.founders = reader.Nodes("founders");
  partition.first_offset = ReadOffset("first_offset", reader);
  partition.deleted_before = ReadOffset("deleted_before", reader);
  if (partition.initial.empty()) reader.Fail("initial", "is empty");
  for (const NodeId node : partition.founders) {
    if (std::find(partition.initial.begin(), partition.initial.end(), node) ==
        partition.initial.end()) {
      reader.Fail("founders", base::StrCat("names node ", node.value(), ", no initial voter"));
    }
  }
  reader.Finish();
  return partition;
}

Topic ReadTopic(const std::string& path, const Json& json, absl::Status& status) {
  FieldReader reader(json, path, status);
  Topic topic;
  topic.number = TopicNumber(
      static_cast<uint64_t>(reader.Integer("number", 1, static_cast<int64_t>(kMaxTopicNumber))));
  topic.name = reader.Text("name");
  topic.id = reader.Id("id");
  topic.replication_factor =
      static_cast<int32_t>(reader.Integer("replication_factor", 0, kMaxReplicationFactor));
  topic.settings = ReadTopicSettings(reader.Object("settings"));
  topic.created_ms = reader.Integer("created_ms", 0, kAnyTimeMs);
  for (const auto& [element, where] : reader.Array("partitions", broker::kMaxPartitionsPerTopic)) {
    topic.partitions.push_back(ReadPartition(FieldReader(*element, where, status)));
  }
  if (topic.partitions.empty()) reader.Fail("partitions", "is empty");
  if (reader.Has("restored_from")) topic.restored_from = reader.Text("restored_from");
  reader.Finish();
  return topic;
}

// Checks the rules that span several fields.
absl::Status CheckNode(const Metadata& metadata, const NodeInfo& node) {
  CAIRN_RETURN_IF_ERROR(ValidateDescription(node.description));
  if (metadata.nodes.contains(node.id)) return absl::InvalidArgumentError("id is duplicated");
  if (metadata.FindNodeByUuid(node.uuid) != nullptr) {
    return absl::InvalidArgumentError("uuid is duplicated");
  }
  if (node.holds_name() && metadata.FindNodeByName(node.description.name) != nullptr) {
    return absl::InvalidArgumentError("name is duplicated");
  }
  if (node.id >= metadata.next_node)
    return absl::InvalidArgumentError("id has not been assigned yet");
  return absl::OkStatus();
}

absl::Status CheckTopic(const Metadata& metadata, const Topic& topic) {
  CAIRN_RETURN_IF_ERROR(broker::ValidateTopicName(topic.name));
  CAIRN_RETURN_IF_ERROR(broker::ValidateTopicSettings(topic.settings));
  if (metadata.topics.contains(topic.number)) return absl::InvalidArgumentError("is duplicated");
  if (metadata.topic_names.contains(topic.name)) {
    return absl::InvalidArgumentError("name is duplicated");
  }
  if (topic.number >= metadata.next_topic) {
    return absl::InvalidArgumentError("number has not been assigned yet");
  }
  for (const PartitionInfo& partition : topic.partitions) {
    CAIRN_RETURN_IF_ERROR(ValidateReplicas(metadata, partition.replicas));
  }
  return absl::OkStatus();
}

absl::Status At(const std::string& path, const absl::Status& status) {
  if (status.ok()) return status;
  return absl::InvalidArgumentError(base::StrCat(path, ": ", base::StdView(status.message())));
}

absl::StatusOr<Metadata> Read(std::string_view text) {
  CAIRN_ASSIGN_OR_RETURN(const Json json, ParseObject(text, "the metadata"));
  absl::Status status;
  FieldReader reader(json, "", status);
  // Check the format first, because it defines all other members.
  if (const int64_t format = reader.Integer("format", 1, INT32_MAX);
      status.ok() && format != kMetadataFormat) {
    return absl::UnimplementedError(base::StrCat("the metadata has format ", format,
                                                 "; this version of cairn supports format ",
                                                 kMetadataFormat));
  }
  Metadata metadata;
  metadata.cluster_id = reader.Id("cluster_id");
  metadata.settings = ReadClusterSettings(reader.Object("settings"));
  if (status.ok()) status = At("settings", ValidateClusterSettings(metadata.settings));
  metadata.next_node = reader.Node("next_node");
  metadata.next_topic = TopicNumber(static_cast<uint64_t>(
      reader.Integer("next_topic", 1, static_cast<int64_t>(kMaxTopicNumber))));
  metadata.next_producer_id = reader.Integer("next_producer_id", 0, INT64_MAX);
  if (reader.Has("foreign_producers")) {
    metadata.foreign_producers = ReadProducerIds(reader.Object("foreign_producers"));
  }
  if (reader.Has("access_policy")) {
    metadata.access_policy = ReadPolicy(reader.Object("access_policy"));
    if (status.ok()) status = At("access_policy", ValidateAccessPolicy(metadata.access_policy));
  }
  if (reader.Has("users")) metadata.users = ReadUsers(reader.Object("users"));
  ReadTenants(reader, metadata);
  if (reader.Has("archive_store")) metadata.archive_store = reader.Id("archive_store");
  if (reader.Has("feature_level")) metadata.feature_level = ReadFeatureLevel(reader);
  metadata.reassigned_ms = ReadUnlessZero(reader, "reassigned_ms", kAnyTimeMs);
  for (const auto& [element, path] : reader.Array("nodes", kMaxNodesEver)) {
    NodeInfo node = ReadNode(FieldReader(*element, path, status));
    if (status.ok()) status = At(path, CheckNode(metadata, node));
    CAIRN_RETURN_IF_ERROR(status);
    metadata.nodes[node.id] = std::move(node);
  }
  for (const auto& [element, path] : reader.Array("topics", kMaxPartitionsPerCluster)) {
    Topic topic = ReadTopic(path, *element, status);
    if (status.ok()) status = At(path, CheckTopic(metadata, topic));
    CAIRN_RETURN_IF_ERROR(status);
    metadata.topic_names.Set(topic.name, topic.number);
    const TopicNumber number = topic.number;
    metadata.topics.Set(number, std::move(topic));
  }
  reader.Finish();
  CAIRN_RETURN_IF_ERROR(status);
  return metadata;
}

}  // namespace

std::string Metadata::Encode() const {
  Json json = {{"format", kMetadataFormat},        {"cluster_id", cluster_id.ToString()},
               {"settings", ToJson(settings)},     {"next_node", next_node.value()},
               {"next_topic", next_topic.value()}, {"next_producer_id", next_producer_id}};
  if (foreign_producers.end != 0) {
    json["foreign_producers"] = {{"first", foreign_producers.first},
                                 {"end", foreign_producers.end}};
  }
  if (access_policy.version != 0) json["access_policy"] = PolicyJson(access_policy);
  if (users.changes != 0) json["users"] = cluster::ToJson(users);
  WriteTenants(*this, json);
  if (!archive_store.is_nil()) json["archive_store"] = archive_store.ToString();
  if (feature_level != 0) json["feature_level"] = feature_level;
  if (reassigned_ms != 0) json["reassigned_ms"] = reassigned_ms;
  Json& node_list = json["nodes"] = Json::array();
  for (const auto& [id, node] : nodes) node_list.push_back(NodeJson(node));
  Json& topic_list = json["topics"] = Json::array();
  for (const auto& [number, topic] : topics) topic_list.push_back(TopicJson(topic));
  return base::DumpJson(json);
}

absl::StatusOr<Metadata> Metadata::Decode(std::string_view text) {
  auto metadata = Read(text);
  if (absl::IsInvalidArgument(metadata.status())) {
    // A snapshot has a checksum and was validated before it was written, so a fault is damage.
    return absl::DataLossError(
        base::StrCat("damaged metadata: ", base::StdView(metadata.status().message())));
  }
  return metadata;
}

}  // namespace cairn::cluster

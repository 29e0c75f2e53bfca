// Metadata as a snapshot: one JSON object. Checks the rules that span several members.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/codec/json_visitors.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/validate.h"

namespace cairn::cluster {
namespace {

// `metadata` has the nodes before this one.
absl::Status CheckNode(const Metadata& metadata, const NodeInfo& node) {
  CAIRN_RETURN_IF_ERROR(ValidateDescription(node.description));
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

// `metadata` has the names of the topics before this one.
absl::Status CheckTopic(const Metadata& metadata, const Topic& topic) {
  CAIRN_RETURN_IF_ERROR(broker::ValidateTopicName(topic.name));
  CAIRN_RETURN_IF_ERROR(broker::ValidateTopicSettings(topic.settings));
  if (metadata.topic_names.contains(topic.name)) {
    return absl::InvalidArgumentError("name is duplicated");
  }
  if (topic.number >= metadata.next_topic) {
    return absl::InvalidArgumentError("number has not been assigned yet");
  }
  if (topic.partitions.empty()) return absl::InvalidArgumentError("partitions is empty");
  for (const PartitionInfo& partition : topic.partitions) {
    CAIRN_RETURN_IF_ERROR(ValidateReplicas(metadata, partition.replicas));
  }
  return absl::OkStatus();
}

absl::Status CheckFounders(const std::string& path, const Topic& topic) {
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const PartitionInfo& partition = topic.partitions[i];
    const auto fault = [&](const auto&... words) {
      return absl::InvalidArgumentError(base::StrCat(path, ".partitions[", i, "].", words...));
    };
    if (partition.initial.empty()) return fault("initial is empty");
    for (const NodeId node : partition.founders) {
      if (std::ranges::contains(partition.initial, node)) continue;
      return fault("founders names node ", node.value(), ", no initial voter");
    }
  }
  return absl::OkStatus();
}

absl::Status At(const std::string& path, const absl::Status& status) {
  if (status.ok()) return status;
  return absl::InvalidArgumentError(base::StrCat(path, ": ", base::StdView(status.message())));
}

absl::Status CheckAndIndex(Metadata& metadata) {
  CAIRN_RETURN_IF_ERROR(At("settings", ValidateClusterSettings(metadata.settings)));
  if (metadata.access_policy.version != 0) {
    CAIRN_RETURN_IF_ERROR(At("access_policy", ValidateAccessPolicy(metadata.access_policy)));
  }
  for (auto& [id, node] : std::exchange(metadata.nodes, {})) {
    const std::string path = base::StrCat("nodes[", metadata.nodes.size(), "]");
    CAIRN_RETURN_IF_ERROR(At(path, CheckNode(metadata, node)));
    metadata.nodes[id] = std::move(node);
  }
  for (const auto& [number, topic] : metadata.topics) {
    const std::string path = base::StrCat("topics[", metadata.topic_names.size(), "]");
    CAIRN_RETURN_IF_ERROR(CheckFounders(path, topic));
    CAIRN_RETURN_IF_ERROR(At(path, CheckTopic(metadata, topic)));
    metadata.topic_names.Set(topic.name, number);
    metadata.well_protected_topics += CountsAsWellProtected(topic);
  }
  for (const auto& [name, number] : metadata.topic_names) {
    Topic topic = metadata.topics.at(number);
    topic.newer_producers.first = metadata.next_producer_id;
    metadata.topics.Set(number, std::move(topic));
  }
  metadata.used_features.level = StoredFeatureLevel(metadata);
  return absl::OkStatus();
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
  JsonReader::Object(std::move(reader), metadata);
  CAIRN_RETURN_IF_ERROR(status);
  CAIRN_RETURN_IF_ERROR(CheckAndIndex(metadata));
  return metadata;
}

}  // namespace

std::string Metadata::Encode() const {
  Json json = {{"format", kMetadataFormat}};
  JsonWriter writer(json);
  Fields(*this, writer);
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

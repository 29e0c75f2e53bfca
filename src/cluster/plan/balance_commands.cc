#include "cluster/plan/balance_commands.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/codec_parts.h"
#include "cluster/plan/validate.h"

namespace cairn::cluster {

absl::StatusOr<std::optional<int32_t>> FactorAfter(const Metadata& metadata, const Topic& topic,
                                                   const Reassign& command) {
  const auto factor = static_cast<size_t>(metadata.ReplicationFactor(topic));
  std::set<PartitionId> named;
  std::set<size_t> lengths;
  bool changes = false;
  for (const Reassign::Target& target : command.targets) {
    const auto index = static_cast<size_t>(target.partition.value());
    if (index >= topic.partitions.size()) {
      return base::MakeError(
          absl::StatusCode::kNotFound,
          base::StrCat("topic \"", topic.name, "\" has no partition ", target.partition.value()),
          base::reason::kUnknownPartition,
          {{"partition_count", base::StrCat(topic.partitions.size())}});
    }
    if (!named.insert(target.partition).second) {
      return absl::InvalidArgumentError(
          base::StrCat("partition ", target.partition.value(), " is named twice"));
    }
    CAIRN_RETURN_IF_ERROR(ValidateReplicas(metadata, target.replicas));
    const size_t length = target.replicas.size();
    lengths.insert(length);
    // A partition that waits for more replicas may be rearranged meanwhile.
    changes = changes || (length != factor && length != topic.partitions[index].replicas.size());
  }
  if (!changes) return std::optional<int32_t>();
  if (command.may_change_factor && lengths.size() == 1 && named.size() == topic.partitions.size()) {
    return std::optional(static_cast<int32_t>(*lengths.begin()));
  }
  return absl::InvalidArgumentError(
      base::StrCat("topic \"", topic.name, "\" has replication factor ", factor,
                   command.may_change_factor
                       ? "; to change it, give all its partitions the same number of replicas"
                       : ", and the request does not allow changing it"));
}

uint64_t CopyRateOf(const Metadata& metadata, NodeId node) {
  int64_t rate = int64_t{metadata.settings.copy_rate_mib} << 20;
  if (const NodeInfo* const info = metadata.FindNode(node)) {
    for (const int64_t throttle : {info->leader_throttle, info->follower_throttle}) {
      if (throttle > 0) rate = std::min(rate, throttle);
    }
  }
  return static_cast<uint64_t>(rate);
}

void Write(const Reassign& command, Json& json) {
  json["topic"] = command.topic.value();
  Json& partitions = json["partitions"] = Json::array();
  for (const Reassign::Target& target : command.targets) {
    partitions.push_back(
        {{"partition", target.partition.value()}, {"replicas", ToJson(target.replicas)}});
  }
  json["may_change_factor"] = command.may_change_factor ? 1 : 0;
  json["time_ms"] = command.time_ms;
}

void Read(FieldReader& reader, Reassign& command) {
  command.topic = TopicNumber(
      static_cast<uint64_t>(reader.Integer("topic", 1, static_cast<int64_t>(kMaxTopicNumber))));
  for (const auto& [element, path] : reader.Array("partitions", broker::kMaxPartitionsPerTopic)) {
    FieldReader fields = reader.Element(*element, path);
    Reassign::Target& target = command.targets.emplace_back();
    target.partition = PartitionId(
        static_cast<int32_t>(fields.Integer("partition", 0, broker::kMaxPartitionsPerTopic - 1)));
    target.replicas = fields.Nodes("replicas");
    fields.Finish();
  }
  command.may_change_factor = reader.Integer("may_change_factor", 0, 1) == 1;
  command.time_ms = reader.Integer("time_ms", 0, kAnyTimeMs);
}

void Write(const ConfigureNode& command, Json& json) {
  json["node"] = command.node.value();
  if (command.demoted) json["demoted"] = *command.demoted ? 1 : 0;
  if (command.leader_throttle) json["leader_throttle"] = *command.leader_throttle;
  if (command.follower_throttle) json["follower_throttle"] = *command.follower_throttle;
}

void Read(FieldReader& reader, ConfigureNode& command) {
  command.node = reader.Node("node");
  if (reader.Has("demoted")) command.demoted = reader.Integer("demoted", 0, 1) == 1;
  if (reader.Has("leader_throttle")) {
    command.leader_throttle = reader.Integer("leader_throttle", INT64_MIN, INT64_MAX);
  }
  if (reader.Has("follower_throttle")) {
    command.follower_throttle = reader.Integer("follower_throttle", INT64_MIN, INT64_MAX);
  }
}

}  // namespace cairn::cluster

#include "mirror/mirrored_configs.h"

#include <string_view>
#include <utility>

#include "base/strings.h"
#include "broker/batch_rules.h"
#include "broker/leader_racks.h"
#include "broker/record_limit.h"
#include "broker/restore_hold.h"
#include "broker/stored_kafka_configs.h"
#include "broker/topic_configs.h"

namespace cairn::mirror {
namespace {

constexpr std::string_view kTopicNameStrategy =
    "io.confluent.kafka.serializers.subject.TopicNameStrategy";
// cairn lists these only while they are set. Each has the value that has the same effect as none.
constexpr std::pair<std::string_view, std::string_view> kUnlistedDefaults[] = {
    {"confluent.key.schema.validation", "false"},
    {"confluent.value.schema.validation", "false"},
    {"confluent.key.subject.name.strategy", kTopicNameStrategy},
    {"confluent.value.subject.name.strategy", kTopicNameStrategy}};

bool BelongsToCluster(std::string_view name) {
  return name == broker::kMinInsyncReplicas || name == broker::kRestoreHoldConfig ||
         name == broker::kLeaderRacksConfig || name.starts_with("remote.") ||
         name.starts_with("local.retention.") || name.ends_with(".throttled.replicas");
}

bool IsNativeLimit(std::string_view name) {
  return name == broker::kRecordLimit || name == broker::kNativeBatchLimit;
}

}  // namespace

MirroredConfigs SelectConfigs(const Configs& source, Retention retention) {
  MirroredConfigs result;
  for (const auto& [name, value] : source) {
    if (BelongsToCluster(name)) continue;
    if (IsNativeLimit(name) && broker::ParseRecordLimit(value)) {
      result.configs[name] = value;
      continue;
    }
    broker::TopicConfigChange trial({}, {});
    auto refusal = trial.Set(name, value);
    if (!refusal) refusal = broker::CheckConfigs(broker::Apply({}, trial.change()));
    if (refusal) {
      result.rejected.push_back(base::StrCat(name, "=", value, " is not mirrored: ", refusal->why));
    } else {
      result.configs[name] = base::Trim(value);
    }
  }
  if (result.configs.contains(std::string(broker::kNativeBatchLimit)))
    result.configs.erase(std::string(broker::kKafkaBatchLimit));
  const bool is_cairn = source.contains(std::string(broker::kRecordLimit));
  if (is_cairn) {
    for (const auto& [name, value] : kUnlistedDefaults) result.configs.emplace(name, value);
  }
  if (retention == Retention::kKeepAll) {
    result.configs["retention.ms"] = result.configs["retention.bytes"] = "-1";
  }
  return result;
}

Configs MissingConfigs(const Configs& wanted, const broker::TopicInfo& topic) {
  Configs missing = wanted;
  for (const broker::TopicConfig& present : broker::ConfigsOf(topic, {})) {
    const auto found = missing.find(present.name);
    if (found != missing.end() && found->second == present.value) missing.erase(found);
  }
  for (const auto& [name, value] : kUnlistedDefaults) {
    const auto found = missing.find(std::string(name));
    const bool is_default = found != missing.end() && found->second == value;
    if (is_default && !topic.settings.kept.contains(found->first)) missing.erase(found);
  }
  const auto native = missing.find(std::string(broker::kNativeBatchLimit));
  if (native != missing.end() && !broker::HasKafkaLimit(topic.settings) &&
      broker::ParseRecordLimit(native->second) == topic.settings.max_batch_bytes) {
    missing.erase(native);
  }
  // A new batch limit would also change the record limit, unless that is given with it.
  const auto limit = missing.find(std::string(broker::kRecordLimit));
  const bool changes_batch_limit = missing.contains(std::string(broker::kKafkaBatchLimit)) ||
                                   missing.contains(std::string(broker::kNativeBatchLimit));
  if (limit != missing.end() && !changes_batch_limit &&
      broker::ParseRecordLimit(limit->second) == topic.settings.max_record_bytes) {
    missing.erase(limit);
  }
  return missing;
}

Configs ConfigsForCreation(const Configs& wanted) {
  Configs configs = MissingConfigs(wanted, {});
  // A node may have other defaults for its native settings.
  for (const auto& [name, value] : wanted) {
    if (broker::FindByKafkaName(name) != nullptr || IsNativeLimit(name)) configs[name] = value;
  }
  return configs;
}

}  // namespace cairn::mirror

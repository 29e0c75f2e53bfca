#include "broker/stored_kafka_configs.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "base/items.h"
#include "base/strings.h"
#include "broker/leader_racks.h"
#include "broker/restore_hold.h"
#include "broker/schema_topic.h"
#include "broker/topic.h"

namespace cairn::broker {
namespace {

using kafka::ConfigType;
using kafka::Refusal;

constexpr std::string_view kLargestNumber = "9223372036854775807";

constexpr std::string_view kSubjectStrategies =
    "TopicNameStrategy,RecordNameStrategy,TopicRecordNameStrategy,"
    "io.confluent.kafka.serializers.subject.TopicNameStrategy,"
    "io.confluent.kafka.serializers.subject.RecordNameStrategy,"
    "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy";

constexpr KeptConfig kKept[] = {
    {kLeaderRacksConfig, ConfigType::kList, std::nullopt},
    {kRestoreHoldConfig, ConfigType::kText, std::nullopt},
    {kSchemaGapsConfig, ConfigType::kList, std::nullopt},
    {kSchemaRegistryConfig, ConfigType::kBool, std::nullopt},
    {"compression.gzip.level", ConfigType::kInt32, "-1", -1, 9},
    {"compression.lz4.level", ConfigType::kInt32, "9", 1, 17},
    {"compression.type", ConfigType::kText, "producer", 0, 0,
     "uncompressed,zstd,lz4,snappy,gzip,producer"},
    {"compression.zstd.level", ConfigType::kInt32, "3", -131072, 22},
    {"confluent.key.schema.validation", ConfigType::kBool, std::nullopt},
    {"confluent.key.subject.name.strategy", ConfigType::kText, std::nullopt, 0, 0,
     kSubjectStrategies},
    {"confluent.value.schema.validation", ConfigType::kBool, std::nullopt},
    {"confluent.value.subject.name.strategy", ConfigType::kText, std::nullopt, 0, 0,
     kSubjectStrategies},
    {"delete.retention.ms", ConfigType::kInt64, "86400000"},
    {"errors.deadletterqueue.group.enable", ConfigType::kBool, "false"},
    {"file.delete.delay.ms", ConfigType::kInt64, "60000"},
    {"flush.messages", ConfigType::kInt64, kLargestNumber, 1},
    {"flush.ms", ConfigType::kInt64, kLargestNumber},
    {"follower.replication.throttled.replicas", ConfigType::kList, ""},
    {"index.interval.bytes", ConfigType::kInt32, "4096"},
    {"leader.replication.throttled.replicas", ConfigType::kList, ""},
    {"max.compaction.lag.ms", ConfigType::kInt64, kLargestNumber, 1},
    {"max.decompressed.message.bytes", ConfigType::kInt32, "2147483639", 1, 2147483639},
    {"message.downconversion.enable", ConfigType::kBool, std::nullopt},
    {"message.format.version", ConfigType::kText, std::nullopt},
    {"message.timestamp.after.max.ms", ConfigType::kInt64, "3600000"},
    {"message.timestamp.before.max.ms", ConfigType::kInt64, kLargestNumber},
    {"message.timestamp.difference.max.ms", ConfigType::kInt64, std::nullopt},
    {"message.timestamp.type", ConfigType::kText, "CreateTime", 0, 0, "CreateTime,LogAppendTime"},
    {"min.cleanable.dirty.ratio", ConfigType::kDouble, "0.5", 0, 1},
    {"min.compaction.lag.ms", ConfigType::kInt64, "0"},
    {kMinInsyncReplicas, ConfigType::kInt32, "1", 1},
    {"preallocate", ConfigType::kBool, "false"},
    {"remote.copy.lag.bytes", ConfigType::kInt64, "-1", -2},
    {"remote.copy.lag.ms", ConfigType::kInt64, "0", -2},
    {"remote.log.copy.disable", ConfigType::kBool, "false"},
    {"remote.log.delete.on.disable", ConfigType::kBool, "false"},
    {kRemoteStorage, ConfigType::kBool, "false"},
    {"segment.index.bytes", ConfigType::kInt32, "10485760", 4},
    {"segment.jitter.ms", ConfigType::kInt64, "0"},
    {"unclean.leader.election.enable", ConfigType::kBool, "false"},
};

std::optional<Refusal> CheckNumber(const KeptConfig& config, std::string_view text) {
  double number = 0;
  int64_t whole = 0;
  bool is_number = false;
  if (config.type == ConfigType::kDouble) {
    is_number = absl::SimpleAtod(base::AbslView(text), &number) && std::isfinite(number);
  } else {
    is_number = ParseWhole(text, whole);
    number = static_cast<double>(whole);
  }

  if (!is_number) {
    return InvalidConfig(base::StrCat(config.name, " must be a number, not \"", text, "\""));
  }
  if (number >= config.low && number <= config.high) return std::nullopt;
  return InvalidConfig(
      std::isfinite(config.high)
          ? base::StrCat(config.name, " is ", text, ", expected ", config.low, " to ", config.high)
          : base::StrCat(config.name, " is ", text, ", expected ", config.low, " or more"));
}

}  // namespace

std::span<const KeptConfig> KeptConfigs() { return kKept; }

const KeptConfig* FindKept(std::string_view name) {
  const auto* const found = std::ranges::find(kKept, name, &KeptConfig::name);
  return found == std::end(kKept) ? nullptr : found;
}

std::optional<Refusal> CheckKept(const KeptConfig& config, std::string_view text) {
  if (text.size() > kMaxKeptSettingBytes) {
    return InvalidConfig(base::StrCat(config.name, " has ", text.size(), " bytes; ",
                                      kMaxKeptSettingBytes, " are allowed"));
  }

  switch (config.type) {
    case ConfigType::kInt32:
    case ConfigType::kInt64:
    case ConfigType::kDouble:
      return CheckNumber(config, text);
    case ConfigType::kBool:
      if (IsTrue(text) || absl::EqualsIgnoreCase(base::AbslView(text), "false")) {
        return std::nullopt;
      }
      return InvalidConfig(base::StrCat(config.name, " must be true or false, not \"", text, "\""));
    case ConfigType::kText:
    case ConfigType::kList:
      break;
  }

  const auto allowed = base::ItemsOf(config.allowed, ",");
  if (allowed.empty() || std::ranges::contains(allowed, text)) return std::nullopt;
  return InvalidConfig(base::StrCat(config.name, " can be ", base::JoinItems(allowed, ", "),
                                    ", not \"", text, "\""));
}

Refusal InvalidConfig(std::string why) {
  return {kafka::ErrorCode::kInvalidConfig, std::move(why)};
}

bool IsTrue(std::string_view text) { return absl::EqualsIgnoreCase(base::AbslView(text), "true"); }

bool ParseWhole(std::string_view text, int64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

}  // namespace cairn::broker

// The table of all settings that act on a topic's partitions, with their names, ranges and members.
//
// All code that reads, writes, checks or shows settings iterates over this table: the metadata and
// its commands, the archive's list of topics, gRPC, Kafka's protocol and the command line. A new
// setting needs a member in TopicSettings and in TopicSettingsChange, and a row here. It gets no
// Protobuf field and no flag: it travels by its Kafka name, in kafka_configs and with --config.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

#include "broker/topic.h"
#include "log/log.h"

namespace cairn::broker {

enum class SettingUnit : uint8_t { kBytes, kMilliseconds, kPolicy };

// The first feature level (cluster/plan/commands/features.h) that knows a setting. There is no
// default, so that a row cannot leave it out.
struct SinceLevel {
  constexpr explicit SinceLevel(int32_t first) : level(first) {}
  int32_t level;
};

struct TopicSetting {
  std::string_view name;        // The API, the metadata and the archive use this name.
  std::string_view kafka_name;  // It is empty if Kafka has no such setting.
  int64_t TopicSettings::*value;
  std::optional<int64_t> TopicSettingsChange::*change;
  SinceLevel since;
  SettingUnit unit;
  int64_t low;
  int64_t high;
  bool keeps_all = false;  // -1 is allowed, too, and keeps all records.
  int64_t kafka_all = -1;  // Kafka clients use this number for "all".

  // Other settings are stored only when they differ from the default.
  constexpr bool from_the_beginning() const { return since.level == 0; }
  constexpr bool in_every_release() const { return since.level <= 1; }
};

inline constexpr int64_t kNoLimit = std::numeric_limits<int64_t>::max();

inline constexpr std::array kTopicSettings = {
    TopicSetting{.name = "retention_bytes",
                 .kafka_name = "retention.bytes",
                 .value = &TopicSettings::retention_bytes,
                 .change = &TopicSettingsChange::retention_bytes,
                 .since = SinceLevel(0),
                 .unit = SettingUnit::kBytes,
                 .low = 0,
                 .high = kNoLimit,
                 .keeps_all = true},
    TopicSetting{.name = "retention_ms",
                 .kafka_name = "retention.ms",
                 .value = &TopicSettings::retention_ms,
                 .change = &TopicSettingsChange::retention_ms,
                 .since = SinceLevel(0),
                 .unit = SettingUnit::kMilliseconds,
                 .low = 0,
                 .high = kNoLimit,
                 .keeps_all = true},
    TopicSetting{.name = "segment_bytes",
                 .kafka_name = "segment.bytes",
                 .value = &TopicSettings::segment_bytes,
                 .change = &TopicSettingsChange::segment_bytes,
                 .since = SinceLevel(0),
                 .unit = SettingUnit::kBytes,
                 .low = kMinTopicSegmentBytes,
                 .high = log::kMaxSegmentBytes},
    TopicSetting{.name = "segment_ms",
                 .kafka_name = "segment.ms",
                 .value = &TopicSettings::segment_ms,
                 .change = &TopicSettingsChange::segment_ms,
                 .since = SinceLevel(0),
                 .unit = SettingUnit::kMilliseconds,
                 .low = 1,
                 .high = kNoLimit},
    TopicSetting{.name = "max_record_bytes",
                 .kafka_name = "",  // Kafka limits batches; see max_batch_bytes
                 .value = &TopicSettings::max_record_bytes,
                 .change = &TopicSettingsChange::max_record_bytes,
                 .since = SinceLevel(0),
                 .unit = SettingUnit::kBytes,
                 .low = 1,
                 .high = kMaxTopicBatchBytes},
    TopicSetting{.name = "max_batch_bytes",
                 .kafka_name = "max.message.bytes",
                 .value = &TopicSettings::max_batch_bytes,
                 .change = &TopicSettingsChange::max_batch_bytes,
                 .since = SinceLevel(0),
                 .unit = SettingUnit::kBytes,
                 .low = 1,
                 .high = kMaxTopicBatchBytes},
    TopicSetting{.name = "local_retention_bytes",
                 .kafka_name = "local.retention.bytes",
                 .value = &TopicSettings::local_retention_bytes,
                 .change = &TopicSettingsChange::local_retention_bytes,
                 .since = SinceLevel(1),
                 .unit = SettingUnit::kBytes,
                 .low = 0,
                 .high = kNoLimit,
                 .keeps_all = true,
                 .kafka_all = -2},
    TopicSetting{.name = "local_retention_ms",
                 .kafka_name = "local.retention.ms",
                 .value = &TopicSettings::local_retention_ms,
                 .change = &TopicSettingsChange::local_retention_ms,
                 .since = SinceLevel(1),
                 .unit = SettingUnit::kMilliseconds,
                 .low = 0,
                 .high = kNoLimit,
                 .keeps_all = true,
                 .kafka_all = -2},
    TopicSetting{.name = "cleanup_policy",
                 .kafka_name = "cleanup.policy",
                 .value = &TopicSettings::cleanup_policy,
                 .change = &TopicSettingsChange::cleanup_policy,
                 .since = SinceLevel(2),
                 .unit = SettingUnit::kPolicy,
                 .low = kCleanupDelete,
                 .high = kCleanupNone},
};
static_assert(kTopicSettings.size() <= 8 * sizeof(SettingSet));
static_assert(std::all_of(kTopicSettings.begin(), kTopicSettings.end(),
                          [](const TopicSetting& setting) {
                            return setting.from_the_beginning() || !setting.kafka_name.empty();
                          }),
              "a new setting travels by its Kafka name");

// The bit of a row in a SettingSet.
constexpr SettingSet BitOf(const TopicSetting& setting) {
  return SettingSet{1} << (&setting - kTopicSettings.data());
}

// The settings that `change` sets.
constexpr SettingSet SetBy(const TopicSettingsChange& change) {
  SettingSet set = 0;
  for (const TopicSetting& setting : kTopicSettings) {
    if ((change.*setting.change).has_value()) set |= BitOf(setting);
  }
  return set;
}

// Returns nullptr if the API has no setting of this name.
constexpr const TopicSetting* FindTopicSetting(std::string_view name) {
  for (const TopicSetting& setting : kTopicSettings) {
    if (setting.name == name) return &setting;
  }
  return nullptr;
}

// Returns nullptr if no row has this Kafka name.
constexpr const TopicSetting* FindByKafkaName(std::string_view name) {
  for (const TopicSetting& setting : kTopicSettings) {
    if (!name.empty() && setting.kafka_name == name) return &setting;
  }
  return nullptr;
}

}  // namespace cairn::broker

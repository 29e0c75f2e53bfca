// The settings of groups, their table, and the command that changes them. A part of
// command.h.
//
// They are metadata, so they can be set before a group exists, and they outlive it. A new setting
// is a row: storage, validation, the gate and Kafka's config requests follow from it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/shared_map.h"
#include "cluster/plan/commands/features.h"

namespace cairn::cluster {

// With these, a group takes up to 2.5 kB of each snapshot, and a declared queue 4 kB more.
inline constexpr size_t kMaxConfiguredGroups = 10'000;
inline constexpr size_t kMaxConfiguredGroupBytes = 1024;
inline constexpr size_t kMaxGroupValueBytes = 2048;

struct GroupSetting {
  enum class Type : uint8_t { kNumber, kBool, kIsolation, kOffsetReset, kTopic, kTopics, kOpaque };

  std::string_view name;  // as in Kafka
  int32_t default_value;
  int32_t low;
  int32_t high;
  Feature feature;
  std::string_view documentation;
  Type type = Type::kNumber;
  std::string_view default_text = {};  // of the other types, which ignore the three numbers
};

inline constexpr GroupSetting kConsumerHeartbeatInterval{
    .name = "consumer.heartbeat.interval.ms",
    .default_value = 3'000,
    .low = 100,
    .high = 600'000,
    .feature = feature::kGroupSettings,
    .documentation = "How often members with group.protocol=consumer send a heartbeat."};
inline constexpr GroupSetting kConsumerSessionTimeout{
    .name = "consumer.session.timeout.ms",
    .default_value = 45'000,
    .low = 6'000,
    .high = 1'800'000,
    .feature = feature::kGroupSettings,
    .documentation = "A member with group.protocol=consumer is removed after this much silence."};
// These, the rows of share_settings.h, and the Kafka settings that are kept without an effect.
extern const std::span<const GroupSetting> kGroupSettings;

// The values that were set for one group, by name.
using GroupSettings = std::map<std::string, std::string>;
// By the group's id, as base::EscapeName writes it. No entry is empty.
using GroupSettingsTable = base::SharedMap<std::string, GroupSettings>;

// The value that was set, or the default.
int32_t ValueOf(const GroupSettings& settings, const GroupSetting& setting);
// The same for a setting of any type. Keywords are in lower case.
std::string TextOf(const GroupSettings& settings, const GroupSetting& setting);
bool IsSet(const GroupSettings& settings, const GroupSetting& setting);
Feature FeatureOf(const GroupSettings& settings);
// `group` is the id as clients send it. Empty if nothing was set.
GroupSettings SettingsOfGroup(const GroupSettingsTable& table, std::string_view group);

// Sets or resets (nullopt) settings of a group, and keeps its others. Errors: INVALID_ARGUMENT
// naming the setting and the rule; FAILED_PRECONDITION beyond kMaxConfiguredGroups.
struct ConfigureGroup {
  std::string group;  // as in GroupSettingsTable
  std::map<std::string, std::optional<std::string>> settings = {};

  static constexpr std::string_view kName = "configure_group";
  Feature Needs() const;
  static void Fields(auto& self, auto& v) {
    v("group", self.group);
    v("settings", self.settings);
  }
  friend bool operator==(const ConfigureGroup&, const ConfigureGroup&) = default;
};
absl::Status Change(GroupSettingsTable& table, const ConfigureGroup& command);

}  // namespace cairn::cluster

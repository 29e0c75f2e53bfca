// The settings of topics under their Kafka names.
//
// Those that cairn has natively are the rows of broker/topic_setting_table.h. The others are in
// stored_kafka_configs.h. Every value reads back as it was written.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/topic.h"
#include "broker/topic_setting_table.h"
#include "kafka/error_code.h"
#include "kafka/messages_configs.h"

namespace cairn::broker {

// One setting of a topic, as text.
struct TopicConfig {
  std::string name;
  std::string value;
  // It is absent if Kafka 4 no longer has the setting.
  std::optional<std::string> default_value;
  kafka::ConfigType type = kafka::ConfigType::kText;
  bool own = false;  // The setting is set for this topic.
};

// All settings of Kafka 4, and older ones that were set. `defaults` are the node's.
std::vector<TopicConfig> ConfigsOf(const TopicInfo& topic, const TopicSettings& defaults);

// The settings that the topic stores as texts, with their present values.
KeptSettings WrittenConfigs(const TopicSettings& settings);
// Adds a setting that has no field in the API to `configs`, if it was set or differs from its
// default.
void AddAsConfig(const TopicSetting& setting, const TopicSettings& settings, KeptSettings& configs);

// Checks that a new or existing topic can have these settings together.
std::optional<kafka::Refusal> CheckConfigs(const TopicSettings& result);

// Builds a change of a topic's settings, one name at a time.
class TopicConfigChange {
 public:
  struct Context {
    // The replication factor, or 0 for the cluster's default.
    int32_t replicas = 0;
    bool has_archive = false;  // The nodes have tiered storage.
  };

  // `now` has the settings that the change is made to; for a new topic, the node's defaults.
  TopicConfigChange(Context context, TopicSettings now) : context_(context), now_(std::move(now)) {}

  // A refusal names what is wrong with the value, or that there is no such setting.
  std::optional<kafka::Refusal> Set(std::string_view name, std::string_view value);
  // Restores the default. An unknown name is accepted, because tools delete names that they have
  // read elsewhere.
  void Reset(std::string_view name);
  // These add values to a list, or remove them.
  std::optional<kafka::Refusal> Append(std::string_view name, std::string_view values);
  std::optional<kafka::Refusal> Subtract(std::string_view name, std::string_view values);
  // Resets all of the topic's own settings, except those that this change has set.
  void ResetOthers();

  const TopicSettingsChange& change() const { return change_; }

 private:
  enum class ListEdit : uint8_t { kAppend, kSubtract };

  std::optional<kafka::Refusal> SetNative(const TopicSetting& setting, std::string_view value);
  std::optional<kafka::Refusal> EditList(std::string_view name, std::string_view values,
                                         ListEdit edit);

  const Context context_;
  const TopicSettings now_;
  TopicSettingsChange change_;
};

}  // namespace cairn::broker

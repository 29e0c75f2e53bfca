// The settings of topics as Kafka's clients name them.
//
// Those that cairn has natively are the rows of broker/topic_setting_table.h. The others are in
// topic_config_table.h. Every value reads back as it was written.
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

// One setting of a topic, in words.
struct TopicConfig {
  std::string name;
  std::string value;
  std::optional<std::string> default_value;  // nullopt: Kafka 4 no longer has the setting
  kafka::ConfigType type = kafka::ConfigType::kText;
  bool own = false;  // set for this topic
};

// All settings of Kafka 4, and older ones that were set. `defaults` are the node's.
std::vector<TopicConfig> ConfigsOf(const TopicInfo& topic, const TopicSettings& defaults);

// The settings that the topic stores as texts, with their present values.
KeptSettings WrittenConfigs(const TopicSettings& settings);
// Adds a setting that has no field in the API to `configs`, if it was set or differs from its
// default.
void AddAsConfig(const TopicSetting& setting, const TopicSettings& settings, KeptSettings& configs);

// Whether a topic can have these settings together; for new topics and old ones.
std::optional<kafka::Refusal> CheckConfigs(const TopicSettings& result);

// A change of a topic's settings that grows name by name.
class TopicConfigChange {
 public:
  struct Context {
    int32_t replicas = 0;      // of each partition; 0: as many as the cluster's default
    bool has_archive = false;  // where old records can go
  };

  // `now` has the settings that the change is made to; for a new topic, the node's defaults.
  TopicConfigChange(Context context, TopicSettings now) : context_(context), now_(std::move(now)) {}

  // A refusal names what is wrong with the value, or that there is no such setting.
  std::optional<kafka::Refusal> Set(std::string_view name, std::string_view value);
  // Back to the default. To reset what nobody knows succeeds: tools delete names that they have
  // read elsewhere.
  void Reset(std::string_view name);
  // Adds values to a list, or takes them out.
  std::optional<kafka::Refusal> Append(std::string_view name, std::string_view values);
  std::optional<kafka::Refusal> Subtract(std::string_view name, std::string_view values);
  // Everything that was set for the topic, but for the names that this change has set.
  void ResetOthers();

  const TopicSettingsChange& change() const { return change_; }

 private:
  std::optional<kafka::Refusal> SetNative(const TopicSetting& setting, std::string_view value);
  std::optional<kafka::Refusal> EditList(std::string_view name, std::string_view values, bool add);

  const Context context_;
  const TopicSettings now_;
  TopicSettingsChange change_;
};

}  // namespace cairn::broker

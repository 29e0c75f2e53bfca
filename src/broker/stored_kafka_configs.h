// The Kafka topic settings that cairn stores as texts (TopicSettings::kept), with the
// types, defaults and ranges of Apache Kafka 4.4. Any thread.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "kafka/error_code.h"
#include "kafka/messages_configs.h"

namespace cairn::broker {

inline constexpr std::string_view kMinInsyncReplicas = "min.insync.replicas";
inline constexpr std::string_view kRemoteStorage = "remote.storage.enable";

struct KeptConfig {
  std::string_view name;
  kafka::ConfigType type;
  // Without a default, Kafka 4 lacks the setting, so it is listed only when it is set.
  std::optional<std::string_view> default_value;
  double low = 0;
  double high = std::numeric_limits<double>::infinity();
  // The allowed texts, separated by commas. If it is empty, any text is allowed.
  std::string_view allowed = {};
};

std::span<const KeptConfig> KeptConfigs();
// Returns null for an unknown name.
const KeptConfig* FindKept(std::string_view name);
// Returns why `text` is not a value of the setting.
std::optional<kafka::Refusal> CheckKept(const KeptConfig& config, std::string_view text);

kafka::Refusal InvalidConfig(std::string why);
bool IsTrue(std::string_view text);
bool ParseWhole(std::string_view text, int64_t& number);

}  // namespace cairn::broker

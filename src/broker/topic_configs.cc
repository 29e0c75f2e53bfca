#include "broker/topic_configs.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/items.h"
#include "base/strings.h"
#include "broker/batch_rules.h"
#include "broker/restore_hold.h"
#include "broker/stored_kafka_configs.h"
#include "broker/topic_setting_table.h"

namespace cairn::broker {
namespace {

using kafka::ConfigType;
using kafka::Refusal;

// The default replication factor of a cluster that has enough nodes.
constexpr int32_t kUsualReplicas = 3;

ConfigType TypeOf(const TopicSetting& setting) {
  if (setting.unit == SettingUnit::kPolicy) return ConfigType::kList;
  // Kafka has 32 bits for the sizes of segments and batches.
  return setting.high <= std::numeric_limits<int32_t>::max() + int64_t{1} ? ConfigType::kInt32
                                                                          : ConfigType::kInt64;
}

std::vector<std::string_view> ItemsOf(std::string_view list) { return base::ItemsOf(list, ","); }

// ---- values ----

std::optional<int64_t> ParseCleanupPolicy(std::string_view text) {
  int64_t policy = 0;
  for (const std::string_view item : ItemsOf(text)) {
    if (item == "delete") {
      policy |= kCleanupDelete;
    } else if (item == "compact") {
      policy |= kCleanupCompact;
    } else {
      return std::nullopt;
    }
  }
  return policy == 0 ? kCleanupNone : policy;
}

std::string CleanupPolicyText(int64_t policy) {
  if (policy == kCleanupNone) return "";
  if (policy == kCleanupDelete) return "delete";
  return policy == kCleanupCompact ? "compact" : "compact,delete";
}

std::string TextOf(const TopicSetting& setting, int64_t value) {
  if (setting.unit == SettingUnit::kPolicy) return CleanupPolicyText(value);
  return base::StrCat(setting.keeps_all && value == -1 ? setting.kafka_all : value);
}

bool IsBatchLimit(const TopicSetting& setting) { return setting.kafka_name == kKafkaBatchLimit; }

// The native value for a text. Several texts may have the same value.
std::optional<int64_t> ValueOf(const TopicSetting& setting, std::string_view text) {
  if (setting.unit == SettingUnit::kPolicy) return ParseCleanupPolicy(text);

  int64_t number = 0;
  if (!ParseWhole(text, number)) return std::nullopt;
  if (setting.keeps_all && number == setting.kafka_all) return -1;
  // Kafka treats every negative size as unlimited.
  if (setting.kafka_name == "retention.bytes" && number < 0) return -1;
  if (IsBatchLimit(setting) && number >= 0 && number <= std::numeric_limits<int32_t>::max()) {
    return std::clamp(number, setting.low, setting.high);
  }
  return number;
}

// The text that a Kafka client wrote, unless the value has been changed in another way since.
std::string WrittenText(const TopicSetting& setting, const TopicSettings& settings) {
  const int64_t value = settings.*setting.value;
  const auto written = settings.kept.find(std::string(setting.kafka_name));
  const bool is_current =
      written != settings.kept.end() && ValueOf(setting, written->second) == value;
  return is_current ? written->second : TextOf(setting, value);
}

const TopicSetting& RecordLimit() { return *FindTopicSetting("max_record_bytes"); }

// Whether max_record_bytes changes together with max.message.bytes, so that gRPC clients can send
// what Kafka clients can. It does not if a user has given it a value of its own.
bool RecordLimitFollows(const TopicSettings& settings) {
  return (settings.own & BitOf(RecordLimit())) == 0 ||
         settings.max_record_bytes == settings.max_batch_bytes;
}

int32_t MajorityOf(int32_t replicas) { return replicas / 2 + 1; }

}  // namespace

std::vector<TopicConfig> ConfigsOf(const TopicInfo& topic, const TopicSettings& defaults) {
  std::vector<TopicConfig> configs;
  for (const TopicSetting& setting : kTopicSettings) {
    if (setting.kafka_name.empty()) continue;
    const int64_t value = topic.settings.*setting.value;
    const int64_t default_value = defaults.*setting.value;
    configs.push_back(
        {.name = std::string(setting.kafka_name),
         .value = WrittenText(setting, topic.settings),
         .default_value = TextOf(setting, default_value),
         .type = TypeOf(setting),
         .own = (topic.settings.own & BitOf(setting)) != 0 || value != default_value});
  }

  for (const KeptConfig& kept : KeptConfigs()) {
    TopicConfig config{.name = std::string(kept.name), .type = kept.type};
    if (kept.name == kMinInsyncReplicas) {
      config.default_value = base::StrCat(MajorityOf(topic.replication_factor));
    } else if (kept.default_value) {
      config.default_value = std::string(*kept.default_value);
    }

    const auto written = topic.settings.kept.find(config.name);
    config.own = written != topic.settings.kept.end();
    if (!config.own && !config.default_value) continue;
    config.value = config.own ? written->second : *config.default_value;
    configs.push_back(std::move(config));
  }

  std::ranges::sort(configs, {}, &TopicConfig::name);
  return configs;
}

void AddAsConfig(const TopicSetting& setting, const TopicSettings& settings,
                 KeptSettings& configs) {
  const bool is_default = settings.*setting.value == TopicSettings().*setting.value;
  if (is_default && (settings.own & BitOf(setting)) == 0) return;
  configs[std::string(setting.kafka_name)] = WrittenText(setting, settings);
}

KeptSettings WrittenConfigs(const TopicSettings& settings) {
  KeptSettings written = settings.kept;
  for (auto& [name, text] : written) {
    if (const TopicSetting* const setting = FindByKafkaName(name)) {
      text = WrittenText(*setting, settings);
    }
  }
  return written;
}

std::optional<Refusal> TopicConfigChange::SetNative(const TopicSetting& setting,
                                                    std::string_view value) {
  const std::string name(setting.kafka_name);
  if (auto too_long = CheckKept({.name = name, .type = ConfigType::kText}, value)) return too_long;
  const auto number = ValueOf(setting, value);
  if (!number) {
    return InvalidConfig(base::StrCat(name,
                                      setting.unit == SettingUnit::kPolicy
                                          ? " must be delete, compact, both or empty, not \""
                                          : " must be a whole number, not \"",
                                      value, "\""));
  }

  change_.*setting.change = number;
  change_.reset &= ~BitOf(setting);
  // Writing a limit back must not change how it is applied.
  const bool changes_limit = IsBatchLimit(setting) && *number != now_.max_batch_bytes;
  if (changes_limit && RecordLimitFollows(now_)) change_.max_record_bytes = number;

  const bool had_text = now_.kept.contains(name);
  const bool needs_text =
      value != TextOf(setting, *number) || changes_limit || (IsBatchLimit(setting) && had_text);
  if (needs_text) {
    change_.kept[name] = std::string(value);
  } else if (had_text) {
    change_.kept[name] = std::nullopt;
  }
  return std::nullopt;
}

std::optional<Refusal> TopicConfigChange::Set(std::string_view name, std::string_view value) {
  value = base::Trim(value);
  if (const TopicSetting* const setting = FindByKafkaName(name)) return SetNative(*setting, value);

  const KeptConfig* const kept = FindKept(name);
  if (kept == nullptr) return InvalidConfig(base::StrCat("unknown setting ", name));
  if (auto refusal = CheckKept(*kept, value)) return refusal;

  // A value that the topic has can be written back, even if it could not be set any more.
  const auto present = now_.kept.find(std::string(name));
  const bool is_new = present == now_.kept.end() || present->second != value;
  if (is_new && name == kMinInsyncReplicas) {
    const int32_t replicas = context_.replicas > 0 ? context_.replicas : kUsualReplicas;
    int64_t wanted = 0;
    ParseWhole(value, wanted);
    // Kafka 4 caps the value at the replication factor, so 2 holds with any number of replicas.
    if (wanted > std::max(MajorityOf(replicas), 2)) {
      return InvalidConfig(base::StrCat(name, " is ", value, ", but with ", replicas,
                                        " replicas a record is acknowledged once a majority of ",
                                        MajorityOf(replicas), " has it"));
    }
  }

  if (is_new && name == kRemoteStorage && IsTrue(value) && !context_.has_archive) {
    return InvalidConfig(base::StrCat(name, " requires nodes with tiered storage (--archive-url)"));
  }
  change_.kept[std::string(name)] = std::string(value);
  return std::nullopt;
}

void TopicConfigChange::Reset(std::string_view name) {
  if (const TopicSetting* const setting = FindByKafkaName(name)) {
    (change_.*setting->change).reset();
    change_.reset |= BitOf(*setting);
    if (IsBatchLimit(*setting) && now_.max_record_bytes == now_.max_batch_bytes) {
      change_.reset |= BitOf(RecordLimit());
    }
  }
  if (now_.kept.contains(std::string(name))) change_.kept[std::string(name)] = std::nullopt;
}

std::optional<Refusal> TopicConfigChange::Append(std::string_view name, std::string_view values) {
  return EditList(name, values, ListEdit::kAppend);
}

std::optional<Refusal> TopicConfigChange::Subtract(std::string_view name, std::string_view values) {
  return EditList(name, values, ListEdit::kSubtract);
}

std::optional<Refusal> TopicConfigChange::EditList(std::string_view name, std::string_view values,
                                                   ListEdit edit) {
  const TopicSetting* const setting = FindByKafkaName(name);
  const KeptConfig* const kept = FindKept(name);
  std::string before;
  if (setting != nullptr && TypeOf(*setting) == ConfigType::kList) {
    before = WrittenText(*setting, now_);
  } else if (kept != nullptr && kept->type == ConfigType::kList) {
    const auto found = now_.kept.find(std::string(name));
    if (found != now_.kept.end()) before = found->second;
  } else {
    return InvalidConfig(
        base::StrCat(name, " is not a list, so it does not support append or subtract"));
  }

  if (values.size() > kMaxKeptSettingBytes) return Set(name, values);  // Set rejects them.
  std::vector<std::string_view> items = ItemsOf(before);
  for (const std::string_view item : ItemsOf(values)) {
    if (edit == ListEdit::kSubtract) {
      std::erase(items, item);
    } else if (!std::ranges::contains(items, item)) {
      items.push_back(item);
    }
  }
  return Set(name, base::JoinItems(items, ","));
}

void TopicConfigChange::ResetOthers() {
  for (const TopicSetting& setting : kTopicSettings) {
    // Kafka clients cannot read the settings without a Kafka name, so they cannot repeat them.
    if (!setting.kafka_name.empty() && !(change_.*setting.change)) Reset(setting.kafka_name);
  }
  for (const auto& [name, text] : now_.kept) {
    // A tool that writes all of its configs does not mean to end a restore.
    if (name != kRestoreHoldConfig) change_.kept.try_emplace(name, std::nullopt);
  }
}

std::optional<Refusal> CheckConfigs(const TopicSettings& result) {
  if (const absl::Status valid = ValidateTopicSettings(result); !valid.ok()) {
    return InvalidConfig(std::string(base::StdView(valid.message())));
  }
  const auto remote = result.kept.find(std::string(kRemoteStorage));
  if (IsCompacted(result) && remote != result.kept.end() && IsTrue(remote->second)) {
    return InvalidConfig("a compacted topic must stay on local disk: omit remote.storage.enable");
  }
  return std::nullopt;
}

}  // namespace cairn::broker

#include "kafka_rpc/topic_configs.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <limits>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "base/items.h"
#include "base/strings.h"
#include "broker/topic_setting_table.h"

namespace cairn::kafka_rpc {
namespace {

using broker::SettingUnit;
using broker::TopicSetting;
using kafka::ConfigType;
using kafka::ErrorCode;
using kafka::Refusal;

constexpr std::string_view kMinInsyncReplicas = "min.insync.replicas";
constexpr std::string_view kRemoteStorage = "remote.storage.enable";
constexpr int32_t kUsualReplicas = 3;  // of a cluster that has the nodes

// Settings that change nothing here, but for those of compaction (broker/compaction_settings.h).
// The range is that of Kafka's broker.
struct KeptConfig {
  std::string_view name;
  ConfigType type;
  double low = 0;
  double high = std::numeric_limits<double>::infinity();
  std::string_view allowed = {};  // for texts: these, separated by commas; empty: all
};
constexpr KeptConfig kKept[] = {
    {"compression.gzip.level", ConfigType::kInt32, -1, 9},
    {"compression.lz4.level", ConfigType::kInt32, 1, 17},
    {"compression.type", ConfigType::kText, 0, 0, "uncompressed,zstd,lz4,snappy,gzip,producer"},
    {"compression.zstd.level", ConfigType::kInt32, -131072, 22},
    {"delete.retention.ms", ConfigType::kInt64},
    {"errors.deadletterqueue.group.enable", ConfigType::kBool},
    {"file.delete.delay.ms", ConfigType::kInt64},
    {"flush.messages", ConfigType::kInt64, 1},
    {"flush.ms", ConfigType::kInt64},
    {"follower.replication.throttled.replicas", ConfigType::kList},
    {"index.interval.bytes", ConfigType::kInt32},
    {"leader.replication.throttled.replicas", ConfigType::kList},
    {"max.compaction.lag.ms", ConfigType::kInt64, 1},
    {"message.downconversion.enable", ConfigType::kBool},
    {"message.format.version", ConfigType::kText},
    {"message.timestamp.after.max.ms", ConfigType::kInt64},
    {"message.timestamp.before.max.ms", ConfigType::kInt64},
    {"message.timestamp.difference.max.ms", ConfigType::kInt64},
    // The time of a record is its producer's.
    {"message.timestamp.type", ConfigType::kText, 0, 0, "CreateTime"},
    {"min.cleanable.dirty.ratio", ConfigType::kDouble, 0, 1},
    {"min.compaction.lag.ms", ConfigType::kInt64},
    {kMinInsyncReplicas, ConfigType::kInt32, 1},
    {"preallocate", ConfigType::kBool},
    {"remote.copy.lag.bytes", ConfigType::kInt64, -2},
    {"remote.copy.lag.ms", ConfigType::kInt64, -2},
    {"remote.log.copy.disable", ConfigType::kBool},
    {"remote.log.delete.on.disable", ConfigType::kBool},
    {kRemoteStorage, ConfigType::kBool},
    {"segment.index.bytes", ConfigType::kInt32, 4},
    {"segment.jitter.ms", ConfigType::kInt64},
    {"unclean.leader.election.enable", ConfigType::kBool},
};

const TopicSetting* FindSetting(std::string_view name) {
  const auto found = std::ranges::find(broker::kTopicSettings, name, &TopicSetting::kafka_name);
  return name.empty() || found == broker::kTopicSettings.end() ? nullptr : &*found;
}

const KeptConfig* FindKept(std::string_view name) {
  const auto* const found = std::ranges::find(kKept, name, &KeptConfig::name);
  return found == std::end(kKept) ? nullptr : found;
}

ConfigType TypeOf(const TopicSetting& setting) {
  if (setting.unit == SettingUnit::kPolicy) return ConfigType::kList;
  // Kafka has 32 bits for the sizes of segments and batches.
  return setting.high <= std::numeric_limits<int32_t>::max() + int64_t{1} ? ConfigType::kInt32
                                                                          : ConfigType::kInt64;
}

Refusal Invalid(std::string why) { return {ErrorCode::kInvalidConfig, std::move(why)}; }

std::vector<std::string_view> ItemsOf(std::string_view list) { return base::ItemsOf(list, ","); }

bool IsTrue(std::string_view text) { return absl::EqualsIgnoreCase(base::AbslView(text), "true"); }

// ---- values ----

std::optional<int64_t> ParseCleanupPolicy(std::string_view text) {
  int64_t policy = 0;
  for (const std::string_view item : ItemsOf(text)) {
    if (item == "delete") {
      policy |= broker::kCleanupDelete;
    } else if (item == "compact") {
      policy |= broker::kCleanupCompact;
    } else {
      return std::nullopt;
    }
  }
  return policy == 0 ? std::nullopt : std::optional(policy);
}

std::string CleanupPolicyText(int64_t policy) {
  if (policy == broker::kCleanupDelete) return "delete";
  return policy == broker::kCleanupCompact ? "compact" : "compact,delete";
}

std::string TextOf(const TopicSetting& setting, int64_t value) {
  if (setting.unit == SettingUnit::kPolicy) return CleanupPolicyText(value);
  return base::StrCat(setting.keeps_all && value == -1 ? setting.kafka_all : value);
}

bool ParseWhole(std::string_view text, int64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size();
}

std::optional<Refusal> CheckNumber(const KeptConfig& config, std::string_view text) {
  double number = 0;
  int64_t whole = 0;
  bool good = false;
  if (config.type == ConfigType::kDouble) {
    good = absl::SimpleAtod(base::AbslView(text), &number) && std::isfinite(number);
  } else {
    good = ParseWhole(text, whole);
    number = static_cast<double>(whole);
  }
  if (!good) return Invalid(base::StrCat(config.name, " must be a number, not \"", text, "\""));
  if (number >= config.low && number <= config.high) return std::nullopt;
  return Invalid(
      std::isfinite(config.high)
          ? base::StrCat(config.name, " is ", text, ", expected ", config.low, " to ", config.high)
          : base::StrCat(config.name, " is ", text, ", expected ", config.low, " or more"));
}

std::optional<Refusal> CheckKept(const KeptConfig& config, std::string_view text) {
  if (text.size() > broker::kMaxKeptSettingBytes) {
    return Invalid(base::StrCat(config.name, " has ", text.size(), " bytes; ",
                                broker::kMaxKeptSettingBytes, " are allowed"));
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
      return Invalid(base::StrCat(config.name, " must be true or false, not \"", text, "\""));
    case ConfigType::kText:
    case ConfigType::kList:
      break;
  }
  const auto allowed = ItemsOf(config.allowed);
  if (allowed.empty() || std::ranges::find(allowed, text) != allowed.end()) return std::nullopt;
  return Invalid(base::StrCat(config.name, " can be ", base::JoinItems(allowed, ", "), ", not \"",
                              text, "\""));
}

int32_t MajorityOf(int32_t replicas) { return replicas / 2 + 1; }

}  // namespace

std::vector<TopicConfig> ConfigsOf(const broker::TopicInfo& topic,
                                   const broker::TopicSettings& defaults) {
  std::vector<TopicConfig> configs;
  for (const TopicSetting& setting : broker::kTopicSettings) {
    if (setting.kafka_name.empty()) continue;
    const int64_t value = topic.settings.*setting.value;
    const int64_t usual = defaults.*setting.value;
    configs.push_back({.name = std::string(setting.kafka_name),
                       .value = TextOf(setting, value),
                       .default_value = TextOf(setting, usual),
                       .type = TypeOf(setting),
                       .own = (topic.settings.own & BitOf(setting)) != 0 || value != usual});
  }
  for (const auto& [name, text] : topic.settings.kept) {
    const KeptConfig* const config = FindKept(name);
    configs.push_back({.name = name,
                       .value = text,
                       .default_value = "",
                       .type = config == nullptr ? ConfigType::kText : config->type,
                       .own = true});
  }
  if (!topic.settings.kept.contains(std::string(kMinInsyncReplicas))) {
    const std::string majority = base::StrCat(MajorityOf(topic.replication_factor));
    configs.push_back({.name = std::string(kMinInsyncReplicas),
                       .value = majority,
                       .default_value = majority,
                       .type = ConfigType::kInt32,
                       .own = false});
  }
  std::ranges::sort(configs, {}, &TopicConfig::name);
  return configs;
}

std::optional<Refusal> TopicConfigChange::Set(std::string_view name, std::string_view value) {
  value = base::Trim(value);
  if (const TopicSetting* const setting = FindSetting(name)) {
    int64_t number = 0;
    if (setting->unit == SettingUnit::kPolicy) {
      const auto policy = ParseCleanupPolicy(value);
      if (!policy) {
        return Invalid(
            base::StrCat(name, " must be delete, compact, or compact,delete, not \"", value, "\""));
      }
      number = *policy;
    } else if (!ParseWhole(value, number)) {
      return Invalid(base::StrCat(name, " must be a whole number, not \"", value, "\""));
    }
    if (setting->keeps_all && number == setting->kafka_all) number = -1;
    change_.*setting->change = number;
    change_.reset &= ~BitOf(*setting);
    // Clients count a record by the batch that it comes in.
    if (setting->change == &broker::TopicSettingsChange::max_batch_bytes) {
      change_.max_record_bytes = number;
    }
    return std::nullopt;
  }
  const KeptConfig* const kept = FindKept(name);
  if (kept == nullptr) return Invalid(base::StrCat("unknown setting ", name));
  if (auto refusal = CheckKept(*kept, value)) return refusal;
  if (name == kMinInsyncReplicas) {
    const int32_t replicas = context_.replicas > 0 ? context_.replicas : kUsualReplicas;
    int64_t wanted = 0;
    ParseWhole(value, wanted);
    if (wanted > MajorityOf(replicas)) {
      return Invalid(base::StrCat(name, " is ", value, ", but with ", replicas,
                                  " replicas a record is acknowledged once a majority of ",
                                  MajorityOf(replicas), " has it"));
    }
  }
  if (name == kRemoteStorage && IsTrue(value) && !context_.has_archive) {
    return Invalid(base::StrCat(name, " requires nodes with tiered storage (--archive-url)"));
  }
  change_.kept[std::string(name)] = std::string(value);
  return std::nullopt;
}

void TopicConfigChange::Reset(std::string_view name) {
  if (const TopicSetting* const setting = FindSetting(name)) {
    (change_.*setting->change).reset();
    change_.reset |= BitOf(*setting);
    if (setting->change == &broker::TopicSettingsChange::max_batch_bytes) {
      change_.reset |= BitOf(*broker::FindTopicSetting("max_record_bytes"));
    }
  } else if (now_.kept.contains(std::string(name))) {
    change_.kept[std::string(name)] = std::nullopt;
  }
}

std::optional<Refusal> TopicConfigChange::Append(std::string_view name, std::string_view values) {
  return EditList(name, values, true);
}

std::optional<Refusal> TopicConfigChange::Subtract(std::string_view name, std::string_view values) {
  return EditList(name, values, false);
}

std::optional<Refusal> TopicConfigChange::EditList(std::string_view name, std::string_view values,
                                                   bool add) {
  const TopicSetting* const setting = FindSetting(name);
  const KeptConfig* const kept = FindKept(name);
  std::string before;
  if (setting != nullptr && TypeOf(*setting) == ConfigType::kList) {
    before = TextOf(*setting, now_.*setting->value);
  } else if (kept != nullptr && kept->type == ConfigType::kList) {
    const auto found = now_.kept.find(std::string(name));
    if (found != now_.kept.end()) before = found->second;
  } else {
    return Invalid(base::StrCat(name, " is not a list, so it does not support append or subtract"));
  }
  std::vector<std::string_view> items = ItemsOf(before);
  for (const std::string_view item : ItemsOf(values)) {
    std::erase(items, item);
    if (add) items.push_back(item);
  }
  return Set(name, base::JoinItems(items, ","));
}

void TopicConfigChange::ResetOthers() {
  for (const TopicSetting& setting : broker::kTopicSettings) {
    if (!(change_.*setting.change).has_value()) change_.reset |= BitOf(setting);
  }
  for (const auto& [name, text] : now_.kept) change_.kept.try_emplace(name, std::nullopt);
}

std::optional<Refusal> TopicConfigChange::Check(const broker::TopicSettings& result) const {
  if (const absl::Status valid = broker::ValidateTopicSettings(result); !valid.ok()) {
    return Invalid(std::string(base::StdView(valid.message())));
  }
  const auto remote = result.kept.find(std::string(kRemoteStorage));
  if (broker::IsCompacted(result) && remote != result.kept.end() && IsTrue(remote->second)) {
    return Invalid("a compacted topic must stay on local disk: omit remote.storage.enable");
  }
  return std::nullopt;
}

}  // namespace cairn::kafka_rpc

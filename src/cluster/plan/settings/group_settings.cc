#include "cluster/plan/settings/group_settings.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/escaped_name.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/topic.h"
#include "cluster/plan/settings/share_settings.h"

namespace cairn::cluster {
namespace {

constexpr std::string_view kByDuration = "by_duration:";
// Longer than any sensible duration. Every snapshot of the metadata has the text.
constexpr size_t kMaxOffsetResetBytes = 64;
constexpr double kMaxResetDurationMs = 1e15;

constexpr GroupSetting KeptGroupNumber(std::string_view name, int32_t usual) {
  return ShareNumber(name, usual, 0, INT32_MAX, "Has no effect in cairn.");
}
constexpr GroupSetting KeptGroupBool(std::string_view name) {
  return ShareText(name, GroupSetting::Type::kBool, "true", "Has no effect in cairn.");
}

constexpr std::array kGroupSettingRows = {
    kConsumerHeartbeatInterval,
    kConsumerSessionTimeout,
    kShareOffsetReset,
    kShareIsolation,
    kShareLockDuration,
    kShareDeliveryLimit,
    kShareMaxUnfinished,
    kShareRenewals,
    kShareHeartbeatInterval,
    kShareSessionTimeout,
    kRetryDelay,
    kMaxRetryDelay,
    kDeadLetterTopic,
    kDeadLetterCopies,
    kQueueTopics,
    kQueuePaused,
    kQueueDiscards,
    KeptGroupNumber("consumer.assignment.interval.ms", 1'000),
    KeptGroupBool("consumer.assignor.offload.enable"),
    KeptGroupNumber("share.assignment.interval.ms", 1'000),
    KeptGroupBool("share.assignor.offload.enable"),
    KeptGroupNumber("streams.assignment.interval.ms", 1'000),
    KeptGroupBool("streams.assignor.offload.enable"),
    KeptGroupNumber("streams.heartbeat.interval.ms", 5'000),
    KeptGroupNumber("streams.initial.rebalance.delay.ms", 3'000),
    KeptGroupNumber("streams.num.standby.replicas", 0),
    KeptGroupNumber("streams.session.timeout.ms", 45'000)};

absl::StatusOr<std::string> NormalTopicList(const std::string& text) {
  const std::set<std::string> names =
      absl::StrSplit(text, absl::ByAnyChar(", \t\r\n"), absl::SkipEmpty());
  std::string list = absl::StrJoin(names, ",");
  const auto is_valid = [](const std::string& name) {
    return broker::ValidateTopicName(name).ok() && !name.starts_with("__");
  };
  if (list.size() <= kMaxGroupValueBytes && std::ranges::all_of(names, is_valid)) return list;
  return absl::InvalidArgumentError(base::StrCat(
      "up to ", kMaxGroupValueBytes, " bytes of topic names that do not begin with __"));
}

// Returns the text to store. Errors: INVALID_ARGUMENT, whose message is the expected form.
absl::StatusOr<std::string> NormalGroupValue(const GroupSetting& setting, const std::string& text) {
  std::string lower = absl::AsciiStrToLower(text);
  switch (setting.type) {
    case GroupSetting::Type::kNumber:
      break;
    case GroupSetting::Type::kBool:
      if (lower == "true" || lower == "false") return lower;
      return absl::InvalidArgumentError("true or false");
    case GroupSetting::Type::kIsolation:
      if (lower == "read_committed" || lower == "read_uncommitted") return lower;
      return absl::InvalidArgumentError("read_committed or read_uncommitted");
    case GroupSetting::Type::kOffsetReset:
      if (lower == "earliest" || lower == "latest") return lower;
      if (ResetDurationMs(text)) return base::StrCat(kByDuration, text.substr(kByDuration.size()));
      return absl::InvalidArgumentError("earliest, latest or a duration such as by_duration:PT1H");
    case GroupSetting::Type::kTopics:
      return NormalTopicList(text);
    case GroupSetting::Type::kOpaque:
      if (text.size() <= kMaxGroupValueBytes) return text;
      return absl::InvalidArgumentError("shorter");
    case GroupSetting::Type::kTopic:
      if (text.empty()) return text;
      if (broker::ValidateTopicName(text).ok() && !text.starts_with("__")) return text;
      return absl::InvalidArgumentError("a topic name that does not begin with __");
  }

  int32_t value = 0;
  if (absl::SimpleAtoi(text, &value) && value >= setting.low && value <= setting.high) {
    return base::StrCat(value);
  }
  return absl::InvalidArgumentError(
      base::StrCat("a whole number from ", setting.low, " to ", setting.high));
}

const GroupSetting* FindGroupSetting(std::string_view name) {
  if (name == kDeadLetterAuthor.name) return &kDeadLetterAuthor;
  const auto* const found = std::ranges::find(kGroupSettingRows, name, &GroupSetting::name);
  return found == kGroupSettingRows.end() ? nullptr : found;
}

absl::Status SetGroupValue(const std::string& name, const std::string& text,
                           GroupSettings& settings) {
  const GroupSetting* const setting = FindGroupSetting(name);
  if (setting == nullptr) {
    return absl::InvalidArgumentError(base::StrCat("unknown group setting ", name));
  }
  const auto value = NormalGroupValue(*setting, std::string(base::Trim(text)));
  if (!value.ok()) {
    return absl::InvalidArgumentError(
        base::StrCat(name, " must be ", value.status().message(), ", not \"", text, "\""));
  }
  settings[name] = *value;
  return absl::OkStatus();
}

}  // namespace

constinit const std::span<const GroupSetting> kGroupSettings = kGroupSettingRows;

std::optional<int64_t> ResetDurationMs(std::string_view text) {
  std::string lower = absl::AsciiStrToLower(std::string(text));
  const bool has_prefix = lower.starts_with(base::StrCat(kByDuration, "p"));
  const bool lacks_value = lower.ends_with('p') || lower.ends_with('t');
  if (lower.size() > kMaxOffsetResetBytes || !has_prefix || lacks_value) return std::nullopt;

  std::string_view rest = std::string_view(lower).substr(kByDuration.size() + 1);
  double total_ms = 0;
  const auto take = [&](char unit, double unit_ms) {
    const size_t end = rest.find_first_not_of("0123456789.");
    double count = 0;
    if (end < rest.size() && rest[end] == unit &&
        absl::SimpleAtod(base::AbslView(rest.substr(0, end)), &count)) {
      total_ms += count * unit_ms;
      rest.remove_prefix(end + 1);
    }
  };

  take('d', 86'400'000);
  if (rest.starts_with('t')) {
    rest.remove_prefix(1);
    take('h', 3'600'000);
    take('m', 60'000);
    take('s', 1'000);
  }
  if (!rest.empty()) return std::nullopt;
  return static_cast<int64_t>(std::min(total_ms, kMaxResetDurationMs));
}

bool IsSet(const GroupSettings& settings, const GroupSetting& setting) {
  return settings.contains(std::string(setting.name));
}

std::string TextOf(const GroupSettings& settings, const GroupSetting& setting) {
  if (IsSet(settings, setting)) return settings.at(std::string(setting.name));
  if (setting.type == GroupSetting::Type::kNumber) return base::StrCat(setting.default_value);
  return std::string(setting.default_text);
}

int32_t ValueOf(const GroupSettings& settings, const GroupSetting& setting) {
  const auto text = settings.find(std::string(setting.name));
  int32_t value = 0;
  const bool is_set = text != settings.end() && absl::SimpleAtoi(text->second, &value);
  return is_set ? value : setting.default_value;
}

GroupSettings SettingsOfGroup(const GroupSettingsTable& table, std::string_view group) {
  if (table.empty()) return {};
  const auto found = table.find(base::EscapeName(group));
  return found == table.end() ? GroupSettings() : found->second;
}

std::vector<std::string> DeclaredTopics(const GroupSettings& settings) {
  return absl::StrSplit(TextOf(settings, kQueueTopics), ',', absl::SkipEmpty());
}

GroupSettings WithQueueDefaults(GroupSettings settings) {
  if (TextOf(settings, kQueueTopics).empty()) return settings;
  settings.emplace(kShareOffsetReset.name, "earliest");
  settings.emplace(kShareIsolation.name, "read_committed");
  settings.emplace(kRetryDelay.name, base::StrCat(kNativeRetryDelayMs));
  return settings;
}

GroupSettings VisibleSettings(GroupSettings settings) {
  settings.erase(std::string(kDeadLetterAuthor.name));
  return settings;
}

bool IsCopyOfAuthors(std::string_view stored, std::string_view original) {
  return stored == original || stored.starts_with(base::StrCat(original, ","));
}

Discards DiscardsOf(const GroupSettings& settings) {
  if (!TextOf(settings, kDeadLetterTopic).empty()) return Discards::kNone;
  if (TextOf(settings, kQueueDiscards) == "true") return Discards::kAll;
  return KeepsJobsByDefault(settings) ? Discards::kNone : Discards::kOfKafkaWorkers;
}

absl::Status CheckQueueReads(const GroupSettings& settings, std::string_view topic) {
  if (settings.empty()) return absl::OkStatus();
  if (topic == TextOf(settings, kDeadLetterTopic)) {
    return absl::FailedPreconditionError(base::StrCat(
        topic, " is the dead-letter topic of this queue; `cairn queue redrive` retries its jobs"));
  }
  const std::vector<std::string> declared = DeclaredTopics(settings);
  if (declared.empty() || std::ranges::contains(declared, topic)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      base::StrCat("this queue is not declared on the topic ", topic,
                   "; `cairn queue set --topics` changes its topics"));
}

// Every release can reset a setting that it does not know.
Feature ConfigureGroup::Needs() const {
  GroupSettings values;
  for (const auto& [name, text] : settings) {
    if (text) values[name] = *text;
  }
  return FeatureOf(values);
}

Feature FeatureOf(const GroupSettings& settings) {
  Feature needed = feature::kGroupSettings;
  for (const auto& [name, text] : settings) {
    if (const GroupSetting* const setting = FindGroupSetting(name)) {
      needed = Newer(needed, setting->feature);
    }
  }
  return needed;
}

absl::Status Change(GroupSettingsTable& table, const ConfigureGroup& command) {
  if (command.group.empty() || command.group.size() > kMaxConfiguredGroupBytes) {
    return absl::InvalidArgumentError(base::StrCat(
        "the id of a group with settings must have 1 to ", kMaxConfiguredGroupBytes, " bytes"));
  }

  const bool exists = table.contains(command.group);
  GroupSettings settings = exists ? table.at(command.group) : GroupSettings();
  for (const auto& [name, text] : command.settings) {
    settings.erase(name);
    if (text) CAIRN_RETURN_IF_ERROR(SetGroupValue(name, *text, settings));
  }

  for (const auto& [heartbeat, session] :
       {std::pair(kConsumerHeartbeatInterval, kConsumerSessionTimeout),
        std::pair(kShareHeartbeatInterval, kShareSessionTimeout)}) {
    if (ValueOf(settings, heartbeat) < ValueOf(settings, session)) continue;
    return absl::InvalidArgumentError(
        base::StrCat(heartbeat.name, " must be less than ", session.name));
  }
  if (std::ranges::contains(DeclaredTopics(settings), TextOf(settings, kDeadLetterTopic))) {
    return absl::InvalidArgumentError("a queue cannot read its own dead-letter topic");
  }

  if (VisibleSettings(settings).empty()) settings.clear();
  if (settings.empty()) {
    table.erase(command.group);
  } else if (exists || table.size() < kMaxConfiguredGroups) {
    table.Set(command.group, std::move(settings));
  } else {
    return absl::FailedPreconditionError(
        base::StrCat(kMaxConfiguredGroups, " groups have settings, which is the limit"));
  }
  return absl::OkStatus();
}

}  // namespace cairn::cluster

#include "broker/topic.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "broker/topic_setting_table.h"
#include "log/entry.h"

namespace cairn::broker {
namespace {

static_assert(kMaxTopicBatchBytes == log::kMaxBodyBytes / 2);

absl::Status CheckRange(const TopicSetting& setting, int64_t value) {
  if ((value >= setting.low && value <= setting.high) || (setting.keeps_all && value == -1)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(base::StrCat(setting.name, " is ", value, ", expected ",
                                                 setting.low, " to ", setting.high,
                                                 setting.keeps_all ? ", or -1 for no limit" : ""));
}

absl::Status CheckKept(const KeptSettings& kept) {
  if (kept.size() > kMaxKeptSettings) {
    return absl::InvalidArgumentError(base::StrCat(
        kept.size(), " settings that have no effect; at most ", kMaxKeptSettings, " are allowed"));
  }
  for (const auto& [name, text] : kept) {
    if (name.empty() || name.size() > kMaxKeptSettingBytes || text.size() > kMaxKeptSettingBytes) {
      return absl::InvalidArgumentError(base::StrCat("the setting ", name.substr(0, 64), " has ",
                                                     text.size(), " bytes; ", kMaxKeptSettingBytes,
                                                     " are allowed"));
    }
  }
  return absl::OkStatus();
}

// The first promotion and the first producer id win, so that concurrent commands agree.
SharedMirror MirrorAfter(const SharedMirror& present, const SharedMirror& wanted) {
  if (!present) return wanted;
  if (!present->is_promoted()) {
    TopicMirror mirror = *wanted;
    // The scope was granted for one source.
    if (mirror.scope == 0 && mirror.source_cluster_id == present->source_cluster_id)
      mirror.scope = present->scope;
    return SharedMirror(std::move(mirror));
  }
  // Only an adoption undoes a promotion, and it begins a new epoch.
  if (!wanted->is_promoted()) {
    return wanted->epoch != 0 && wanted->epoch <= present->epoch ? present : wanted;
  }
  if (present->back_producer_id >= 0) return present;
  TopicMirror mirror = *present;
  mirror.back_producer_id = wanted->back_producer_id;
  return SharedMirror(std::move(mirror));
}

}  // namespace

absl::Status ValidateTopicName(std::string_view name) {
  const auto legal = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '_' || c == '-';
  };
  if (!name.empty() && name.size() <= kMaxTopicNameBytes && name != "." && name != ".." &&
      std::all_of(name.begin(), name.end(), legal)) {
    return absl::OkStatus();
  }
  // A hostile name may be long: show enough of it to recognise.
  constexpr size_t kShownBytes = 64;
  const std::string shown = absl::CHexEscape(std::string(name.substr(0, kShownBytes)));
  return base::MakeError(
      absl::StatusCode::kInvalidArgument,
      base::StrCat("\"", shown, name.size() > kShownBytes ? "…" : "", "\" (", name.size(),
                   " bytes) is not a topic name: use 1 to ", kMaxTopicNameBytes,
                   " letters, digits, '.', '_' or '-'; \".\" and \"..\" are not allowed"),
      base::reason::kInvalidTopicName);
}

absl::Status ValidateTopicSettings(const TopicSettings& settings) {
  for (const TopicSetting& setting : kTopicSettings) {
    CAIRN_RETURN_IF_ERROR(CheckRange(setting, settings.*setting.value));
  }
  if (IsCompacted(settings) && HasLocalRetention(settings)) {
    return absl::InvalidArgumentError(
        "cleanup_policy compact requires all records to stay on local disk: leave "
        "local_retention_bytes and local_retention_ms at -1");
  }
  return CheckKept(settings.kept);
}

log::RetentionPolicy RetentionOf(const TopicSettings& settings) {
  if ((settings.cleanup_policy & kCleanupDelete) == 0) return {};
  // A mirror topic follows the log start of its source, whose segments end elsewhere.
  if (settings.mirror.is_read_only()) return {};
  return {.bytes = settings.retention_bytes, .ms = settings.retention_ms};
}

absl::Status CheckMayDeleteRecords(const TopicInfo& topic) {
  if (IsInternalName(topic.name)) {
    return base::MakeError(
        absl::StatusCode::kInvalidArgument,
        base::StrCat("\"", topic.name, "\" stores the consumer groups; delete the groups instead"),
        base::reason::kInvalidTopicName);
  }
  if (topic.settings.cleanup_policy != kCleanupCompact) return absl::OkStatus();
  return absl::FailedPreconditionError(
      base::StrCat("topic \"", topic.name,
                   "\" keeps the last record of each key, because its cleanup_policy is compact; "
                   "change it to compact,delete first"));
}

TopicSettings NewTopicSettings(TopicSettings defaults, const TopicSettingsChange& change) {
  TopicSettings settings = Apply(std::move(defaults), change);
  if (IsCompacted(settings)) {
    settings.local_retention_bytes = change.local_retention_bytes.value_or(-1);
    settings.local_retention_ms = change.local_retention_ms.value_or(-1);
  }
  return settings;
}

TopicSettingsChange FillResets(TopicSettingsChange change, const TopicSettings& defaults) {
  for (const TopicSetting& setting : kTopicSettings) {
    if ((change.reset & BitOf(setting)) != 0) change.*setting.change = defaults.*setting.value;
  }
  return change;
}

TopicSettings Apply(TopicSettings settings, const TopicSettingsChange& change) {
  for (const TopicSetting& setting : kTopicSettings) {
    settings.*setting.value = (change.*setting.change).value_or(settings.*setting.value);
  }
  settings.own = (settings.own | change.own) & ~change.reset;
  for (const auto& [name, text] : change.kept) {
    if (text) {
      settings.kept[name] = *text;
    } else {
      settings.kept.erase(name);
    }
  }
  if (change.mirror) settings.mirror = MirrorAfter(settings.mirror, change.mirror);
  return settings;
}

}  // namespace cairn::broker

#include "cluster/plan/group_settings.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/escaped_name.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::cluster {
namespace {

const GroupSetting* FindGroupSetting(std::string_view name) {
  const auto* const found = std::ranges::find(kGroupSettings, name, &GroupSetting::name);
  return found == kGroupSettings.end() ? nullptr : found;
}

absl::Status SetGroupValue(const std::string& name, const std::string& text,
                           GroupSettings& settings) {
  const GroupSetting* const setting = FindGroupSetting(name);
  if (setting == nullptr) {
    return absl::InvalidArgumentError(base::StrCat("unknown group setting ", name));
  }
  int32_t value = 0;
  if (!absl::SimpleAtoi(text, &value) || value < setting->low || value > setting->high) {
    return absl::InvalidArgumentError(base::StrCat(name, " must be a whole number from ",
                                                   setting->low, " to ", setting->high, ", not \"",
                                                   text, "\""));
  }
  settings[name] = base::StrCat(value);
  return absl::OkStatus();
}

}  // namespace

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

Feature ConfigureGroup::Needs() const {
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
  if (ValueOf(settings, kConsumerHeartbeatInterval) >= ValueOf(settings, kConsumerSessionTimeout)) {
    return absl::InvalidArgumentError(base::StrCat(
        kConsumerHeartbeatInterval.name, " must be less than ", kConsumerSessionTimeout.name));
  }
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

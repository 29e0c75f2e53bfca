#include "broker/internal_topic.h"

#include <string_view>

#include "base/error_info.h"
#include "base/strings.h"
#include "broker/topic_setting_table.h"

namespace cairn::broker {
namespace {

absl::Status InternalTopicError(std::string_view consequence) {
  return base::MakeError(
      absl::StatusCode::kInvalidArgument,
      base::StrCat("topic \"", kGroupsTopic,
                   "\" is internal and stores the consumer groups: ", consequence),
      base::reason::kInvalidTopicName);
}

}  // namespace

absl::Status CheckMayAlter(const TopicInfo& topic, const TopicSettingsChange& change) {
  if (!HoldsGroups(topic)) return absl::OkStatus();
  const TopicSettings altered = Apply(topic.settings, change);
  for (const TopicSetting& setting : kTopicSettings) {
    if (altered.*setting.value == topic.settings.*setting.value) continue;
    return InternalTopicError(
        base::StrCat(setting.name, " cannot be changed, only the replication factor can"));
  }
  return absl::OkStatus();
}

absl::Status CheckMayDelete(const TopicInfo& topic) {
  if (!HoldsGroups(topic)) return absl::OkStatus();
  return InternalTopicError("it cannot be deleted; delete a group with: cairn group delete NAME");
}

}  // namespace cairn::broker

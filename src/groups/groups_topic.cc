#include "groups/groups_topic.h"

#include "base/error_info.h"
#include "base/strings.h"

namespace cairn::groups {

absl::Status CheckMayCreate(std::string_view topic) {
  if (topic != broker::kGroupsTopic) return absl::OkStatus();
  return base::MakeError(absl::StatusCode::kInvalidArgument,
                         base::StrCat("the topic ", topic,
                                      " stores consumer groups; only the servers can write to it"),
                         base::reason::kInvalidTopicName);
}

absl::Status CheckMayWrite(const broker::Broker& broker, std::string_view topic) {
  if (topic != broker::kGroupsTopic) return absl::OkStatus();
  const auto known = broker.DescribeTopic(topic);
  const bool holds_groups = known.ok() && known->partition_count == kGroupsPartitions;
  return holds_groups ? CheckMayCreate(topic) : absl::OkStatus();
}

}  // namespace cairn::groups

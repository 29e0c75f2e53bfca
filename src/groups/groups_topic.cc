#include "groups/groups_topic.h"

#include "base/error_info.h"
#include "base/strings.h"

namespace cairn::groups {

absl::Status CheckIsNotGroupsTopic(std::string_view topic) {
  if (!broker::IsInternalName(topic)) return absl::OkStatus();
  return base::MakeError(
      absl::StatusCode::kInvalidArgument,
      base::StrCat("the topic ", topic, " stores ", broker::InternalContent(topic),
                   "; only the servers can write to it"),
      base::reason::kInvalidTopicName);
}

absl::Status CheckMayWrite(const broker::Broker& broker, std::string_view topic) {
  if (!broker::IsInternalName(topic)) return absl::OkStatus();
  const auto known = broker.DescribeTopic(topic);
  return known.ok() && IsInternal(*known) ? CheckIsNotGroupsTopic(topic) : absl::OkStatus();
}

absl::Status CheckMayCreate(std::string_view topic) {
  if (topic != "__consumer_offsets" && topic != "__transaction_state" &&
      topic != "__share_group_state") {
    return CheckIsNotGroupsTopic(topic);
  }
  return base::MakeError(
      absl::StatusCode::kInvalidArgument,
      base::StrCat(topic,
                   " is an internal topic of Apache Kafka, which cairn does not write; read "
                   "committed offsets with OffsetFetch"),
      base::reason::kInvalidTopicName);
}

}  // namespace cairn::groups

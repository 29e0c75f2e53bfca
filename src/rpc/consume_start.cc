#include "rpc/consume_start.h"

#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::rpc {

absl::StatusOr<std::shared_ptr<broker::Partition>> FindPartition(const broker::Broker& broker,
                                                                 const ConsumeInput& input) {
  auto found = broker.FindPartition(input.topic, input.partition, input.isolation);
  if (!found.ok() || !input.topic_id) return found;
  // Describe the topic after finding the partition, so that a deletion in between is noticed.
  CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo topic, broker.DescribeTopic(input.topic));
  if (topic.id == *input.topic_id) return found;
  return base::MakeError(
      absl::StatusCode::kNotFound,
      base::StrCat(
          "topic '", input.topic,
          "' was deleted and created again: offsets from the old topic are no longer valid"),
      base::reason::kTopicRecreated, {{"topic_id", topic.id.ToString()}});
}

broker::LogPlace PlaceOf(const ConsumeInput& input) {
  switch (input.start) {
    case StartAt::kEarliest:
      return broker::LogPlace::Start();
    case StartAt::kLatest:
      return broker::LogPlace::End();
    case StartAt::kTimestamp:
      return broker::LogPlace::Time(input.timestamp_ms);
    case StartAt::kOffset:
      break;
  }
  return broker::LogPlace::At(input.offset);
}

broker::EndIs EndNeededBy(const ConsumeInput& input) {
  if (input.linearizable) return broker::EndIs::kProven;
  // Whether an offset is allowed may depend on where the log ends, too.
  const bool needs_end = input.start == StartAt::kLatest || input.start == StartAt::kTimestamp ||
                         input.refuse_beyond_end || input.stop_at_end;
  return needs_end ? broker::EndIs::kKnown : broker::EndIs::kAny;
}

absl::Status OutOfRange(Offset offset, const broker::Partition& partition) {
  return broker::OutOfLog(offset, partition.log_start(), partition.high_watermark());
}

}  // namespace cairn::rpc

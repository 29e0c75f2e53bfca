// cairn consume --group: prints records as a member of a consumer group.
#include <unistd.h>

#include <iostream>
#include <map>
#include <utility>

#include "absl/time/clock.h"
#include "apps/interrupt.h"
#include "apps/records/consume_flags.h"
#include "apps/records/output_writer.h"
#include "apps/records/start_position.h"
#include "apps/records/topic_output.h"
#include "apps/records/wanted_records.h"
#include "base/status_macros.h"
#include "cairn/group_consumer.h"

namespace cairn::apps {
namespace {

// How long a member may sleep before it looks for interrupts again.
constexpr int64_t kMemberLookMs = 200;

absl::Status CheckGroupFlags(const ConsumeFlags& flags, const StartPosition& start) {
  if (flags.partition >= 0) {
    return absl::InvalidArgumentError(
        "--partition cannot be combined with --group: the group assigns the partitions");
  }
  if (flags.linearizable)
    return absl::InvalidArgumentError("--linearizable cannot be combined with --group");
  if (start.last > 0 || start.at.kind == StartAt::Kind::kOffset) {
    return absl::InvalidArgumentError(
        "with --group, --from accepts earliest, latest, an age or a time; use `cairn group reset` "
        "to move a group to an offset");
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ConsumeInGroup(const ConsumeFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const StartPosition start,
                         ParseStartAt("--from", flags.from, absl::Now(), absl::LocalTimeZone()));
  CAIRN_RETURN_IF_ERROR(CheckGroupFlags(flags, start));
  if (!start.note.empty()) std::cerr << "--from " << start.note << '\n';
  CAIRN_ASSIGN_OR_RETURN(const WantedRecords wanted,
                         WantedRecords::Make(flags.find, flags.field, flags.key));
  CAIRN_ASSIGN_OR_RETURN(const auto client, Connect(flags.client));
  CAIRN_ASSIGN_OR_RETURN(
      const auto consumer,
      GroupConsumer::Create(client, {.group = flags.group,
                                     .topics = flags.topics,
                                     .start = start.at,
                                     .stop_at_end = !flags.follow,
                                     .client_id = "cairn consume",
                                     .reconnect_timeout_ms = ReconnectMs(flags.follow),
                                     .isolation = flags.chosen_isolation()}));
  std::map<std::string, TopicOutput, std::less<>> topics;
  const decoding::SchemaSources schemas = SchemasOf(flags, client);
  for (const std::string& topic : flags.topics) {
    topics.try_emplace(topic, flags, wanted, schemas, client, topic);
  }
  SharedOutput output(STDOUT_FILENO);
  OutputBuffer out(output);
  GroupRecord record;
  for (uint64_t printed = 0; printed < flags.count && !Interrupted();) {
    const GroupConsumer::Result result = consumer->Next(record, kMemberLookMs);
    if (result == GroupConsumer::Result::kEnd) break;
    if (result == GroupConsumer::Result::kError) {
      CAIRN_RETURN_IF_ERROR(out.Flush());
      return consumer->status();
    }
    if (result == GroupConsumer::Result::kRecord) {
      const absl::StatusOr<bool> is_printed =
          topics.find(record.topic)
              ->second.Append(record, record.partition, record.partition, out.text());
      // This record is not done, so only the earlier ones are committed.
      if (!is_printed.ok()) {
        CAIRN_RETURN_IF_ERROR(out.Flush());
        CAIRN_RETURN_IF_ERROR(consumer->Close());
        return is_printed.status();
      }
      if (*is_printed) ++printed;
    }
    // Write the records out before they can be committed.
    if (out.full() || !consumer->ready()) CAIRN_RETURN_IF_ERROR(out.Flush());
  }
  CAIRN_RETURN_IF_ERROR(out.Flush());
  consumer->Done();
  return consumer->Close();
}

}  // namespace cairn::apps

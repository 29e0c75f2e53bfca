#include "rpc/groups/reset_offsets.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/escaped_name.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "groups/group_errors.h"
#include "rpc/admin/last_records.h"
#include "rpc/admin/partition_places.h"
#include "rpc/groups/group_codec.h"

namespace cairn::rpc {
namespace {

using groups::ErrorCode;
using groups::FoundOffset;
using v1::ResetOffsetsRequest;

// A member's commit is refused when its generation is over; this one when there are members at all.
absl::Status InUse(ErrorCode error, const std::string& group) {
  if (error == ErrorCode::kInconsistentProtocol) return groups::OtherGroupType(group);
  const bool has_members = error == ErrorCode::kUnknownMember ||
                           error == ErrorCode::kIllegalGeneration ||
                           error == ErrorCode::kRebalanceInProgress;
  return groups::StatusOf(has_members ? ErrorCode::kNonEmptyGroup : error, group);
}

int64_t TargetOf(const ResetOffsetsRequest& request, const FoundOffset& found) {
  switch (request.to_case()) {
    case ResetOffsetsRequest::kEarliest:
      return found.log_start;
    case ResetOffsetsRequest::kOffset:
      // As for `latest`, so that the records of an open transaction are not skipped.
      if (std::cmp_greater(request.offset(), found.end)) return found.offset;
      return std::max(static_cast<int64_t>(request.offset()), found.log_start);
    default:
      return found.offset;  // by time or count; the end for `latest`
  }
}

void SendCommit(groups::GroupClient& groups, groups::CommitCall call, GroupsDone done) {
  const std::string group = call.group;
  groups::Ask<groups::CommitCall>(
      groups, std::move(call), groups::kCallNs,
      [group, done = std::move(done)](const absl::StatusOr<groups::Outcome>& answer) mutable {
        done(answer.ok() ? InUse(answer->error, group) : answer.status());
      });
}

}  // namespace

void StoreOffsets(groups::GroupClient& groups, const base::PoolUser& user, const std::string& group,
                  std::vector<groups::CommittedOffset> offsets, GroupsDone done) {
  SendCommit(groups, {.group = group, .who = {.user = user}, .offsets = std::move(offsets)},
             std::move(done));
}

void StartResetOffsets(const ServiceContext& context, const CallReport& report,
                       const ResetOffsetsRequest& request, v1::ResetOffsetsResponse& response,
                       GroupsDone done) {
  if (request.to_case() == ResetOffsetsRequest::TO_NOT_SET) {
    return done(absl::InvalidArgumentError(
        "specify the new position: `earliest`, `latest`, `offset`, `timestamp_ms` or `last`"));
  }
  if ((request.has_earliest() && !request.earliest()) ||
      (request.has_latest() && !request.latest())) {
    return done(absl::InvalidArgumentError("`earliest` and `latest` must be true or omitted"));
  }
  if (request.to_case() == ResetOffsetsRequest::kTimestampMs && request.timestamp_ms() < 0) {
    return done(absl::InvalidArgumentError(
        base::StrCat("`timestamp_ms` is ", request.timestamp_ms(), "; expected 0 or more")));
  }
  const auto places = PlacesOf(context, request.topic(), request.partitions());
  if (!places.ok()) return done(places.status());
  auto commit =
      [&context, &request, &response, user = report.pool_user(), places = *places,
       done = std::move(done)](const absl::StatusOr<std::vector<FoundOffset>>& found) mutable {
        if (!found.ok()) return done(found.status());
        for (size_t i = 0; i < places.size(); ++i) {
          v1::GroupOffset& row = *response.add_offsets();
          row.set_topic(places[i].topic);
          row.set_partition(places[i].partition);
          row.set_offset(static_cast<uint64_t>(TargetOf(request, (*found)[i])));
        }
        const auto view = context.node.metadata();
        const cluster::Topic* topic = view->metadata.FindTopic(request.topic());
        if (topic == nullptr) return done(context.broker.DescribeTopic(request.topic()).status());
        const auto is_of_other_topic = [topic](const FoundOffset& one) {
          return one.topic_id && *one.topic_id != topic->id;
        };
        if (std::ranges::any_of(*found, is_of_other_topic)) {
          return done(absl::UnavailableError("the topic has just been created again; try again"));
        }
        std::vector<groups::CommittedOffset> offsets;
        for (const v1::GroupOffset& row : response.offsets()) {
          offsets.push_back({.topic = row.topic(),
                             .topic_id = topic->id,
                             .partition = row.partition(),
                             .offset = static_cast<int64_t>(row.offset())});
        }
        // Without offsets only whether the group would take some is asked.
        if (request.dry_run()) offsets.clear();
        SendCommit(context.groups,
                   {.group = base::UnescapeName(request.group()),
                    .who = {.user = user},
                    .offsets = std::move(offsets),
                    .resets = true,
                    .forces = request.force() ? kafka::Tagged<bool>(true) : std::nullopt},
                   std::move(done));
      };
  if (request.to_case() == ResetOffsetsRequest::kLast) {
    return FindLastRecords(context, report, *places, request.last(), std::move(commit));
  }
  const bool by_time = request.to_case() == ResetOffsetsRequest::kTimestampMs;
  context.groups.FindOffsets(*places, by_time ? request.timestamp_ms() : -1, std::move(commit));
}

}  // namespace cairn::rpc

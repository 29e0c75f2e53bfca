#include "rpc/admin/delete_records.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"
#include "groups/group_client.h"
#include "rpc/admin/last_records.h"
#include "rpc/admin/partition_places.h"

namespace cairn::rpc {
namespace {

using groups::FoundOffset;
using v1::DeleteRecordsRequest;

absl::Status Check(const ServiceContext& context, const DeleteRecordsRequest& request) {
  if (request.before_case() == DeleteRecordsRequest::BEFORE_NOT_SET) {
    return absl::InvalidArgumentError(
        "specify the records to delete with `offset`, `timestamp_ms` or `last`");
  }
  if (request.before_case() == DeleteRecordsRequest::kTimestampMs && request.timestamp_ms() < 0) {
    return absl::InvalidArgumentError(
        base::StrCat("`timestamp_ms` is ", request.timestamp_ms(), "; expected 0 or more"));
  }
  CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo topic,
                         context.broker.DescribeTopic(request.topic()));
  return broker::CheckMayDeleteRecords(topic);
}

// The partition's new start. Errors: OUT_OF_RANGE for an offset beyond the end, which could delete
// more records than the caller expects.
absl::StatusOr<Offset> TargetOf(const DeleteRecordsRequest& request, const FoundOffset& found) {
  const Offset start(static_cast<uint64_t>(found.log_start));
  const Offset end(static_cast<uint64_t>(found.end));
  switch (request.before_case()) {
    case DeleteRecordsRequest::kOffset: {
      const Offset offset(request.offset());
      if (offset > end) return broker::OutOfLog(offset, start, end);
      return std::max(offset, start);
    }
    default:
      return Offset(static_cast<uint64_t>(found.offset));
  }
}

}  // namespace

void StartDeleteRecords(const ServiceContext& context, const CallReport& report,
                        const DeleteRecordsRequest& request, v1::DeleteRecordsResponse& response,
                        absl::AnyInvocable<void(absl::Status)> done) {
  if (absl::Status status = Check(context, request); !status.ok()) return done(std::move(status));
  const auto places = PlacesOf(context, request.topic(), request.partitions());
  const auto view = context.node.metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(request.topic());
  if (!places.ok()) return done(places.status());
  if (topic == nullptr) return done(context.broker.DescribeTopic(request.topic()).status());
  auto delete_before = [&context, &request, &response, commit = report.commit_options(),
                        places = *places, number = topic->number, done = std::move(done)](
                           const absl::StatusOr<std::vector<FoundOffset>>& found) mutable {
    if (!found.ok()) return done(found.status());
    std::vector<cluster::DeleteRecords::Place> deletions;
    for (size_t i = 0; i < places.size(); ++i) {
      const auto before = TargetOf(request, (*found)[i]);
      if (!before.ok()) {
        return done(
            {before.status().code(), base::StrCat("partition ", places[i].partition, ": ",
                                                  base::StdView(before.status().message()))});
      }
      deletions.push_back({number, PartitionId(places[i].partition), *before});
      v1::PartitionStart& row = *response.add_partitions();
      row.set_partition(places[i].partition);
      row.set_log_start(before->value());
    }
    context.node.topics().DeleteRecords(std::move(deletions), commit, std::move(done));
  };
  if (request.before_case() == DeleteRecordsRequest::kLast) {
    return FindLastRecords(context, report, *places, request.last(), std::move(delete_before));
  }
  const bool by_time = request.before_case() == DeleteRecordsRequest::kTimestampMs;
  context.groups.FindOffsets(*places, by_time ? request.timestamp_ms() : -1,
                             std::move(delete_before));
}

}  // namespace cairn::rpc

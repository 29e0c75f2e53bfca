// DeleteRecords: leaders delete the records of partitions before an offset.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cluster/plan/group_id.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/records/log_starts.h"
#include "kafka_rpc/records/target.h"
#include "operations/context.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::DeleteRecordsRequest;
using kafka::DeleteRecordsResponse;
using kafka::ErrorCode;

constexpr int64_t kAllCommitted = -1;

// One running request. Belongs to the call's loop.
class RecordDeletion : public std::enable_shared_from_this<RecordDeletion> {
 public:
  RecordDeletion(const Services& services, CallPtr call, DeleteRecordsRequest request)
      : services_(services), call_(std::move(call)), request_(std::move(request)) {}

  void Start() {
    response_.topics.reserve(request_.topics.size());
    TargetFinder finder(services_, *call_);
    for (const DeleteRecordsRequest::Topic& topic : request_.topics) {
      finder.SetTopic(topic.name);
      DeleteRecordsResponse::Topic& row = response_.topics.emplace_back();
      row.name = topic.name;

      // The rows must not move: `rows_` points to them.
      row.partitions.resize(topic.partitions.size());
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        row.partitions[i].partition = topic.partitions[i].partition;
        row.partitions[i].error =
            Code(Accept(finder, topic.name, topic.partitions[i], row.partitions[i]));
      }
    }

    services_.node.topics().DeleteRecords(
        places_,
        operations::CommitWithin(request_.timeout_ms * int64_t{1'000'000},
                                 call_->client().pool_user()),
        [self = shared_from_this()](const absl::Status& status) {
          env::Executor& loop = self->call_->loop();
          loop.Post([self, status] { self->OnDeleted(status); });
        });
  }

 private:
  ErrorCode Accept(const TargetFinder& finder, std::string_view topic,
                   const DeleteRecordsRequest::Partition& asked,
                   DeleteRecordsResponse::Partition& row) {
    Target target = finder.Find(asked.partition);
    if (target.error != ErrorCode::kNone) return target.error;

    const auto info = services_.node.DescribeTopic(topic);
    if (!info.ok()) return CodeOf(info.status());

    if (const absl::Status allowed = broker::CheckMayDeleteRecords(*info); !allowed.ok()) {
      const ErrorCode code = absl::IsFailedPrecondition(allowed) ? ErrorCode::kPolicyViolation
                                                                 : ErrorCode::kInvalidTopic;
      call_->NoteRefused(topic, {code, std::string(base::StdView(allowed.message()))});
      return code;
    }

    const Offset end = target.partition->high_watermark();
    const bool is_within = asked.offset >= 0 && Offset(static_cast<uint64_t>(asked.offset)) <= end;
    if (asked.offset != kAllCommitted && !is_within) return ErrorCode::kOffsetOutOfRange;

    if (places_.size() >= cluster::kMaxDeletionsAtOnce) return ErrorCode::kRequestTimedOut;
    places_.push_back({.topic = cluster::TopicOf(target.group),
                       .partition = PartitionId(asked.partition),
                       .before = is_within ? Offset(static_cast<uint64_t>(asked.offset)) : end});
    partitions_.push_back(std::move(target.partition));
    rows_.push_back(&row);
    return ErrorCode::kNone;
  }

  void OnDeleted(const absl::Status& status) {
    if (status.ok()) {
      AwaitLogStarts(call_->loop(), partitions_,
                     [self = shared_from_this()](const LogStarts& found) { self->Answer(found); });
      return;
    }
    for (DeleteRecordsResponse::Partition* row : rows_) row->error = Code(CodeOf(status));
    call_->Answer(response_);
  }

  // The deletion proves that a log begins no earlier than requested, even if its start is unknown,
  // or comes from a new leader that has not applied the deletion yet.
  void Answer(const LogStarts& found) {
    for (size_t i = 0; i < rows_.size(); ++i) {
      const Offset start = std::max(places_[i].before, found[i].value_or(Offset()));
      rows_[i]->log_start = static_cast<int64_t>(start.value());
    }
    call_->Answer(response_);
  }

  const Services& services_;
  const CallPtr call_;
  const DeleteRecordsRequest request_;
  DeleteRecordsResponse response_;
  std::vector<cluster::DeleteRecords::Place> places_;
  // These have one element for each element of `places_`.
  std::vector<std::shared_ptr<broker::Partition>> partitions_;
  std::vector<DeleteRecordsResponse::Partition*> rows_;
};

}  // namespace

void Handle(const Services& services, const CallPtr& call, kafka::DeleteRecordsRequest request) {
  std::make_shared<RecordDeletion>(services, call, std::move(request))->Start();
}

}  // namespace cairn::kafka_rpc

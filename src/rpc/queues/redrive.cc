#include "rpc/queues/redrive.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "base/escaped_name.h"
#include "base/status_macros.h"
#include "cluster/plan/share_settings.h"
#include "groups/share/dead_letters.h"
#include "groups/share/job_reader.h"
#include "groups/share/patient_call.h"
#include "groups/share/share_calls.h"
#include "operations/append.h"
#include "rpc/groups/group_codec.h"

namespace cairn::rpc {
namespace {

using groups::JobReader;
using groups::QueueControlCall;

// Of one step.
constexpr uint64_t kMaxRedrivenJobs = 1'000;
constexpr size_t kMaxRedriveReadBytes = 512 << 10;
constexpr size_t kMaxRedrivePartitions = 32;
constexpr int64_t kMaxRedrivePauseNs = 1'000'000'000;

bool SelectsLetter(const v1::RedriveRequest& request, const groups::OpenedLetter& letter) {
  return (request.topic().empty() || request.topic() == letter.topic) &&
         (!request.has_partition() || request.partition() == letter.partition) &&
         (!request.has_offset() || request.offset() == letter.offset) &&
         absl::StrContains(letter.reason, request.reason()) &&
         letter.job.timestamp_ms >= request.since_ms();
}

class RedriveStep : public std::enable_shared_from_this<RedriveStep> {
 public:
  RedriveStep(const ServiceContext& context, UnaryCall& call, const v1::RedriveRequest& request,
              v1::RedriveResponse& response)
      : context_(context), call_(call), request_(request), response_(response) {}

  void Start(const groups::QueueReport& queue) {
    for (const groups::QueuePartition& one : queue.partitions)
      targets_.emplace(one.topic, one.partition);
    if (absl::Status opened = Open(); !opened.ok()) return call_.End(std::move(opened));
    if (const int64_t pause_ns = ChargeQuotas(); pause_ns > 0) {
      *response_.mutable_cursor() = request_.cursor();
      executor_.PostAfter(std::min(pause_ns, kMaxRedrivePauseNs),
                          [call = &call_] { call->End(absl::OkStatus()); });
      return;
    }
    context_.groups.FindOffsets({{letters_.topic, letters_.partition}}, -1,
                                Then(&RedriveStep::TakeRange));
  }

 private:
  using Place = std::pair<std::string, int32_t>;

  // Continues on the reader's executor, or ends the call with the error.
  template <typename Value>
  absl::AnyInvocable<void(absl::StatusOr<Value>)> Then(void (RedriveStep::*next)(const Value&)) {
    return env::On(executor_,
                   [self = shared_from_this(), next](const absl::StatusOr<Value>& value) {
                     value.ok() ? (*self.*next)(*value) : self->call_.End(value.status());
                   });
  }

  absl::Status Open() {
    const std::string name =
        TextOf(cluster::SettingsOfGroup(view_->metadata.group_settings, group_),
               cluster::kDeadLetterTopic);
    const cluster::Topic* const topic = view_->metadata.FindTopic(name);
    if (topic == nullptr)
      return absl::FailedPreconditionError("the queue has no dead-letter topic");
    CAIRN_RETURN_IF_ERROR(call_.report().Check(operations::kConsume, {.name = name}));
    if (targets_.contains({name, 0}))
      return absl::FailedPreconditionError(
          "the queue reads its dead-letter topic; declare its topics with `cairn queue set "
          "--topics`");
    if (topic->settings.mirror.is_read_only() && !request_.dry_run())
      return absl::FailedPreconditionError(
          "the dead-letter topic is a mirror; redrive at its source");
    letters_ = {name, topic->id, request_.cursor().partition()};
    partitions_ = std::ssize(topic->partitions);
    if (letters_.partition < 0 || letters_.partition >= partitions_)
      return absl::InvalidArgumentError("`cursor` is not of this queue");
    CAIRN_ASSIGN_OR_RETURN(
        auto log, OpenSharePartition(context_.node, letters_, broker::Isolation::kCommitted));
    reader_ = std::make_shared<JobReader>(std::move(log), context_.node.response_memory(),
                                          executor_, JobReader::Options());
    return absl::OkStatus();
  }

  // Returns how long the caller is in debt.
  int64_t ChargeQuotas() const {
    const std::string user = call_.report().guard().Subject();
    const cluster::QuotaClient client{.user = user,
                                      .principals = call_.report().guard().principals()};
    cluster::ClientQuotas& quotas = context_.node.tenants().client_quotas();
    size_t written = 0;
    for (const auto& [place, batch] : batches_) written += batch.size_bytes();
    const int64_t pause_ns = quotas.Charge(cluster::QuotaKey::kConsumerByteRate, client,
                                           static_cast<double>(read_bytes_));
    return std::max(pause_ns, quotas.Charge(cluster::QuotaKey::kProducerByteRate, client,
                                            static_cast<double>(written)));
  }

  void TakeRange(const std::vector<groups::FoundOffset>& logs) {
    const groups::FoundOffset& log = logs.at(0);
    next_ = std::max(request_.cursor().offset(), log.log_start);
    end_ = log.readable_end.value_or(log.end);
    if (request_.cursor().has_end()) end_ = std::min(end_, request_.cursor().end());
    base::AppendSpan({0, log.log_start}, settled_);
    CallPatiently(
        coordinators_,
        QueueControlCall{group_, QueueControlCall::Action::kReadRedriven, {}, {{letters_}}},
        Then(&RedriveStep::TakeRedriven));
  }

  void TakeRedriven(const groups::QueueControlAnswer& answer) {
    auto spans = base::ParseSpans(answer.redriven);
    if (!spans) return call_.End(absl::DataLossError("the coordinator sent malformed ranges"));
    redriven_ = *std::move(spans);
    Read(absl::OkStatus());
  }

  bool IsFull() const {
    const auto jobs = static_cast<uint64_t>(response_.jobs_size());
    return is_batch_full_ || jobs == kMaxRedrivenJobs ||
           (jobs > 0 && jobs == request_.max_jobs()) || read_bytes_ >= kMaxRedriveReadBytes ||
           batches_.size() == kMaxRedrivePartitions;
  }

  void Read(absl::Status status) {
    while (status.ok() && next_ < end_ && !IsFull()) {
      const auto done = std::ranges::upper_bound(redriven_, next_, {}, &base::OffsetSpan::end);
      if (done != redriven_.end() && done->first <= next_) {
        next_ = done->end;
        continue;
      }
      const auto found = reader_->Find(next_);
      if (found.ok() && found->kind == JobReader::Found::Kind::kNotLoaded) {
        return reader_->Load(
            next_, [self = shared_from_this()](const absl::Status& read) { self->Read(read); });
      }
      status = found.ok() ? Take(*found) : found.status();
    }
    if (!status.ok()) return call_.End(std::move(status));
    ChargeQuotas();
    request_.dry_run() ? Respond({}) : AppendNext({});
  }

  // No later redrive needs the offsets up to `end`.
  absl::Status Settle(int64_t end) {
    base::AppendSpan({std::exchange(next_, end), end}, settled_);
    return absl::OkStatus();
  }

  absl::Status Take(const JobReader::Found& found) {
    if (found.kind != JobReader::Found::Kind::kRecord) return Settle(found.end);
    read_bytes_ += found.batch->records[found.index].bytes.size();
    CAIRN_ASSIGN_OR_RETURN(log::RecordView record, found.batch->Parse(found.index));
    const auto letter = groups::OpenLetter(std::move(record));
    if (!letter || letter->group != group_) return Settle(next_ + 1);
    if (SelectsLetter(request_, *letter)) {
      const cluster::Topic* const topic = view_->metadata.FindTopic(letter->topic);
      // In a compacted topic, the job would replace a newer one with its key.
      if (letter->has_copy() && topic != nullptr && !broker::IsCompacted(topic->settings) &&
          targets_.contains({letter->topic, letter->partition}))
        return Add(*letter, *topic);
      response_.set_skipped(response_.skipped() + 1);
    }
    ++next_;
    return absl::OkStatus();
  }

  absl::Status Add(const groups::OpenedLetter& letter, const cluster::Topic& topic) {
    if (!request_.dry_run()) {
      log::BatchBuilder& batch = batches_[{letter.topic, letter.partition}];
      if (batch.empty()) {
        CAIRN_RETURN_IF_ERROR(call_.report().Check(operations::kProduce, {.name = topic.name}));
        CAIRN_RETURN_IF_ERROR(
            operations::AuthorizeAppend(context_.node, call_.report(), {.topic = topic.name}));
      } else if (std::cmp_greater(
                     batch.size_bytes() + groups::LetterBytes(letter.job),
                     std::min(topic.settings.max_record_bytes, topic.settings.max_batch_bytes))) {
        is_batch_full_ = true;
        return absl::OkStatus();
      }
      log::RecordView job = letter.job;
      job.timestamp_ms = context_.clock.WallMs();
      batch.Add(job);
    }
    v1::RedriveResponse::FailedJob& row = *response_.add_jobs();
    row.set_topic(letter.topic);
    row.set_partition(letter.partition);
    row.set_offset(letter.offset);
    row.set_failed_ms(letter.job.timestamp_ms);
    row.set_reason(AsText(letter.reason));
    return Settle(next_ + 1);
  }

  void AppendNext(const broker::ProduceResult& /*last*/) {
    if (batches_.empty()) {
      if (settled_.empty()) return Respond({});
      return CallPatiently(
          coordinators_,
          QueueControlCall{
              group_, QueueControlCall::Action::kMarkRedriven, {}, {{letters_, settled_}}},
          Then(&RedriveStep::Respond));
    }
    const auto next = batches_.extract(batches_.begin());
    auto target = context_.broker.FindPartition(next.key().first, PartitionId(next.key().second));
    if (!target.ok()) return call_.End(target.status());
    target_ = *std::move(target);
    log::Batch batch = next.mapped().Take();
    batch.sender = call_.report().pool_user();
    target_->Produce(std::move(batch), std::nullopt, Then(&RedriveStep::AppendNext));
  }

  void Respond(const groups::QueueControlAnswer& /*marked*/) {
    if (next_ < end_) {
      response_.mutable_cursor()->set_partition(letters_.partition);
      response_.mutable_cursor()->set_offset(next_);
      response_.mutable_cursor()->set_end(end_);
    } else if (letters_.partition + 1 < partitions_) {
      response_.mutable_cursor()->set_partition(letters_.partition + 1);
    }
    call_.End(absl::OkStatus());
  }

  const ServiceContext& context_;
  UnaryCall& call_;
  const v1::RedriveRequest& request_;
  v1::RedriveResponse& response_;
  groups::Coordinators& coordinators_ = context_.groups.coordinators();
  env::Executor& executor_ = coordinators_.share_agents().NextReader();
  const std::string group_ = base::UnescapeName(request_.group());
  const std::shared_ptr<const cluster::MetadataView> view_ = context_.node.metadata();
  std::set<Place> targets_;  // the queue's partitions

  groups::SharePartition letters_;
  int64_t partitions_ = 0;  // of the dead-letter topic
  std::shared_ptr<JobReader> reader_;
  base::OffsetSpans redriven_;  // before this step
  base::OffsetSpans settled_;
  int64_t next_ = 0;
  int64_t end_ = 0;
  size_t read_bytes_ = 0;

  std::map<Place, log::BatchBuilder> batches_;
  bool is_batch_full_ = false;
  std::shared_ptr<broker::Partition> target_;  // of the current append
};

}  // namespace

void StartRedrive(const ServiceContext& context, UnaryCall& call, const groups::QueueReport& queue,
                  const v1::RedriveRequest& request, v1::RedriveResponse& response) {
  std::make_shared<RedriveStep>(context, call, request, response)->Start(queue);
}

}  // namespace cairn::rpc

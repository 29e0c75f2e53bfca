#include "rpc/queues/redrive.h"

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "base/debug_check.h"
#include "base/escaped_name.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/share/call_with_retries.h"
#include "groups/share/dead_letters.h"
#include "groups/share/job_reader.h"
#include "groups/share/share_calls.h"
#include "operations/append.h"
#include "rpc/groups/group_codec.h"

namespace cairn::rpc {
namespace {

using groups::JobReader;
using groups::QueueControlCall;

// Of one step.
constexpr size_t kMaxRedriveReadBytes = 512 << 10;
constexpr size_t kMaxRedrivePartitions = 32;
constexpr int64_t kMaxRedrivePauseNs = 1'000'000'000;
// While another redrive has its turn.
constexpr int64_t kRedriveTurnPauseNs = 200'000'000;
// The node's ID is in the bits above, which makes a claim unique.
constexpr int kClaimCounterBits = 40;

bool SelectsLetter(const v1::RedriveRequest& request, const groups::OpenedLetter& letter) {
  return (request.topic().empty() || request.topic() == letter.topic) &&
         (!request.has_partition() || request.partition() == letter.partition) &&
         (!request.has_offset() || request.offset() == letter.offset) &&
         absl::StrContains(letter.reason, request.reason()) &&
         letter.job.timestamp_ms >= request.since_ms();
}

// A letter that matches the request.
struct SelectedLetter {
  enum class Outcome : uint8_t { kPending, kRedriven, kSkipped, kRejected };
  int64_t offset = 0;  // in the dead-letter topic
  v1::RedriveResponse::FailedJob job = {};
  std::string record = {};  // as it is stored
  Outcome outcome = Outcome::kPending;
  std::string cause = {};  // why it is skipped or rejected
};

absl::Status AddJobOfLetter(const SelectedLetter& letter, int64_t now_ms, log::BatchBuilder& jobs) {
  log::RecordView record;
  CAIRN_RETURN_IF_ERROR(log::RecordsReader(letter.record, 0).Next(record).status());
  std::optional<groups::OpenedLetter> opened = groups::OpenLetter(std::move(record));
  if (!opened) return absl::InternalError("a dead letter cannot be opened again");
  opened->job.timestamp_ms = now_ms;
  jobs.Add(opened->job);
  return absl::OkStatus();
}

// Belongs to `executor_` after Start.
class RedriveStep : public std::enable_shared_from_this<RedriveStep> {
 public:
  RedriveStep(const ServiceContext& context, UnaryCall& call, const v1::RedriveRequest& request,
              v1::RedriveResponse& response)
      : context_(context), call_(call), request_(request), response_(response) {}

  void Start(const groups::QueueReport& queue) {
    for (const groups::QueuePartition& one : queue.partitions)
      targets_.emplace(one.topic, one.partition);
    if (absl::Status opened = Open(queue); !opened.ok()) return call_.End(std::move(opened));
    if (const int64_t pause_ns = ChargeQuotas(); pause_ns > 0)
      return RepeatAfter(std::min(pause_ns, kMaxRedrivePauseNs));
    context_.groups.FindOffsets({{letters_.topic, letters_.partition}}, -1,
                                Then(&RedriveStep::TakeRange));
  }

 private:
  using Place = std::pair<std::string, int32_t>;
  using Outcome = SelectedLetter::Outcome;
  using Letters = std::vector<size_t>;  // indexes into selected_, of one target partition

  // Continues on the reader's executor, or fails with the error.
  template <typename Value>
  absl::AnyInvocable<void(absl::StatusOr<Value>)> Then(void (RedriveStep::*next)(const Value&)) {
    return env::On(executor_,
                   [self = shared_from_this(), next](const absl::StatusOr<Value>& value) {
                     value.ok() ? (*self.*next)(*value) : self->Fail(value.status());
                   });
  }

  absl::Status Open(const groups::QueueReport& queue) {
    const std::string name =
        TextOf(cluster::SettingsOfGroup(view_->metadata.group_settings, group_),
               cluster::kDeadLetterTopic);
    const cluster::Topic* const topic = view_->metadata.FindTopic(name);
    if (topic == nullptr && !queue.dead_letter_error.empty()) {
      return absl::FailedPreconditionError(
          base::StrCat("failed jobs need their dead letters first: ", queue.dead_letter_error));
    }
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
        auto log, OpenSharePartition(context_.node, letters_, broker::Isolation::kCommitted,
                                     groups::ReadsFor::kNode));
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
    const int64_t pause_ns = quotas.Charge(cluster::QuotaKey::kConsumerByteRate, client,
                                           static_cast<double>(read_bytes_));
    return std::max(pause_ns, quotas.Charge(cluster::QuotaKey::kProducerByteRate, client,
                                            static_cast<double>(written_bytes_)));
  }

  // The client sends the same request again.
  void RepeatAfter(int64_t pause_ns) {
    *response_.mutable_cursor() = request_.cursor();
    executor_.PostAfter(pause_ns, [call = &call_] { call->End(absl::OkStatus()); });
  }

  QueueControlCall Control(QueueControlCall::Action action, base::OffsetSpans offsets = {}) const {
    QueueControlCall control{group_, action, {}, {{letters_, std::move(offsets)}}};
    if (!request_.dry_run()) control.claim.emplace(claim_);
    return control;
  }

  // Ends the claim, and then the call.
  void Fail(absl::Status why) {
    if (!has_claim_) return call_.End(std::move(why));
    QueueControlCall release = Control(QueueControlCall::Action::kMarkRedriven);
    release.parts.clear();
    release.ends_claim.emplace(true);
    // If this fails, too, the claim expires.
    CallWithRetries(
        coordinators_, std::move(release),
        [call = &call_, why](const auto& /*released*/) { call->End(why); }, 0);
  }

  // ---- reading the letters ----

  void TakeRange(const std::vector<groups::FoundOffset>& logs) {
    const groups::FoundOffset& log = logs.at(0);
    next_ = std::max(request_.cursor().offset(), log.log_start);
    end_ = log.readable_end.value_or(log.end);
    if (request_.cursor().has_end()) end_ = std::min(end_, request_.cursor().end());
    base::AppendSpan({0, log.log_start}, settled_);
    CallWithRetries(coordinators_, Control(QueueControlCall::Action::kReadRedriven),
                    Then(&RedriveStep::TakeRedriven));
  }

  void TakeRedriven(const groups::QueueControlAnswer& answer) {
    if (answer.lacks_claim) return RepeatAfter(kRedriveTurnPauseNs);
    has_claim_ = !request_.dry_run();

    auto spans = base::ParseSpans(answer.redriven);
    if (!spans) return Fail(absl::DataLossError("the coordinator sent malformed ranges"));
    redriven_ = *std::move(spans);
    Read(absl::OkStatus());
  }

  bool IsFull() const {
    return selected_.size() == groups::kMaxRedrivenJobs ||
           (jobs_ > 0 && jobs_ == request_.max_jobs()) || read_bytes_ >= kMaxRedriveReadBytes ||
           by_target_.size() == kMaxRedrivePartitions;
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
    if (!status.ok()) return Fail(std::move(status));

    ChargeQuotas();
    if (request_.dry_run()) return Respond({});
    if (by_target_.empty()) return Mark();
    Reserve();
  }

  // No later redrive needs the offsets up to `end`.
  absl::Status Settle(int64_t end) {
    base::AppendSpan({std::exchange(next_, end), end}, settled_);
    return absl::OkStatus();
  }

  absl::Status Take(const JobReader::Found& found) {
    if (found.kind != JobReader::Found::Kind::kRecord) return Settle(found.end);
    const std::string_view bytes = found.batch->records[found.index].bytes;
    read_bytes_ += bytes.size();
    CAIRN_ASSIGN_OR_RETURN(log::RecordView record, found.batch->Parse(found.index));
    const auto letter = groups::OpenLetter(std::move(record));
    if (!letter || letter->group != group_) return Settle(next_ + 1);

    if (SelectsLetter(request_, *letter)) CAIRN_RETURN_IF_ERROR(Select(*letter, bytes));
    ++next_;
    return absl::OkStatus();
  }

  // "" if the job can be returned.
  std::string_view WhySkipped(const groups::OpenedLetter& letter) const {
    if (letter.is_gone) return "its record was removed before its letter was written";
    if (!letter.has_copy) return "its letter has no copy of it";
    const cluster::Topic* const topic = view_->metadata.FindTopic(letter.topic);
    if (topic == nullptr) return "its topic does not exist";
    if (broker::IsCompacted(topic->settings))
      return "its topic is compacted, so it would replace a newer record";
    return "";
  }

  bool MayWriteToAnyTarget() const {
    return std::ranges::any_of(targets_, [this](const Place& target) {
      return call_.report().May(operations::kProduce, target.first);
    });
  }

  // Checks each topic once.
  const absl::Status& AuthorizeTarget(const std::string& topic) {
    const auto [verdict, is_new] = verdicts_.try_emplace(topic);
    if (is_new) verdict->second = call_.report().Check(operations::kProduce, {.name = topic});
    if (is_new && verdict->second.ok()) {
      verdict->second =
          operations::AuthorizeAppend(context_.node, call_.report(), {.topic = topic});
    }
    return verdict->second;
  }

  // A later redrive may return the job.
  static void Reject(SelectedLetter& letter, std::string_view cause) {
    letter.outcome = Outcome::kRejected;
    letter.cause = base::CutText(cause, groups::kMaxJobErrorBytes);
  }

  absl::Status Select(const groups::OpenedLetter& letter, std::string_view record) {
    SelectedLetter& selected = selected_.emplace_back();
    selected.offset = next_;
    selected.job.set_topic(AsText(letter.topic));
    selected.job.set_partition(letter.partition);
    selected.job.set_offset(letter.offset);
    selected.job.set_failed_ms(letter.job.timestamp_ms);
    selected.job.set_reason(AsText(letter.reason));
    selected.cause = WhySkipped(letter);
    if (!selected.cause.empty()) {
      selected.outcome = Outcome::kSkipped;
      return absl::OkStatus();
    }

    if (!targets_.contains({letter.topic, letter.partition})) {
      Reject(selected, "the queue does not have its partition");
      return absl::OkStatus();
    }
    if (request_.dry_run()) {
      ++jobs_;
      selected.outcome = Outcome::kRedriven;
      return absl::OkStatus();
    }

    if (const absl::Status& verdict = AuthorizeTarget(letter.topic); !verdict.ok()) {
      if (!MayWriteToAnyTarget()) return verdict;
      Reject(selected, base::StdView(verdict.message()));
      return absl::OkStatus();
    }

    ++jobs_;
    by_target_[{letter.topic, letter.partition}].push_back(selected_.size() - 1);
    selected.record = record;
    written_bytes_ += groups::LetterBytes(letter.job);
    return absl::OkStatus();
  }

  // ---- appending the jobs ----

  // The settled offsets, and the letters with this outcome.
  base::OffsetSpans SettledAnd(Outcome outcome) const {
    base::OffsetSpans parts = settled_;
    for (const SelectedLetter& letter : selected_) {
      if (letter.outcome == outcome) parts.push_back({letter.offset, letter.offset + 1});
    }
    std::ranges::sort(parts, {}, &base::OffsetSpan::first);

    base::OffsetSpans merged;
    for (const base::OffsetSpan part : parts) base::AppendSpan(part, merged);
    return merged;
  }

  // Each letter that is left out takes space at the coordinator. An empty span takes that space
  // now, because a failure after the appends would repeat the jobs.
  void Reserve() {
    const int64_t last_gap_end = SettledAnd(Outcome::kPending).back().first;
    base::OffsetSpans offsets = base::SpansWithin(settled_, {0, last_gap_end});
    offsets.push_back({last_gap_end, last_gap_end});
    CallWithRetries(coordinators_,
                    Control(QueueControlCall::Action::kMarkRedriven, std::move(offsets)),
                    Then(&RedriveStep::StartAppends));
  }

  void StartAppends(const groups::QueueControlAnswer& reserved) {
    if (reserved.lacks_claim) return RepeatAfter(kRedriveTurnPauseNs);
    for (const auto& [place, letters] : by_target_) batches_.push_back(letters);
    AppendNext();
  }

  void AppendNext() {
    if (batches_.empty()) return Mark();
    auto done =
        env::On(executor_,
                [self = shared_from_this()](const absl::StatusOr<broker::ProduceResult>& result) {
                  self->OnAppended(result.status());
                });
    const v1::RedriveResponse::FailedJob& first = selected_[batches_.front().front()].job;
    auto target = context_.broker.FindPartition(first.topic(), PartitionId(first.partition()));
    if (!target.ok()) return done(target.status());
    absl::StatusOr<log::Batch> batch = BuildBatch(batches_.front(), first.topic());
    if (!batch.ok()) return done(batch.status());

    target_ = *std::move(target);
    batch->sender = call_.report().pool_user();
    target_->Produce(*std::move(batch), std::nullopt, std::move(done));
  }

  absl::StatusOr<log::Batch> BuildBatch(const Letters& letters, const std::string& topic) const {
    log::BatchBuilder jobs;
    const int64_t now_ms = context_.clock.WallMs();
    for (const size_t index : letters)
      CAIRN_RETURN_IF_ERROR(AddJobOfLetter(selected_[index], now_ms, jobs));
    return groups::BuildJobBatch(jobs, groups::JobLimitsOf(*view_->metadata.FindTopic(topic)));
  }

  void OnAppended(const absl::Status& status) {
    const Letters letters = std::move(batches_.front());
    batches_.pop_front();
    CAIRN_DCHECK(!letters.empty(), "each batch has a job");

    if (status.ok()) {
      for (const size_t index : letters) selected_[index].outcome = Outcome::kRedriven;
    } else if (!absl::IsInvalidArgument(status)) {
      failure_.Update(status);
      // The other parts of a halved batch would fail in the same way.
      const auto& job = selected_[letters.front()].job;
      std::erase_if(batches_, [&](const Letters& other) {
        const auto& other_job = selected_[other.front()].job;
        return other_job.topic() == job.topic() && other_job.partition() == job.partition();
      });
    } else if (letters.size() == 1) {
      Reject(selected_[letters.front()], base::StdView(status.message()));
    } else {
      // Halving finds the jobs that the topic rejects, and keeps the order of the others.
      const auto middle = letters.begin() + std::ssize(letters) / 2;
      batches_.emplace_front(middle, letters.end());
      batches_.emplace_front(letters.begin(), middle);
    }
    AppendNext();
  }

  // ---- the result ----

  void Mark() {
    QueueControlCall mark =
        Control(QueueControlCall::Action::kMarkRedriven, SettledAnd(Outcome::kRedriven));
    if (mark.parts.front().offsets.empty()) mark.parts.clear();
    mark.ends_claim.emplace(true);
    CallWithRetries(coordinators_, std::move(mark), Then(&RedriveStep::Respond));
  }

  void Respond(const groups::QueueControlAnswer& /*marked*/) {
    // The next step begins with the first job whose append has failed, and finds later letters
    // again.
    const auto pending = std::ranges::find(selected_, Outcome::kPending, &SelectedLetter::outcome);
    if (pending != selected_.end()) next_ = pending->offset;

    for (SelectedLetter& letter : selected_) {
      if (letter.outcome == Outcome::kRedriven) {
        *response_.add_jobs() = std::move(letter.job);
      } else if (letter.offset < next_) {
        v1::RedriveResponse::SkippedJob& skipped = *response_.add_skipped_jobs();
        *skipped.mutable_job() = std::move(letter.job);
        skipped.set_cause(AsText(letter.cause));
        skipped.set_rejected(letter.outcome == Outcome::kRejected);
      }
    }
    response_.set_skipped(static_cast<uint64_t>(response_.skipped_jobs_size()));
    // After progress, the next step reports the failure if it persists.
    if (!failure_.ok() && response_.jobs().empty() && response_.skipped() == 0)
      return call_.End(failure_);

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
  const int64_t claim_ = (static_cast<int64_t>(context_.node.id().value()) << kClaimCounterBits) +
                         coordinators_.share_agents().NewId();
  bool has_claim_ = false;

  groups::SharePartition letters_;
  int64_t partitions_ = 0;  // of the dead-letter topic
  std::shared_ptr<JobReader> reader_;
  base::OffsetSpans redriven_;  // before this step
  base::OffsetSpans settled_;
  int64_t next_ = 0;
  int64_t end_ = 0;
  size_t read_bytes_ = 0;

  std::vector<SelectedLetter> selected_;
  uint64_t jobs_ = 0;                             // of those, without the skipped ones
  std::map<std::string, absl::Status> verdicts_;  // by topic
  std::map<Place, Letters> by_target_;
  size_t written_bytes_ = 0;

  std::deque<Letters> batches_;                // the first one is being appended
  absl::Status failure_;                       // of the first append that may succeed later
  std::shared_ptr<broker::Partition> target_;  // of the current append
};

}  // namespace

void StartRedrive(const ServiceContext& context, UnaryCall& call, const groups::QueueReport& queue,
                  const v1::RedriveRequest& request, v1::RedriveResponse& response) {
  std::make_shared<RedriveStep>(context, call, request, response)->Start(queue);
}

}  // namespace cairn::rpc

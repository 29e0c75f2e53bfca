#include "cluster/replicas/scrubber.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/plan/commands/features.h"
#include "cluster/plan/recovery/voter_notes.h"
#include "consensus/raft/raft_replica.h"
#include "env/ownership.h"

namespace cairn::cluster {
namespace {

// Each log counts this much in addition to its size, so that many empty logs are spread, too.
constexpr double kScrubBytesPerLog = 64 << 10;
// Credit that was not used, because steps took too long, is kept for this long.
constexpr int64_t kScrubCreditMs = 60'000;
// Steps follow each other this much faster than the credit grows, so that a delay is made up for.
constexpr double kScrubHaste = 1.25;
// Slower steps are spaced by the credit alone.
constexpr double kMaxScrubSpacingMs = 500;
// A starting node has other work. The position is saved as seldom.
constexpr int64_t kScrubRestMs = 60'000;
constexpr int64_t kScrubRetryMs = 5'000;
// With more, the whole disk fails. The others wait for the next pass.
constexpr size_t kMaxScrubRetries = 64;

// A short interval shortens the rests, too.
int64_t RestMs(int64_t interval_ms) { return std::min(kScrubRestMs, interval_ms / 10); }

// A replica that is found corrupt no longer votes. Without the others, that could stop its
// partition, and nothing could repair it.
bool HearsOtherReplicas(const NodeCore& core, GroupId group) {
  const auto view = core.metadata();
  const PartitionInfo* const partition = view->metadata.FindPartition(group);
  const std::vector<NodeId> replicas =
      partition != nullptr ? partition->replicas
                           : VotersOf(core.controller->replica().Status().configuration);
  return std::ranges::all_of(
      replicas, [&core](NodeId node) { return node == core.id() || core.answering.Hears(node); });
}

}  // namespace

Scrubber::Scrubber(NodeCore& core, Verifier& verifier)
    : core_(core),
      verifier_(verifier),
      step_duty_(core.duties, telemetry::Duty::kScrubbing, "the pass over all partitions"),
      position_duty_(core.duties, telemetry::Duty::kNodeState, "the position of scrubbing") {}

int64_t Scrubber::IntervalMs() const {
  return core_.metadata()->metadata.settings.scrub_interval_ms;
}

void Scrubber::Poll() {
  CAIRN_DCHECK_ON(core_.loop());
  const int64_t now_ms = core_.NowMs();
  const int64_t elapsed_ms = now_ms - polled_ms_.value_or(now_ms);
  polled_ms_ = now_ms;
  if (IntervalMs() == 0) {
    retries_.clear();
    return position_duty_.Cancel();
  }

  const bool has_started =
      core_.gate->caught_up() && core_.gate->running_ms() >= RestMs(IntervalMs());
  if (!has_started) return;
  if (!next_) return LoadPosition();

  Earn(elapsed_ms);
  SavePosition();
  Continue();
}

void Scrubber::Earn(int64_t elapsed_ms) {
  // The disk's watch adds up the sizes of the logs anyway.
  const std::optional<DiskReport> disk = core_.disk_watch->state().use;
  const uint64_t log_bytes =
      (disk ? disk->replica_bytes : 0) + core_.controller->replica().log()->size_bytes();
  const size_t logs = core_.host->All().size() + 1;
  const double pass_bytes =
      static_cast<double>(log_bytes) + static_cast<double>(logs) * kScrubBytesPerLog;

  bytes_per_ms_ = pass_bytes / static_cast<double>(IntervalMs());
  credit_bytes_ = std::min({credit_bytes_ + bytes_per_ms_ * static_cast<double>(elapsed_ms),
                            bytes_per_ms_ * kScrubCreditMs, pass_bytes});
}

void Scrubber::Pay(const absl::StatusOr<VerifyAnswer>& answer) {
  if (answer.ok()) credit_bytes_ -= static_cast<double>(answer->bytes);
  if (answer.ok() && answer->is_complete()) credit_bytes_ -= kScrubBytesPerLog;
}

void Scrubber::Continue() {
  if (is_reading_ || IntervalMs() == 0) return;

  // A failed step is repeated without credit, so that its report does not outlive the fault.
  const bool has_credit = credit_bytes_ >= 0;
  const auto retry = std::ranges::find_if(retries_, [&](const auto& one) {
    return one.second.has_failed ? one.second.due_ms <= core_.NowMs() : has_credit;
  });
  if (retry == retries_.end() && !has_credit) return;

  is_reading_ = true;
  step_duty_.MarkDue();
  const bool is_retry = retry != retries_.end();
  const VerifyRequest request = is_retry ? retry->second.rest : *next_;
  auto done = [this, is_retry, request,
               began_ms = core_.NowMs()](const absl::StatusOr<VerifyAnswer>& answer) {
    step_duty_.Cancel();
    Pay(answer);
    if (is_retry) {
      OnRetried(request.group, answer);
    } else {
      OnStep(answer);
    }
    Rest(began_ms, answer.ok() ? answer->bytes : 0);
  };
  if (HearsOtherReplicas(core_, request.group)) return verifier_.Step(request, done);
  core_.scope.Bind(done)(absl::StatusOr<VerifyAnswer>(
      absl::FailedPreconditionError("another replica does not answer")));
}

// Steps in a row would fill the disk's queue, although the average rate is low.
void Scrubber::Rest(int64_t began_ms, uint64_t bytes) {
  const double spacing_ms = static_cast<double>(bytes) / (bytes_per_ms_ * kScrubHaste);
  const int64_t next_ms = began_ms + static_cast<int64_t>(std::min(spacing_ms, kMaxScrubSpacingMs));
  const auto resume = [this] {
    is_reading_ = false;
    Continue();
  };
  const int64_t rest_ms = next_ms - core_.NowMs();
  if (rest_ms <= 0) return resume();
  core_.scope.After(rest_ms * 1'000'000, resume);
}

void Scrubber::OnStep(const absl::StatusOr<VerifyAnswer>& answer) {
  if (!answer.ok()) {
    credit_bytes_ -= kScrubBytesPerLog;
    Postpone(*next_, answer.status());
    return TakeNextLog();
  }

  core_.duties->NoteSuccess(telemetry::Duty::kScrubbing);
  if (answer->is_complete()) return TakeNextLog();
  next_->from = answer->next;
  next_->end = answer->end;
}

void Scrubber::OnRetried(GroupId group, const absl::StatusOr<VerifyAnswer>& answer) {
  const auto found = retries_.find(group);
  if (found == retries_.end()) return;
  Retry& retry = found->second;
  if (!answer.ok()) return Postpone(retry.rest, answer.status());

  retry.duty->Report(absl::OkStatus());
  retry.has_failed = false;
  retry.rest = {.group = group, .from = answer->next, .end = answer->end};
  if (answer->is_complete()) retries_.erase(found);
}

void Scrubber::Postpone(const VerifyRequest& rest, const absl::Status& why) {
  const GroupId group = rest.group;
  if (group != kControllerGroup && core_.host->Find(group) == nullptr) {
    retries_.erase(group);
    return;
  }
  if (!retries_.contains(group) && retries_.size() == kMaxScrubRetries) return;

  Retry& retry = retries_[group];
  retry.rest = rest;
  retry.due_ms = core_.NowMs() + kScrubRetryMs;
  retry.has_failed = true;
  if (retry.duty == nullptr) {
    retry.duty = std::make_unique<telemetry::DutyItem>(core_.duties, telemetry::Duty::kScrubbing,
                                                       core_.metadata()->metadata.GroupText(group));
  }
  // A closed or silent replica has a line of its own in `cairn cluster why`.
  if (absl::IsFailedPrecondition(why)) return retry.duty->Cancel();
  retry.duty->Report(why);
}

void Scrubber::TakeNextLog() {
  const broker::ReplicaList replicas = core_.host->All();
  const auto following = std::ranges::upper_bound(
      replicas, next_->group, {}, [](const auto& hosted) { return hosted->spec.group; });
  const bool is_pass_over = following == replicas.end();
  next_ = VerifyRequest{.group = is_pass_over ? kControllerGroup : (*following)->spec.group};
  if (is_pass_over) core_.Event(EventLevel::kInfo, "scrubbing has completed a pass", {});
}

void Scrubber::LoadPosition() {
  if (uses_store_) return;

  uses_store_ = true;
  auto done = core_.scope.Bind([this](const absl::StatusOr<Position>& position) {
    uses_store_ = false;
    position_duty_.Report(position.status());
    if (!position.ok()) return;
    saved_ = *position;
    next_ = VerifyRequest{.group = saved_.group, .from = saved_.index};
  });
  core_.stable->executor().Post(
      core_.scope.Guard([stable = core_.stable.get(), then = std::move(done)]() mutable {
        then(stable->LoadScrubPosition());
      }));
}

void Scrubber::SavePosition() {
  const Position position{next_->group, next_->from};
  // The last bytes of a full disk are for the work that frees space.
  const bool is_due = position != saved_ && !core_.host->disk_full();
  if (!is_due) return position_duty_.Cancel();
  const bool may_save = !uses_store_ && core_.NowMs() >= next_save_ms_ &&
                        Has(core_.metadata()->metadata, feature::kVerification);
  if (!may_save) return;

  uses_store_ = true;
  auto done = core_.scope.Bind([this, position](const absl::Status& saved) {
    uses_store_ = false;
    position_duty_.Report(saved);
    if (saved.ok()) saved_ = position;
    next_save_ms_ = core_.NowMs() + (saved.ok() ? RestMs(IntervalMs()) : kScrubRetryMs);
  });
  core_.stable->executor().Post(
      core_.scope.Guard([stable = core_.stable.get(), position, then = std::move(done)]() mutable {
        then(stable->SetScrubPosition(position));
      }));
}

}  // namespace cairn::cluster

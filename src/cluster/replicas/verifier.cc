#include "cluster/replicas/verifier.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "base/error_info.h"
#include "base/strings.h"
#include "cluster/plan/commands/features.h"
#include "cluster/replicas/verify_call.h"
#include "consensus/raft/raft_replica.h"
#include "env/ownership.h"
#include "log/bulk_step.h"

namespace cairn::cluster {
namespace {

// Long enough that round trips do not matter, and short enough for a display of progress.
constexpr int64_t kVerifyCallMs = 500;
// Each has one step at the disk, ahead of the reads for followers.
constexpr size_t kMaxVerifyCalls = 16;

struct VerifyOutcome {
  absl::StatusOr<VerifyAnswer> answer;
  int64_t pause_ns = 0;
};

std::string FirstDamageOf(const log::Log& log) {
  const std::vector<log::Damage> damages = log.damages();
  return damages.empty() ? "" : log::Describe(damages.front());
}

// Blocking.
VerifyOutcome VerifyNextPart(const log::Log& log, const VerifyRequest& request) {
  // Uncommitted entries may have been truncated since the first request.
  const Index end =
      request.end == Index() ? log.end_index() : std::min(request.end, log.end_index());
  VerifyAnswer answer{.next = request.from, .end = end, .log_bytes = log.size_bytes()};
  const log::BulkStep step(log);

  if (request.from < end) {
    const auto range = log.Verify(request.from, log::BulkBudget::kStepBytes);
    if (range.ok()) {
      answer.next = range->next;
      answer.bytes = range->bytes;
    } else if (absl::IsUnavailable(range.status())) {
      // Callers would take UNAVAILABLE for a silent node.
      return {absl::FailedPreconditionError(range.status().message())};
    } else if (!absl::IsAborted(range.status())) {
      return {range.status()};
    }
  }

  answer.damage = FirstDamageOf(log);
  const int64_t pause_ns = step.Charge(std::max(answer.bytes, step.cold_bytes()));
  return {std::move(answer), pause_ns};
}

// The answer for a replica that could not be opened.
absl::StatusOr<VerifyAnswer> DescribeUnopened(const broker::HostedReplica* hosted) {
  if (hosted == nullptr) return absl::FailedPreconditionError("the node has no open replica");
  std::string damage = hosted->damaged_log == nullptr ? "" : FirstDamageOf(*hosted->damaged_log);
  if (damage.empty() && absl::IsDataLoss(hosted->status)) {
    damage = std::string(hosted->status.message());
  }
  if (!damage.empty()) return VerifyAnswer{.next = {}, .end = {}, .damage = std::move(damage)};
  return absl::FailedPreconditionError(
      base::StrCat("the replica cannot be opened: ", base::StdView(hosted->status.message())));
}

}  // namespace

Verifier::Verifier(NodeCore& core) : core_(core) {
  core.peers.Serve<calls::VerifyLog>(core.scope,
                                     [this](NodeId, const VerifyRequest& request, auto respond) {
                                       Begin(request, std::move(respond));
                                     });
}

void Verifier::Step(const VerifyRequest& request, Done done) {
  CAIRN_DCHECK_ON(core_.loop());
  const auto answer_now = [&](absl::StatusOr<VerifyAnswer> answer) {
    core_.scope.Bind(std::move(done))(std::move(answer));
  };

  const auto hosted = core_.host->Find(request.group);
  std::shared_ptr<consensus::RaftReplica> replica = hosted == nullptr ? nullptr : hosted->replica;
  if (request.group == kControllerGroup) replica = core_.controller->shared_replica();
  if (replica == nullptr) return answer_now(DescribeUnopened(hosted.get()));
  if (replica->closed()) {
    return answer_now(absl::FailedPreconditionError("the replica is closed after a disk fault"));
  }
  if (replica->awaits_lost_entries()) {
    return answer_now(absl::FailedPreconditionError(
        "the replica may have lost acknowledged entries, and has not caught up yet"));
  }

  auto finish = core_.scope.Bind([this, then = std::move(done)](VerifyOutcome outcome) mutable {
    if (outcome.pause_ns == 0) return then(std::move(outcome.answer));
    core_.scope.After(outcome.pause_ns,
                      [later = std::move(then), answer = std::move(outcome.answer)]() mutable {
                        later(std::move(answer));
                      });
  });
  const broker::ShardExecutors& shard = core_.host->executors(request.group);
  env::Executor* const reader = shard.reader != nullptr ? shard.reader : shard.disk;
  reader->Post(
      core_.scope.Guard([log = replica->log(), request, then = std::move(finish)]() mutable {
        then(VerifyNextPart(*log, request));
      }));
}

void Verifier::Ask(NodeId node, const VerifyRequest& request, Done done) {
  absl::Status status = core_.CheckMember();
  if (status.ok()) status = core_.CheckMemberNode(node);
  if (!status.ok()) return done(std::move(status));

  if (!Supports(core_.metadata()->metadata, node, feature::kVerification)) {
    return done(base::MakeError(
        absl::StatusCode::kFailedPrecondition,
        base::StrCat(core_.NodeText(node), " runs a release that cannot verify replicas"),
        base::reason::kMixedVersions));
  }
  core_.CallNode<calls::VerifyLog>(node, request, std::move(done));
}

void Verifier::Begin(const VerifyRequest& request, Done respond) {
  if (calls_.size() >= kMaxVerifyCalls) {
    return respond(absl::ResourceExhaustedError(
        base::StrCat("the node is already verifying ", kMaxVerifyCalls, " replicas")));
  }
  const uint64_t number = ++last_number_;
  calls_[number] = {.until_ms = core_.NowMs() + kVerifyCallMs, .respond = std::move(respond)};
  Continue(number, request);
}

void Verifier::Continue(uint64_t number, const VerifyRequest& request) {
  Step(request, [this, number, group = request.group](absl::StatusOr<VerifyAnswer> answer) {
    Call& call = calls_.at(number);
    if (answer.ok()) {
      call.bytes += answer->bytes;
      answer->bytes = call.bytes;
      // The repair of new damage may be over before the time is.
      const bool has_news = answer->is_complete() || !answer->damage.empty();
      if (!has_news && core_.NowMs() < call.until_ms) {
        return Continue(number, {.group = group, .from = answer->next, .end = answer->end});
      }
    }

    Done respond = std::move(call.respond);
    calls_.erase(number);
    respond(std::move(answer));
  });
}

void Verifier::Stop() {
  for (auto& [number, call] : std::exchange(calls_, {})) call.respond(ShuttingDown());
}

}  // namespace cairn::cluster

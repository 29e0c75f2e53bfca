#include "cluster/node/pending_commands.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/peers/commit_call.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/command_gate.h"
#include "cluster/plan/commands/command_steps.h"
#include "cluster/plan/commands/features.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kPendingPollNs = 20'000'000;
// The pause after a failed call grows with each call. A new controller is called at once.
constexpr int64_t kMaxCallPauseNs = 1'000'000'000;

// True if the error says that the controller is away, and nothing about the command.
bool IsControllerAway(const absl::Status& error) {
  if (absl::IsDeadlineExceeded(error) || absl::IsCancelled(error)) return true;
  return absl::IsUnavailable(error) &&
         (!base::GetErrorInfo(error) || base::HasReason(error, base::reason::kNotLeader) ||
          base::HasReason(error, base::reason::kShuttingDown));
}

bool IsSameTerm(const GroupLeadership& a, const GroupLeadership& b) {
  return a.leader == b.leader && a.term == b.term;
}

absl::Status UnknownOutcome(std::string_view why) {
  return absl::DeadlineExceededError(
      base::StrCat("the change was not confirmed, and may or may not take effect: ", why));
}

}  // namespace

void PendingCommands::WhenInformed(int64_t deadline_ns,
                                   absl::AnyInvocable<void(absl::Status)> done) {
  if (IsInformed()) return done(absl::OkStatus());
  if (IsExpired(deadline_ns)) return done(Unavailable(absl::OkStatus()));
  waiters_.push_back({deadline_ns, std::move(done)});
  Poll();
}

void PendingCommands::Add(Command command, int64_t deadline_ns, Done done) {
  if (absl::Status running = core_.CheckRunning(); !running.ok()) return done(std::move(running));
  const std::string id =
      absl::StrCat(core_.run.ToString(), "/", absl::Hex(++added_, absl::kZeroPad16));
  requests_.emplace(
      id,
      Request{.command = std::move(command), .done = std::move(done), .deadline_ns = deadline_ns});
  Advance(id);
  Poll();
}

void PendingCommands::Poll() {
  const bool is_idle = requests_.empty() && waiters_.empty();
  if (polls_ || is_idle) return;
  polls_ = true;
  core_.scope.After(kPendingPollNs, [this] {
    polls_ = false;
    AdvanceAll();
    Poll();
  });
}

void PendingCommands::AdvanceAll() {
  std::vector<std::string> ids;
  ids.reserve(requests_.size());
  for (const auto& [id, request] : requests_) ids.push_back(id);
  for (const std::string& id : ids) Advance(id);
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    WhenInformed(waiter.deadline_ns, std::move(waiter.done));
  }
}

GroupLeadership PendingCommands::KnownController() const {
  if (!core_.member) return {};
  const consensus::RaftReplica& replica = core_.controller->replica();
  return {.leader = replica.leader(), .term = replica.published_term()};
}

void PendingCommands::Advance(const std::string& id) {
  const auto found = requests_.find(id);
  if (found == requests_.end()) return;
  Request& request = found->second;
  if (core_.ended) return Finish(id, GiveUp(request));

  const int64_t now_ns = NowNs();
  const bool expired = IsExpired(request.deadline_ns);
  const bool call_expired = now_ns >= request.call_deadline_ns;
  const GroupLeadership controller = KnownController();
  const bool same_controller = IsSameTerm(controller, request.called);
  if (request.phase == Phase::kCommitted) {
    const bool is_call_over = call_expired || !same_controller;
    if (expired && is_call_over) Finish(id, GiveUp(request));
    return;
  }

  if (request.phase == Phase::kAttempt || request.phase == Phase::kBarrier) {
    // A paused controller keeps its connections, so the call itself would not fail for long.
    if (same_controller && !call_expired) return;
    request.phase = Phase::kInDoubt;
    NoteFailure(request, absl::UnavailableError("the controller did not answer"));
  }

  if (request.applied) return Finish(id, *request.applied);
  const bool has_controller = controller.leader != NodeId();
  const bool awaits_first_call = has_controller && request.calls == 0;
  if (expired && !awaits_first_call) return Finish(id, GiveUp(request));
  const bool is_call_due = !same_controller || now_ns >= request.next_call_ns;
  if (has_controller && is_call_due) Send(id, request, controller);
}

void PendingCommands::Send(const std::string& id, Request& request,
                           const GroupLeadership& controller) {
  const auto view = core_.metadata();
  if (request.phase == Phase::kUnsent) {
    // Checked before each attempt, because an older node may have joined during the wait.
    if (absl::Status fits = FitToAllNodes(view->metadata, request.command); !fits.ok()) {
      return Finish(id, std::move(fits));
    }
  }

  request.phase = request.phase == Phase::kUnsent ? Phase::kAttempt : Phase::kBarrier;
  request.called = controller;
  request.call_deadline_ns = NowNs() + calls::Commit::kTimeoutNs;
  ++request.calls;
  auto on_answer = core_.scope.Bind(
      [this, id, call = request.calls](const absl::StatusOr<CommandResponse>& answer) {
        OnAnswer(id, call, answer);
      });

  if (request.phase == Phase::kBarrier) {
    core_.peers.Call<calls::RunCommand>(controller.leader, ChangeSettings(), std::move(on_answer));
  } else if (Supports(view->metadata, controller.leader, feature::kRequestIds)) {
    core_.peers.Call<calls::Commit>(
        controller.leader, {id, controller.term, Encode(request.command)}, std::move(on_answer));
  } else {
    request.sent_without_id = true;
    core_.peers.Call<calls::RunCommand>(controller.leader, request.command, std::move(on_answer));
  }
}

PendingCommands::Request* PendingCommands::FindCall(const std::string& id, int32_t call) {
  const auto found = requests_.find(id);
  if (found == requests_.end()) return nullptr;
  Request& request = found->second;
  const bool under_way = request.phase == Phase::kAttempt || request.phase == Phase::kBarrier;
  return under_way && request.calls == call ? &request : nullptr;
}

void PendingCommands::OnAnswer(const std::string& id, int32_t call,
                               const absl::StatusOr<CommandResponse>& answer) {
  Request* const request = FindCall(id, call);
  if (request == nullptr) return;

  const bool of_barrier = request->phase == Phase::kBarrier;
  if (answer.ok() && of_barrier) {
    return core_.controller->WhenApplied(
        answer->applied, core_.scope.Guard([this, id, call] { OnBarrier(id, call); }));
  }
  if (answer.ok()) {
    // The next request to this node has to see the change.
    request->phase = Phase::kCommitted;
    return core_.controller->WhenApplied(
        answer->applied,
        core_.scope.Guard([this, id, result = answer->result] { Finish(id, result); }));
  }

  if (!of_barrier && !IsControllerAway(answer.status())) {
    if (call == 1) return Finish(id, answer.status());
    request->rejection = answer.status();
  }
  request->phase = Phase::kInDoubt;
  NoteFailure(*request, answer.status());
  Advance(id);
}

void PendingCommands::OnBarrier(const std::string& id, int32_t call) {
  Request* const request = FindCall(id, call);
  if (request == nullptr) return;
  if (request->applied) return Finish(id, *request->applied);
  if (request->log_has_gap) {
    return Finish(id, UnknownOutcome("this node fell behind while the controller changed"));
  }
  if (!request->rejection.ok()) return Finish(id, request->rejection);
  request->phase = Phase::kUnsent;
  Advance(id);
}

void PendingCommands::NoteFailure(Request& request, absl::Status failure) const {
  request.failure = std::move(failure);
  request.next_call_ns = NowNs() + std::min(kMaxCallPauseNs, kPendingPollNs * request.calls);
}

void PendingCommands::OnApplied(std::string_view request_id, const Command& command,
                                const absl::StatusOr<CommandResult>& result) {
  if (!request_id.empty()) {
    const auto found = requests_.find(request_id);
    if (found != requests_.end() && !found->second.applied) found->second.applied = result;
    return;
  }
  if (!result.ok()) return;  // it has changed nothing, so repeating it is safe
  for (auto& [id, request] : requests_) {
    if (request.sent_without_id && !request.applied && IsCompletionOf(command, request.command)) {
      request.applied = result;
      return;
    }
  }
}

void PendingCommands::OnSkipped() {
  for (auto& [id, request] : requests_) {
    if (request.phase != Phase::kUnsent) request.log_has_gap = true;
  }
}

absl::Status PendingCommands::Unavailable(const absl::Status& failure) const {
  if (!waits_) return ShuttingDown();
  CAIRN_RETURN_IF_ERROR(core_.CheckMember());
  if (failure.ok() || KnownController().leader == NodeId()) return core_.NoLeader(kControllerGroup);
  if (base::GetErrorInfo(failure)) return failure;
  return base::MakeError(absl::StatusCode::kUnavailable, base::StdView(failure.message()),
                         base::reason::kNotLeader);
}

absl::Status PendingCommands::GiveUp(const Request& request) const {
  if (request.phase == Phase::kCommitted) {
    return absl::DeadlineExceededError("the change is committed, but this node has not applied it");
  }
  absl::Status why = Unavailable(request.failure);
  if (request.phase == Phase::kUnsent) return why;
  absl::Status unknown = UnknownOutcome(base::StdView(why.message()));
  if (waits_) return unknown;
  // Clients continue at another node, as after a broken connection.
  return base::MakeError(absl::StatusCode::kUnavailable, base::StdView(unknown.message()),
                         base::reason::kShuttingDown);
}

void PendingCommands::Finish(const std::string& id, absl::StatusOr<CommandResult> result) {
  auto finished = requests_.extract(id);
  if (!finished.empty()) finished.mapped().done(std::move(result));
}

void PendingCommands::StopWaiting() {
  waits_ = false;
  AdvanceAll();
}

void PendingCommands::Stop() {
  StopWaiting();
  for (auto& [id, request] : std::exchange(requests_, {})) {
    request.done(request.applied ? *request.applied : GiveUp(request));
  }
}

}  // namespace cairn::cluster

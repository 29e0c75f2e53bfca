#include "cluster/node/withdrawals.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/items.h"
#include "base/strings.h"
#include "cluster/node/node_core.h"
#include "cluster/plan/commands/features.h"
#include "env/ownership.h"

namespace cairn::cluster {
namespace {

constexpr int64_t kWithdrawalPollNs = 100'000'000;
// Ends before the caller's timeout.
constexpr env::Polling kReachPolling{.interval_ns = 2'000'000, .timeout_ns = 500'000'000};

// A node that reports nothing gives no evidence of a broken link.
bool IsHeardByController(const NodeCore& core, NodeId node) {
  const NodeId controller = core.ControllerToCall();
  if (controller == core.id()) return core.answering.Hears(node);
  const auto contacts = core.answering.contacts();
  const auto report = contacts->reports.find(controller);
  return report == contacts->reports.end() || std::ranges::contains(report->second.heard, node);
}

}  // namespace

bool MayWithdrawAccess(const Command& command) {
  if (const auto* const acls = std::get_if<ChangeAcls>(&command)) {
    return !acls->remove.empty() || std::ranges::any_of(acls->add, &security::AclRule::deny);
  }
  return std::holds_alternative<SetUser>(command) || std::holds_alternative<DeleteUser>(command) ||
         std::holds_alternative<SetAccessPolicy>(command);
}

Withdrawals::Withdrawals(NodeCore& core) : core_(core) {
  core.peers.Serve<calls::ReachMetadata>([this](NodeId, MetadataEnd end, auto respond) {
    const bool serves_clients = core_.CheckJoined().ok() && core_.gate->caught_up();
    if (!serves_clients) return respond(absl::OkStatus());
    core_.scope.Post(
        [this, end, then = std::move(respond)]() mutable { Answer(end.offset, std::move(then)); });
  });
}

// The loop publishes the users and the rules in the task that changes the view.
void Withdrawals::Answer(Offset end, PeerDone<calls::ReachMetadata> respond) {
  const auto is_reached = [this, end] { return core_.metadata()->applied >= end; };
  if (!is_reached()) core_.gate->Refresh();
  core_.scope.WaitUntil(kReachPolling, is_reached, [then = std::move(respond)](bool holds) mutable {
    then(holds ? absl::OkStatus() : absl::UnavailableError("its metadata is behind"));
  });
}

void Withdrawals::Confirm(Done done) {
  CAIRN_DCHECK_ON(core_.loop());
  const std::vector<NodeId> others = core_.OtherMembers();
  const uint64_t id = next_id_++;
  waits_.emplace(id, Wait{.end = core_.metadata()->applied,
                          .deadline_ms = core_.NowMs() + kTimeoutMs,
                          .unconfirmed = {others.begin(), others.end()},
                          .done = std::move(done)});
  Poll(id);
}

// An earlier release cannot confirm, and learns of changes only from the controller itself.
bool Withdrawals::NeedsConfirmation(NodeId node) const {
  if (!core_.answering.Hears(node) && !core_.peers.NeedsRelay(node)) return false;
  return Supports(core_.metadata()->metadata, node, feature::kWithdrawals) ||
         !IsHeardByController(core_, node);
}

void Withdrawals::Poll(uint64_t id) {
  const auto found = waits_.find(id);
  if (found == waits_.end()) return;
  Wait& wait = found->second;
  std::erase_if(wait.unconfirmed, [this](NodeId node) { return !NeedsConfirmation(node); });
  if (wait.unconfirmed.empty() || core_.NowMs() >= wait.deadline_ms) return Finish(id);

  const auto view = core_.metadata();
  for (const NodeId node : wait.unconfirmed) {
    const bool can_confirm = Supports(view->metadata, node, feature::kWithdrawals);
    if (can_confirm && !wait.called.contains(node)) Call(id, node);
  }
  core_.scope.After(kWithdrawalPollNs, [this, id] { Poll(id); });
}

void Withdrawals::Call(uint64_t id, NodeId node) {
  waits_.at(id).called.insert(node);
  core_.peers.CallOrRelay<calls::ReachMetadata>(
      node, {waits_.at(id).end}, core_.scope.Bind([this, id, node](const absl::Status& reached) {
        const auto found = waits_.find(id);
        if (found == waits_.end()) return;
        Wait& wait = found->second;
        wait.called.erase(node);
        if (reached.ok()) wait.unconfirmed.erase(node);
        if (wait.unconfirmed.empty()) Finish(id);
      }));
}

void Withdrawals::Finish(uint64_t id) {
  auto finished = waits_.extract(id);
  Wait& wait = finished.mapped();
  if (wait.unconfirmed.empty()) return wait.done(absl::OkStatus());

  std::vector<std::string> names;
  names.reserve(wait.unconfirmed.size());
  for (const NodeId node : wait.unconfirmed) names.push_back(core_.NodeText(node));
  // Clients must not repeat it: a second removal would find nothing to remove, and succeed.
  wait.done(absl::FailedPreconditionError(base::StrCat(
      "the change is stored, but ", base::JoinItems(names, ", "),
      " did not confirm it and may still allow the former access; repair the fault that `cairn "
      "cluster why` names, or stop the node")));
}

void Withdrawals::Stop() {
  while (!waits_.empty()) Finish(waits_.begin()->first);
}

}  // namespace cairn::cluster

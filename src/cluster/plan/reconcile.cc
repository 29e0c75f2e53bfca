#include "cluster/plan/reconcile.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "cluster/plan/balance/balance.h"
#include "cluster/plan/reconcile/reconcile_round.h"

namespace cairn::cluster {
namespace {

std::set<NodeId> NodesThatTakeReplicas(const Metadata& metadata, const Observed& observed) {
  std::set<NodeId> nodes;
  for (const auto& [id, node] : metadata.nodes) {
    const bool active = node.state == NodeState::kActive && node.fence == Fence::kNone;
    const bool has_disk = !observed.HasLostDisk(id, metadata.settings.grace_ms);
    if (active && has_disk && observed.Hears(id)) nodes.insert(id);
  }
  return nodes;
}

bool IsHeld(const ReconcileRound& round) {
  return HoldLeftMs(round.metadata, round.observed.wall_ms) > 0;
}

// Takes half of the limits at most, so that a repair need not wait.
void BalanceReplicas(ReconcileRound& round, const ReplicaChanges& changes) {
  if (changes.moving >= kMaxMoves / 2 ||
      !WhyBalanceWaits(round.metadata, round.observed, round.now_ms).empty())
    return;
  const BalanceOptions options{.marks = round.marks,
                               .max_moves = kMaxMoves / 2 - changes.moving,
                               .evens_out = !IsHeld(round) && !changes.evacuating &&
                                            round.changed.empty() && changes.deferred == 0,
                               .copies = changes.copies,
                               .space = round.space ? &*round.space : nullptr};
  for (const ReplicaMove& move : Balance(round.metadata, round.observed, round.now_ms, options)) {
    if (round.changed.contains(move.group)) continue;
    std::vector<NodeId> replicas = round.metadata.FindPartition(move.group)->replicas;
    std::replace(replicas.begin(), replicas.end(), move.from, move.to);
    round.Move(move.group, std::move(replicas), move.reason);
  }
}

}  // namespace

std::string_view ToString(GossipStatus status) {
  switch (status) {
    case GossipStatus::kAlive:
      return "alive";
    case GossipStatus::kLeaving:
      return "leaving";
    case GossipStatus::kLeft:
      return "left";
    case GossipStatus::kFailed:
      return "failed";
    case GossipStatus::kUnknown:
      break;
  }
  return "unknown";
}

DiskSpace& ReconcileRound::Space() {
  if (!space) space.emplace(metadata, observed, now_ms, marks);
  return *space;
}

void ReconcileRound::Set(GroupId group, std::vector<NodeId> replicas) {
  changed.insert(group);
  plan.commands.emplace_back(SetReplicas{TopicOf(group), PartitionOf(group), std::move(replicas)});
}

void ReconcileRound::Move(GroupId group, std::vector<NodeId> replicas, MoveReason reason) {
  plan.moves.push_back(
      MoveBetween(group, metadata.FindPartition(group)->replicas, replicas, reason));
  Set(group, std::move(replicas));
}

ReconcilePlan Reconcile(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                        const ReconcileOptions& options) {
  ReconcileRound round{metadata, observed, now_ms,
                       options.marks.value_or(MarksOf(metadata.settings)),
                       NodesThatTakeReplicas(metadata, observed)};
  ReconcileNodes(round);
  RecoverQuorums(round);
  const ReplicaChanges changes = ReconcileReplicas(round);
  if (options.balances) BalanceReplicas(round, changes);
  const std::set<NodeId> may_lead = FitToLead(metadata, observed, round.usable);
  RelieveLeaders(round, may_lead);
  if (!metadata.settings.balance_paused) KeepLeadersInRacks(round, may_lead);
  const bool spreads = !metadata.settings.balance_paused && !IsHeld(round);
  if (spreads && round.plan.commands.empty() && changes.moving == 0) {
    SpreadLeaders(round, may_lead, changes.settled);
  }
  for (const auto& [group, view] : observed.groups) {
    if (group != kControllerGroup && metadata.FindPartition(group) == nullptr) {
      round.waits.NoteGroup(group, "its replicas are being deleted");
    }
  }
  round.plan.waits = round.waits.Take();
  return std::move(round.plan);
}

}  // namespace cairn::cluster

// The part of Reconcile that recovers partitions without loss (docs/adr/0055).
#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/plan/placement.h"
#include "cluster/plan/reconcile/reconcile_round.h"

namespace cairn::cluster {
namespace {

// The silent nodes that are on their way out of the cluster. A drain can be cancelled, so a node
// that is only being drained gets the grace time to return.
std::vector<NodeId> AbandonedNodes(const ReconcileRound& round) {
  const Metadata& metadata = round.metadata;
  std::vector<NodeId> nodes;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.state != NodeState::kDraining || round.IsReachable(id)) continue;
    const bool given_up = node.fence != Fence::kNone || metadata.IsReplaced(node);
    if (round.SilentMs(id) >= std::max(kLeaderlessMs, given_up ? 0 : metadata.settings.grace_ms)) {
      nodes.push_back(id);
    }
  }
  return nodes;
}

// Each replica checks its own log, too. This keeps nodes from being fenced in vain.
bool AreSurvivorsIntact(const ReconcileRound& round, GroupId group,
                        const PartitionRecovery& recovery, const std::vector<NodeId>& gone) {
  const auto damaged = round.observed.damaged.find(group);
  return std::ranges::all_of(recovery.voters, [&](NodeId node) {
    if (Contains(gone, node)) return true;
    return round.IsReachable(node) &&
           (damaged == round.observed.damaged.end() || !damaged->second.contains(node));
  });
}

// `cairn cluster recover` has told this node, but not the metadata, which nodes are lost.
void FenceLostNodes(ReconcileRound& round) {
  RecoverPartitions command{.nodes = {}, .fence = Fence::kLost};
  for (const NodeId id : round.observed.lost) {
    const NodeInfo* const node = round.metadata.FindNode(id);
    if (node != nullptr && node->is_member() && node->fence != Fence::kLost) {
      command.nodes.push_back(id);
    }
  }
  if (command.nodes.empty() || !Require(round.metadata, command.Needs(), command.nodes).ok())
    return;
  round.plan.commands.emplace_back(std::move(command));
}

void RetireCompletedRecoveries(ReconcileRound& round) {
  if (!Has(round.metadata, feature::kRetiredRecoveries)) return;
  for (const auto& [number, topic] : round.metadata.topics) {
    for (const PartitionInfo& partition : topic.partitions) {
      if (!IsRecoveryComplete(round.metadata, partition)) continue;
      round.plan.commands.emplace_back(RetireRecoveries());
      return;
    }
  }
}

}  // namespace

void RecoverQuorums(ReconcileRound& round) {
  FenceLostNodes(round);
  if (!Has(round.metadata, feature::kOnlineRecovery)) return;
  RetireCompletedRecoveries(round);

  RecoverPartitions command{.nodes = AbandonedNodes(round)};
  if (command.nodes.empty()) return;
  for (const auto& [number, topic] : round.metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const GroupId group = topic.group(i);
      const auto recovery = FindLosslessRecovery(topic.partitions[i], command.nodes);
      if (!recovery || recovery->voters == topic.partitions[i].recovery.voters) continue;

      const GroupView* const view = round.ViewOf(group);
      const bool is_led = view != nullptr && round.now_ms - view->reported_ms < kLeaderlessMs;
      const bool is_command_full = command.partitions.size() == kMaxPartitionsPerRecovery;
      if (is_led || is_command_full) continue;
      if (!AreSurvivorsIntact(round, group, *recovery, command.nodes)) continue;

      command.partitions.push_back({.topic = number, .partition = PartitionOf(group)});
      round.changed.insert(group);
      round.plan.moves.push_back(
          {.group = group, .from = recovery->dropped, .to = {}, .reason = MoveReason::kRepair});
    }
  }
  if (!command.partitions.empty()) round.plan.commands.emplace_back(std::move(command));
}

}  // namespace cairn::cluster

// The part of Reconcile that chooses the preferred leaders.
#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/reconcile/reconcile_round.h"

namespace cairn::cluster {

void RelieveLeaders(ReconcileRound& round, const std::set<NodeId>& may_lead) {
  const auto is_unfit = [&](NodeId node) {
    return round.usable.contains(node) && !may_lead.contains(node);
  };
  if (may_lead.size() == round.usable.size()) return;

  std::vector<LedPartition> partitions = LedPartitionsOf(round.metadata);
  std::map<NodeId, int64_t> leads;
  for (const LedPartition& partition : partitions) ++leads[partition.replicas.front()];
  size_t relieved = 0;
  for (LedPartition& partition : partitions) {
    const GroupId group = partition.group;
    std::vector<NodeId>& replicas = partition.replicas;
    const GroupView* const view = round.ViewOf(group);
    if (view == nullptr || round.changed.contains(group)) continue;

    // An election may choose any replica while the preferred leader is away.
    const bool stands_in = is_unfit(view->leader) && !round.IsReachable(replicas.front());
    if (!is_unfit(replicas.front()) && !stands_in) continue;

    std::optional<NodeId> best;
    for (const NodeId node : replicas) {
      if (!may_lead.contains(node) || !view->configuration.IsVoter(node)) continue;
      const bool leads_fewer = !best || leads[node] < leads[*best];
      if (view->KeepsUp(node) && leads_fewer) best = node;
    }
    // A node with a full disk has already handed over, and each handover interrupts writes.
    if (may_lead.contains(view->leader) && Contains(replicas, view->leader)) best = view->leader;
    if (!best) continue;

    const NodeId unfit = is_unfit(replicas.front()) ? replicas.front() : view->leader;
    const std::string_view why = WhyNotToLead(*round.metadata.FindNode(unfit), round.observed);
    round.plan.leaders.push_back(
        {group, *best, base::StrCat(round.metadata.NodeText(unfit), " should not lead: ", why)});

    ++leads[*best];
    std::stable_partition(replicas.begin(), replicas.end(), std::not_fn(is_unfit));
    MakeFirst(replicas, *best);
    round.Set(group, std::move(replicas));
    ++relieved;
    if (relieved == kMaxMoves) return;
  }
}

void KeepLeadersInRacks(ReconcileRound& round, const std::set<NodeId>& may_lead) {
  size_t moved = 0;
  for (const auto& [number, topic] : round.metadata.topics) {
    const auto preferred = PreferredLeadersOf(round.metadata, topic);
    for (size_t i = 0; preferred != nullptr && i < topic.partitions.size(); ++i) {
      const PartitionInfo& partition = topic.partitions[i];
      const GroupId group = topic.group(i);
      const GroupView* const view = round.ViewOf(group);
      if (view == nullptr || round.changed.contains(group) || partition.pinned_ms != 0) continue;
      if (round.IsReachable(partition.replicas.front()) || preferred->contains(view->leader))
        continue;

      const auto successor = std::ranges::find_if(partition.replicas, [&](NodeId node) {
        return preferred->contains(node) && may_lead.contains(node) &&
               view->configuration.IsVoter(node) && view->KeepsUp(node);
      });
      if (successor == partition.replicas.end()) continue;

      round.plan.leaders.push_back(
          {group, *successor, "the leader is outside the topic's leader racks"});
      std::vector<NodeId> replicas = partition.replicas;
      MakeFirst(replicas, *successor);
      round.Set(group, std::move(replicas));
      ++moved;
      if (moved == kMaxMoves) return;
    }
  }
}

void SpreadLeaders(ReconcileRound& round, const std::set<NodeId>& may_lead,
                   const std::set<GroupId>& settled) {
  std::vector<LedPartition> partitions = LedPartitionsOf(round.metadata);
  for (LedPartition& partition : partitions) {
    partition.fixed = partition.fixed || !settled.contains(partition.group);
  }
  for (const size_t i : BalanceLeaders(partitions, may_lead, kMaxMoves)) {
    const char* const why = partitions[i].preferred == nullptr
                                ? "the leaders are spread unevenly"
                                : "the leaders are spread over the topic's leader racks";
    round.plan.leaders.push_back({partitions[i].group, partitions[i].replicas.front(), why});
    round.Set(partitions[i].group, std::move(partitions[i].replicas));
  }
}

}  // namespace cairn::cluster

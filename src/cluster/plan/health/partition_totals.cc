#include "cluster/plan/health/partition_totals.h"

#include <algorithm>
#include <vector>

#include "cluster/plan/next_step.h"
#include "cluster/plan/recovery/voter_notes.h"

namespace cairn::cluster {
namespace {

// For an election and the leader's first report.
constexpr int64_t kFirstReportMs = 5'000;

bool IsMajorityHeard(const std::vector<NodeId>& nodes, const Observed& observed) {
  const auto heard =
      std::ranges::count_if(nodes, [&](NodeId node) { return observed.Hears(node); });
  return 2 * static_cast<size_t>(heard) > nodes.size();
}

}  // namespace

const GroupView* LiveViewOf(GroupId group, const Observed& observed, int64_t now_ms) {
  const GroupView* const view = observed.FreshViewOf(group, now_ms);
  if (view == nullptr || !observed.Hears(view->leader)) return nullptr;
  // A node that has been away since its report may not lead any more.
  if (observed.Of(view->leader).reachable_since_ms > view->reported_ms + kSilentMs) return nullptr;
  // A leader may reach voters that the controller does not.
  const bool just_reported = now_ms - view->reported_ms <= kSilentMs;
  return just_reported || IsMajorityHeard(VotersOf(view->configuration), observed) ? view : nullptr;
}

std::map<GroupId, GroupView> LiveViews(const Observed& observed, int64_t now_ms,
                                       size_t max_groups) {
  std::map<GroupId, GroupView> views;
  for (const auto& [group, view] : observed.groups) {
    if (views.size() == max_groups) break;
    if (LiveViewOf(group, observed, now_ms) != nullptr)
      views.emplace_hint(views.end(), group, view);
  }
  return views;
}

bool IsUnderReplicated(const Metadata& metadata, const Topic& topic, size_t partition,
                       const GroupView& view) {
  const std::vector<NodeId>& replicas = topic.partitions[partition].replicas;
  const auto in_sync = static_cast<size_t>(std::ranges::count_if(replicas, [&](NodeId node) {
    return view.configuration.IsVoter(node) && view.KeepsUp(node);
  }));
  return in_sync <
         std::max(replicas.size(), static_cast<size_t>(metadata.ReplicationFactor(topic)));
}

PartitionTotals CountPartitions(const Metadata& metadata, const Observed& observed,
                                int64_t now_ms) {
  PartitionTotals totals;
  for (const auto& [number, topic] : metadata.topics) {
    const bool is_new = now_ms - observed.since_ms < kFirstReportMs ||
                        observed.wall_ms - topic.created_ms < kFirstReportMs;
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const PartitionInfo& partition = topic.partitions[i];
      ++totals.partitions;
      if (partition.pinned_ms != 0) ++totals.pinned;
      if (const GroupView* const view = LiveViewOf(topic.group(i), observed, now_ms)) {
        if (IsUnderReplicated(metadata, topic, i, *view)) ++totals.under_replicated;
        if (!IsSettled(view->configuration, TargetOf(partition))) ++totals.moving;
      } else if (!is_new || !IsMajorityHeard(partition.replicas, observed)) {
        ++totals.offline;
        ++totals.under_replicated;
      }
    }
  }
  return totals;
}

}  // namespace cairn::cluster

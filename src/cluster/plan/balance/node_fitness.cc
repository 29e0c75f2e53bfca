#include "cluster/plan/balance/node_fitness.h"

#include <algorithm>
#include <cstdlib>
#include <vector>

namespace cairn::cluster {
namespace {

constexpr int32_t kUrgentGapPercent = 5;
constexpr int32_t kSpreadGapPercent = 15;
constexpr uint64_t kPeakFadeDivisor = 4096;  // for each report; they come every five seconds

}  // namespace

DiskMarks MarksOf(const ClusterSettings& settings) {
  const int32_t high = settings.disk_high_percent;
  // No disk gives replicas away then, so none needs a gap.
  if (high == 100) return {.high = high, .urgent = high, .spread = high};
  return {.high = high, .urgent = high - kUrgentGapPercent, .spread = high - kSpreadGapPercent};
}

bool IsAbove(uint64_t used_bytes, const DiskUse& disk, int32_t percent) {
  return static_cast<double>(used_bytes) * 100 > static_cast<double>(disk.size_bytes) * percent;
}

void NoteLogBytes(Observed& observed, GroupId group, uint64_t bytes) {
  observed.log_bytes[group] = bytes;
  uint64_t& peak = observed.peak_bytes[group];
  peak = std::max(bytes, peak - peak / kPeakFadeDivisor);
}

std::optional<uint64_t> LogBytesOf(const Observed& observed, GroupId group) {
  const auto size = observed.log_bytes.find(group);
  return size == observed.log_bytes.end() ? std::nullopt : std::optional(size->second);
}

uint64_t WeightOf(const Observed& observed, GroupId group) {
  const auto peak = observed.peak_bytes.find(group);
  return std::max(peak == observed.peak_bytes.end() ? 0 : peak->second, kMinReplicaWeight);
}

std::string_view WhyNotToLead(const NodeInfo& node, const Observed& observed) {
  if (node.demoted) return "demoted";
  const NodeObservation& seen = observed.Of(node.id);
  if (seen.disk_trouble) return "full or failing disk";
  return seen.slow_ms ? "slow disk" : "";
}

std::set<NodeId> FitToLead(const Metadata& metadata, const Observed& observed,
                           std::set<NodeId> nodes) {
  std::erase_if(nodes, [&](NodeId id) {
    const NodeInfo* const node = metadata.FindNode(id);
    return node == nullptr || !WhyNotToLead(*node, observed).empty();
  });
  return nodes;
}

void JudgeSlowDisks(Observed& observed, int64_t now_ms) {
  std::vector<NodeObservation*> measured;
  size_t slow = 0;
  for (auto& [id, seen] : observed.nodes) {
    if (seen.reachable && seen.sync_ms) measured.push_back(&seen);
    if (seen.reachable && seen.slow_ms) ++slow;
  }
  if (measured.empty()) return;

  std::ranges::stable_sort(measured, [](const NodeObservation* a, const NodeObservation* b) {
    return *a->sync_ms > *b->sync_ms;
  });
  const int64_t median_ms = *measured[measured.size() / 2]->sync_ms;
  const int64_t limit_ms = std::max(kSlowSyncMs, kSlowSyncFactor * median_ms);

  for (NodeObservation* const seen : measured) {
    seen->syncs_slowly = false;
    if (!seen->slow_ms) {
      if (*seen->sync_ms <= limit_ms || slow >= measured.size() / 3) continue;
      ++slow;
    } else if (*seen->sync_ms < limit_ms / 2) {
      if (now_ms - *seen->slow_ms >= kSlowDiskProbationMs) seen->slow_ms.reset();
      continue;
    }
    seen->slow_ms = now_ms;
    seen->syncs_slowly = true;
  }
}

// The clocks of two controllers may differ in either direction.
int64_t HoldLeftMs(const Metadata& metadata, int64_t wall_ms) {
  if (metadata.reassigned_ms == 0) return 0;
  return std::max<int64_t>(0, kManualHoldMs - std::abs(wall_ms - metadata.reassigned_ms));
}

}  // namespace cairn::cluster

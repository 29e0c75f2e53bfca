#include "cluster/rollback/unused_partitions.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cluster/peers/peer_calls.h"
#include "cluster/replicas/arranger.h"

namespace cairn::cluster {
namespace {

// The answer lists all replicas of a node.
constexpr int64_t kUnusedCheckPauseMs = 3'000;
// The configuration, which each founder writes by itself.
constexpr Index kFoundingIndex{1};

// The partition's other voter, if it was created with two, and they have never changed.
std::optional<NodeId> FindOtherFounder(const Metadata& metadata, GroupId group, NodeId self) {
  const PartitionInfo* const partition = metadata.FindPartition(group);
  if (partition == nullptr || partition->initial.size() != 2) return std::nullopt;
  const bool is_unchanged = partition->founders.size() == 2 &&
                            partition->recorded == VoterRecord() &&
                            partition->recovery == PartitionRecovery();
  if (!is_unchanged || !std::ranges::contains(partition->initial, self)) return std::nullopt;
  return partition->initial[partition->initial[0] == self ? 1 : 0];
}

bool HasAcknowledgedNothing(const ReplicaEnd& end) {
  const bool is_intact = end.history && !end.went_back() && !end.awaits_lost_entries;
  return is_intact && end.last.index == kFoundingIndex;
}

}  // namespace

void UnusedPartitions::Poll() {
  if (core_.NowMs() < next_check_ms_) return;

  const auto view = core_.controller->own_view();
  std::map<NodeId, MarkedReplicas> by_other;
  for (const auto& hosted : core_.host->Troubled()) {
    const auto& replica = hosted->replica;
    if (replica == nullptr || !replica->went_back()) continue;
    const bool is_empty = replica->log()->end_index() <= kFoundingIndex + 1;
    const auto other = FindOtherFounder(view->metadata, hosted->spec.group, core_.id());
    if (is_empty && other) by_other[*other][hosted->spec.group] = replica;
  }

  for (auto& [node, replicas] : by_other) {
    next_check_ms_ = core_.NowMs() + kUnusedCheckPauseMs;
    core_.peers.Call<calls::ListEnds>(
        node, {},
        core_.scope.Bind([this, other = node,
                          marked = std::move(replicas)](const absl::StatusOr<ReplicaEnds>& ends) {
          // A later poll asks again.
          if (ends.ok()) OnEnds(other, marked, *ends);
        }));
  }
}

void UnusedPartitions::OnEnds(NodeId other, const MarkedReplicas& marked, const ReplicaEnds& ends) {
  const auto view = core_.controller->own_view();
  for (const ReplicaEnd& end : ends.replicas) {
    const auto found = marked.find(end.group);
    if (found == marked.end() || !HasAcknowledgedNothing(end)) continue;

    const auto replica = found->second.lock();
    const bool is_still_marked =
        replica != nullptr && replica == core_.ReplicaOf(end.group) && replica->went_back();
    if (is_still_marked && FindOtherFounder(view->metadata, end.group, core_.id()) == other) {
      // No term beyond the other voter's can have had a leader.
      core_.arranger->Rebuild(end.group, {.term = end.term, .index = kFoundingIndex});
    }
  }
}

}  // namespace cairn::cluster

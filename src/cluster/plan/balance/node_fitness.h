// What a node is fit for: how much its disk may take, and whether it should lead. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "base/types.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"

namespace cairn::cluster {

// How full a disk is, in percent. The gaps keep replicas from going back and forth.
struct DiskMarks {
  int32_t high = 0;    // a fuller disk gives replicas away
  int32_t urgent = 0;  // a disk takes new replicas, and those that must move, up to this
  int32_t spread = 0;  // and up to this those that only even out the load
};
DiskMarks MarksOf(const ClusterSettings& settings);

// Whether `used_bytes` are more than `percent` of the disk.
bool IsAbove(uint64_t used_bytes, const DiskUse& disk, int32_t percent);

// Notes a leader's report of its log's size. Retention makes sizes swing, so their peak is kept,
// too. It fades by about a sixth in an hour.
void NoteLogBytes(Observed& observed, GroupId group, uint64_t bytes);
// A replica weighs its peak size and at least this much, so that empty partitions spread, too.
inline constexpr uint64_t kMinReplicaWeight = 16 << 20;
// On the leader's disk; nullopt: not reported yet.
std::optional<uint64_t> LogBytesOf(const Observed& observed, GroupId group);
uint64_t WeightOf(const Observed& observed, GroupId group);

// Why the node should not lead, in one word or two; empty when it may.
std::string_view WhyNotToLead(const NodeInfo& node, const Observed& observed);
// Those of `nodes` that may lead.
std::set<NodeId> FitToLead(const Metadata& metadata, const Observed& observed,
                           std::set<NodeId> nodes);

// A disk is slow when its test writes take longer than both of these.
inline constexpr int64_t kSlowSyncMs = 100;
inline constexpr int64_t kSlowSyncFactor = 5;  // times the median of the nodes
// It counts as slow until it has been below half of that for this long.
inline constexpr int64_t kSlowDiskProbationMs = 600'000;
// Updates NodeObservation::slow_ms. At most a third of the nodes count as slow.
void JudgeSlowDisks(Observed& observed, int64_t now_ms);

// While a node is too old for pins, an operator's move or transfer keeps the cluster from evening
// out the load for this long.
inline constexpr int64_t kManualHoldMs = 3'600'000;
// What is left of that time; 0: there is no hold.
int64_t HoldLeftMs(const Metadata& metadata, int64_t wall_ms);

}  // namespace cairn::cluster

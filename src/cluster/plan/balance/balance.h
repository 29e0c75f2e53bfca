// Balance: the replicas that should move so that the cluster is evenly loaded (docs/adr/0042).
//
// Pure and deterministic. The cost of a placement is a tuple, of which an earlier part always wins:
//
//   1 racks       pairs of a partition's replicas in one rack
//   2 full disks  bytes above the high mark of each disk
//   3 topics      the sum of squares of each topic's replicas on each node
//   4 weight      the sum of squares of the nodes' weights
//
// Every move or swap lowers it, so with fixed sizes the moves end. Rules 3 and 4 leave pinned
// partitions alone. Moves under way count as done.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/plan/balance/disk_space.h"
#include "cluster/plan/balance/move.h"
#include "cluster/plan/balance/node_fitness.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"

namespace cairn::cluster {

// A node gives and takes replicas once it has answered this controller for so long without a break.
inline constexpr int64_t kBalanceCalmMs = 30'000;
// Rule 4 moves a replica when its node is heavier than another by this share of the mean.
inline constexpr uint64_t kWeightGapPercent = 20;
// Rule 4 leaves a replica alone for this long after it has arrived, because sizes swing.
inline constexpr int64_t kSettleInMs = 3'600'000;

struct BalanceOptions {
  DiskMarks marks;
  size_t max_moves = 0;
  bool evens_out = true;  // rules 3 and 4 apply
  // Plans to the end, as if each move were done at once. Otherwise the moves can all begin now.
  bool preview = false;
  std::map<NodeId, size_t> copies = {};  // of large logs that nodes are receiving
  const DiskSpace* space = nullptr;      // with copies that the metadata does not have yet
};

std::vector<ReplicaMove> Balance(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                                 const BalanceOptions& options);

bool IsStable(NodeId node, const Observed& observed, int64_t now_ms);

// Why no replica may move for balance now; empty when they may.
std::string WhyBalanceWaits(const Metadata& metadata, const Observed& observed, int64_t now_ms);

}  // namespace cairn::cluster

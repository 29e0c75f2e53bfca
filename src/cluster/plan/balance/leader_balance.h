// Which replica of a partition should lead. Pure and deterministic.
#pragma once

#include <cstddef>
#include <memory>
#include <set>
#include <span>
#include <vector>

#include "base/types.h"
#include "cluster/plan/group_id.h"

namespace cairn::cluster {

struct LedPartition {
  GroupId group;
  std::vector<NodeId> replicas;  // the first one leads
  bool fixed = false;            // it counts, but keeps its leader
  // The nodes in the topic's leader racks, shared by its partitions. Null: it has no preference.
  std::shared_ptr<const std::set<NodeId>> preferred = nullptr;
};

void MakeFirst(std::vector<NodeId>& replicas, NodeId node);

// Moves leaders to their preferred nodes, where a partition has a usable replica on one.
// Evens out the leaders of each topic, and then the totals as far as no topic gets less even. Uses
// as few handovers as that takes, and only among the nodes in `usable`. Stops after `max_moves`, or
// a few more to end a chain. `partitions` are ordered by topic. Returns the indexes of those whose
// first replica has changed.
std::vector<size_t> BalanceLeaders(std::span<LedPartition> partitions,
                                   const std::set<NodeId>& usable, size_t max_moves);

}  // namespace cairn::cluster

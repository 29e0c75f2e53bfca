// The nodes that Metadata lists as the replicas of a partition.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <vector>

#include "base/types.h"

namespace cairn::kafka_rpc {

// Tools read the replication factor from the length of the list, and clients expect the leader in
// it. While replicas move, `replicas` may be longer than `factor`, or lack the leader (0: unknown).
// Replicas that are `lagging` are dropped first.
inline std::vector<NodeId> ListedReplicas(std::vector<NodeId> replicas, NodeId leader,
                                          const std::vector<NodeId>& lagging, size_t factor) {
  if (leader.value() != 0 && !std::ranges::contains(replicas, leader)) replicas.push_back(leader);
  const auto cost = [&](NodeId node) {
    return node == leader ? 2 : !std::ranges::contains(lagging, node) ? 1 : 0;
  };
  while (replicas.size() > factor) {
    const auto dropped = std::ranges::min_element(replicas.rbegin(), replicas.rend(), {}, cost);
    replicas.erase(std::next(dropped).base());
  }
  return replicas;
}

}  // namespace cairn::kafka_rpc

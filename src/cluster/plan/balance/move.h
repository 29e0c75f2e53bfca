// A move of a replica, and why it is made.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/types.h"

namespace cairn::cluster {

// The numbers travel between nodes.
enum class MoveReason : uint8_t {
  kUnknown = 0,  // an earlier controller began the move
  kRepair = 1,   // the node is dead
  kDrain = 2,
  kFactor = 3,  // the replication factor asks for more replicas, or fewer
  kOperator = 4,
  // The rules of Balance, in their order.
  kRacks = 5,
  kFullDisk = 6,
  kTopic = 7,
  kWeight = 8,
};
// One word for operators: "racks".
std::string_view ToString(MoveReason reason);

struct ReplicaMove {
  GroupId group;
  NodeId from;  // 0: a replica is added
  NodeId to;    // 0: a replica is removed
  MoveReason reason = MoveReason::kUnknown;

  friend bool operator==(const ReplicaMove&, const ReplicaMove&) = default;
};

// The first node that leaves and the first that joins when the replicas change.
ReplicaMove MoveBetween(GroupId group, const std::vector<NodeId>& before,
                        const std::vector<NodeId>& after, MoveReason reason);

}  // namespace cairn::cluster

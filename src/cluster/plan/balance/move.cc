#include "cluster/plan/balance/move.h"

#include "cluster/plan/placement.h"

namespace cairn::cluster {

std::string_view ToString(MoveReason reason) {
  switch (reason) {
    case MoveReason::kRepair:
      return "repair";
    case MoveReason::kDrain:
      return "drain";
    case MoveReason::kFactor:
      return "replication-factor";
    case MoveReason::kOperator:
      return "operator";
    case MoveReason::kRacks:
      return "racks";
    case MoveReason::kFullDisk:
      return "full-disk";
    case MoveReason::kTopic:
      return "topic";
    case MoveReason::kWeight:
      return "weight";
    case MoveReason::kUnknown:
      break;
  }
  return "unknown";
}

ReplicaMove MoveBetween(GroupId group, const std::vector<NodeId>& before,
                        const std::vector<NodeId>& after, MoveReason reason) {
  const auto only_in = [](const std::vector<NodeId>& these, const std::vector<NodeId>& others) {
    for (const NodeId node : these) {
      if (!Contains(others, node)) return node;
    }
    return NodeId();
  };
  return {.group = group,
          .from = only_in(before, after),
          .to = only_in(after, before),
          .reason = reason};
}

}  // namespace cairn::cluster

#include "kafka_rpc/topics/assignment.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/strings.h"
#include "kafka_rpc/gateway/gateway.h"

namespace cairn::kafka_rpc {
namespace {

kafka::Refusal Refused(std::string why) {
  return {kafka::ErrorCode::kInvalidReplicaAssignment, std::move(why)};
}

}  // namespace

bool NamesOnlyGateway(std::span<const int32_t> nodes) {
  return !nodes.empty() &&
         std::ranges::all_of(nodes, [](int32_t id) { return id == Gateway::kNodeId; });
}

std::optional<kafka::Refusal> ReadReplicas(const cluster::Metadata& metadata,
                                           std::span<const int32_t> nodes, size_t count,
                                           std::vector<NodeId>& replicas) {
  if (nodes.empty() || nodes.size() != count) {
    return Refused(base::StrCat("each partition needs ", count, " replicas, not ", nodes.size()));
  }
  for (const int32_t id : nodes) {
    const cluster::NodeInfo* node = metadata.FindNode(NodeId(id));
    if (node == nullptr || node->state != cluster::NodeState::kActive) {
      return Refused("there is no active " + metadata.NodeText(NodeId(id)));
    }
    if (std::ranges::contains(replicas, node->id)) {
      return Refused("two replicas of a partition on " + metadata.NodeText(NodeId(id)));
    }
    replicas.push_back(node->id);
  }
  return std::nullopt;
}

}  // namespace cairn::kafka_rpc

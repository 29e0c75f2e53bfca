// Replicas that a client of Kafka's wants on certain nodes.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "cluster/plan/metadata.h"
#include "kafka/error_code.h"

namespace cairn::kafka_rpc {

// Whether an assignment names only the one broker that some clients of a gateway see. The cluster
// then chooses the nodes.
bool NamesOnlyGateway(std::span<const int32_t> nodes);

// Reads the replicas of one partition into `replicas`: `count` different nodes that are active.
std::optional<kafka::Refusal> ReadReplicas(const cluster::Metadata& metadata,
                                           std::span<const int32_t> nodes, size_t count,
                                           std::vector<NodeId>& replicas);

}  // namespace cairn::kafka_rpc

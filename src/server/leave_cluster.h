// A node that leaves for good: the controller drains it, and the node waits for its removal.
//
// The node asks over the peers' connections, as for `cairn cluster drain`. Gossip never moves
// replicas (docs/adr/0011).
#pragma once

#include <cstdint>

#include "cluster/node/node.h"
#include "monitoring/logger.h"

namespace cairn::server {

// The longest that a stop waits for the removal. systemd kills a service after 90 s.
inline constexpr int64_t kLeaveMs = 60'000;

// Blocks for kLeaveMs at most, and logs the outcome. A node that is not drained in time stays
// draining: the other nodes rebuild its replicas from theirs. Returns at once for a node that is
// alone, or in no cluster.
void LeaveCluster(cluster::Node& node, monitoring::Logger& logger);

}  // namespace cairn::server

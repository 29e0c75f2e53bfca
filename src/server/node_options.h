// From the configuration of a server to the options of its node.
#pragma once

#include "cluster/node/node.h"
#include "server/memory_budget.h"
#include "server/server_config.h"

namespace cairn::server {

// All but what only the running server knows: the address of gossip, and the log for recoveries.
cluster::NodeOptions NodeOptionsFor(const ServerConfig& config, const MemoryBudget& memory,
                                    cluster::NodeDescription description);

}  // namespace cairn::server

// GET /may-stop: whether this node, or with `node=ID` another one, may be stopped now while all
// partitions go on. Needs the right to describe the cluster.
#pragma once

#include <optional>

#include "cluster/node/node.h"
#include "http/route_table.h"
#include "monitoring/guarded_routes.h"
#include "monitoring/own_hosts.h"

namespace cairn::server {

// 200 and "yes", or 503 and why not; 503, too, while there is no controller to ask. `node` outlives
// the routes.
void AddStopRoute(const monitoring::GuardedRoutes& routes, cluster::Node& node,
                  std::optional<monitoring::OwnHosts> own_hosts);

}  // namespace cairn::server

// GET /permissions.json: who the caller is, and which actions the policy allows on an object. The
// page uses it to show only usable controls, without adding denials to the audit log.
#pragma once

#include "http/route_table.h"
#include "monitoring/guarded_routes.h"
#include "monitoring/http_guard.h"
#include "monitoring/own_hosts.h"

namespace cairn::console {

// The route runs on the network's loop. `own_hosts` outlives it; nullptr accepts any host name.
void AddPermissionsRoute(const monitoring::GuardedRoutes& routes, monitoring::HttpGuard guard,
                         const monitoring::OwnHosts* own_hosts);

}  // namespace cairn::console

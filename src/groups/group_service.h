// The coordinator's end of group_calls.h.
#pragma once

#include <functional>

#include "cluster/peers/peers.h"
#include "groups/coordinators.h"

namespace cairn::groups {

// Serves the calls for clients that another node, or this one, has authorized. `find` runs on any
// thread, and returns null while the node starts.
void ServeGroupCalls(cluster::Peers& peers, const std::function<Coordinators*()>& find);

}  // namespace cairn::groups

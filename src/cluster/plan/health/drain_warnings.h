// What an operator should know about a drain that has begun. Pure.
#pragma once

#include <string>
#include <vector>

#include "base/types.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

// One sentence for each way in which the topics on the draining node will have fewer replicas than
// they ask for. Empty when enough nodes remain.
std::vector<std::string> DrainWarnings(const Metadata& metadata, NodeId draining);

}  // namespace cairn::cluster

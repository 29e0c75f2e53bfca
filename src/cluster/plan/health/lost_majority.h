// The error of a node that hears no majority of the controller's voters. Pure.
#pragma once

#include <set>
#include <vector>

#include "absl/status/status.h"
#include "base/types.h"
#include "cluster/plan/metadata.h"
#include "consensus/raft/configuration.h"

namespace cairn::cluster {

// The voters that are `silent`, if the others are no majority. Otherwise empty.
std::vector<NodeId> MissingMajority(const consensus::Configuration& configuration,
                                    const std::set<NodeId>& silent);

// UNAVAILABLE with NOT_LEADER. Names the `missing` voters, counts the partitions that have no
// majority among the nodes that are `heard`, and says what to do.
absl::Status LostMajorityError(const Metadata& metadata, const std::vector<NodeId>& missing,
                               const std::set<NodeId>& heard);

}  // namespace cairn::cluster

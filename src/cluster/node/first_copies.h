// The first copies of a replacement: the replicas of the node whose name it has taken. Until they
// are rebuilt, the next node that stops may cost a quorum or records.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "cluster/node/node_core.h"

namespace cairn::cluster {

// The nodes that `node` has replaced, including removed ones.
std::vector<NodeId> PredecessorsOf(const Metadata& metadata, const NodeInfo& node);

// UNAVAILABLE, with a count, while this node is a replacement and copies are missing. Partitions
// that only an operator can recover are not waited for. Thread-safe.
absl::Status FindMissingCopies(const NodeCore& core);

}  // namespace cairn::cluster

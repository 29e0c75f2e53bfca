// What the nodes of a cluster can be asked to know while it is upgraded.
//
// A node stops at a command, or at a member of the metadata, that its program does not know: it
// would diverge. So newer ones are written only when every node runs a program that knows them. A
// release that adds one raises its minor version.
#pragma once

#include "absl/status/status.h"
#include "cluster/plan/command.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

// Leaves out of `command` what an older node does not know and nothing depends on. Errors:
// FAILED_PRECONDITION with reason MIXED_VERSIONS, naming the older node, when something does depend
// on it. Dead nodes do not count: they learn the metadata anew, with a program that knows it.
absl::Status FitToAllNodes(const Metadata& metadata, Command& command);

// Whether every node knows logs that lack the records which compaction has removed.
bool KnowCompaction(const Metadata& metadata);

// Whether every node can coordinate a consumer group that has members of both group protocols.
bool KnowMixedGroups(const Metadata& metadata);

// Whether the node accepts may_begin_anywhere, from_kafka and append_time in a forwarded batch.
bool KnowsBatchFlags(const Metadata& metadata, NodeId node);

}  // namespace cairn::cluster

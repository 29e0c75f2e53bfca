// Keeps the gossip key of a cluster's directory and the keyrings of its nodes the same. The
// keyrings decide: a key that was removed from them never returns from a file. Blocking.
#pragma once

#include "absl/status/statusor.h"
#include "apps/setup/cluster_directory.h"
#include "cairn/admin.h"

namespace cairn::apps {

// Writes the cluster's primary key into the node files, if most nodes agree on it. Returns whether
// that has changed a file. Errors: those of the files, and of `admin`.
absl::StatusOr<bool> AdoptGossipKey(ClusterDirectory& directory, Admin& admin);

// Makes a new key the only one of all members, and writes it into the node files. Errors: also
// FAILED_PRECONDITION if a node does not take part, or gossip has other members.
absl::Status RotateGossipKey(ClusterDirectory& directory, Admin& admin);

// Errors: FAILED_PRECONDITION if the members accept several keys, as after an interrupted rotation.
absl::Status RequireOneGossipKey(const ClusterDirectory& directory, Admin& admin);

}  // namespace cairn::apps

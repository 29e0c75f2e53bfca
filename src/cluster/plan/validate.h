// What every piece of metadata must satisfy, whoever brings it: a command or a snapshot.
//
// These rules decide whether a command is applied, so all nodes must judge alike: a change here is
// a change of the metadata format.
#pragma once

#include <span>

#include "absl/status/status.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

inline constexpr size_t kMaxNodeNameBytes = 128;  // as in Serf
// "NAME.ID", which no other node has, unless an operator called one so: for a node whose name
// another one holds.
std::string NameWithId(std::string_view name, NodeId node);
inline constexpr size_t kMaxAddressBytes = 262;  // a DNS name, a colon, a port
inline constexpr size_t kMaxRackBytes = 255;
inline constexpr size_t kMaxVersionBytes = 64;
// The metadata, policy and all, is copied with each change of it.
inline constexpr size_t kMaxAccessModelBytes = 64 << 10;
inline constexpr size_t kMaxAccessPolicyBytes = 1 << 20;

// Errors of all: INVALID_ARGUMENT naming the value and the rule.
absl::Status ValidateDescription(const NodeDescription& description);
absl::Status ValidateAccessPolicy(const AccessPolicy& policy);
// 0 (automatic), or 1 to kMaxReplicationFactor and to the number of active nodes.
absl::Status ValidateFactor(const Metadata& metadata, int32_t factor);
// None, or one for each partition, up to kMaxFirstOffset.
absl::Status ValidateFirstOffsets(std::span<const Offset> offsets, size_t partitions);
// 1 to kMaxReplicationFactor different nodes of `metadata`, none of them removed.
absl::Status ValidateReplicas(const Metadata& metadata, std::span<const NodeId> replicas);

}  // namespace cairn::cluster

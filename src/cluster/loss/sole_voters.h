// Partitions that a recovery has left with one voter, although their topics ask for more replicas.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "broker/replica_host.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

// Whether such a partition may acknowledge a record. Errors: UNAVAILABLE if its topic has
// min.insync.replicas above 1.
absl::Status AdmitOnOneDisk(const Metadata& metadata, GroupId group);

// For `cairn cluster why`; "" if this node leads no such partition.
std::string SoleVoterTrouble(const Metadata& metadata, const broker::ReplicaHost& host);

}  // namespace cairn::cluster

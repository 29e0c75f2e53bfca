// Finds the partition to which a ProduceRequest writes (docs/adr/0099). Any thread.
#pragma once

#include "absl/status/statusor.h"
#include "base/types.h"
#include "log/v1/log.pb.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// Returns the partition that the request names, which may not exist, or chooses one for -1. Call it
// after the permission check. Errors, only for -1: INVALID_ARGUMENT with reason MALFORMED_BATCH if
// the keys belong to several partitions, or the request has a field that applies to one partition;
// NOT_FOUND for the topic; UNAVAILABLE while the node's partition count may be outdated.
absl::StatusOr<PartitionId> PartitionOf(const ServiceContext& context,
                                        const logapi::v1::ProduceRequest& request);

}  // namespace cairn::rpc

// Finds the partition to which a ProduceRequest writes (docs/adr/0099). Any thread.
#pragma once

#include "absl/status/statusor.h"
#include "base/types.h"
#include "cairn/v1/transactions.pb.h"
#include "log/v1/log.pb.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// True if PartitionOf returns `request.partition()`, whatever the topic's partition count.
bool HasFixedPartition(const logapi::v1::ProduceRequest& request);

// Lets the keys choose an omitted partition. Only for a request that was written in JSON, where an
// omitted partition cannot stand for an explicit 0.
void FollowKeysIfOmitted(logapi::v1::ProduceRequest& request);

// Returns the partition that the request names, which may not exist, or chooses one for -1. An
// omitted partition is 0. Call it after the permission check. Errors, unless HasFixedPartition:
// INVALID_ARGUMENT with reason MALFORMED_BATCH if the partition is omitted and a key belongs to
// another one than 0, or if it is -1 and the keys belong to several partitions, or the request has
// a field that applies to one partition; NOT_FOUND for the topic; UNAVAILABLE while the node's
// partition count may be outdated.
absl::StatusOr<PartitionId> PartitionOf(const ServiceContext& context,
                                        const logapi::v1::ProduceRequest& request);

// The same check for a batch of a transaction. Its keys never choose, because the client counts
// `base_sequence` for each partition.
absl::Status CheckOmittedPartition(const ServiceContext& context,
                                   const v1::WriteRecordsRequest::Batch& batch);

}  // namespace cairn::rpc

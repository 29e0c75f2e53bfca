// Finds where the last N committed records of partitions begin, by reading them on this node.
#pragma once

#include <cstdint>
#include <vector>

#include "groups/group_client.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// As GroupClient::FindOffsets, but each `offset` is where the last `count` records begin; for 0 it
// is the end. The references live until `done` runs, on some thread. Errors: also those of
// Partition::Read; DEADLINE_EXCEEDED once the caller no longer waits.
void FindLastRecords(const ServiceContext& context, const CallReport& report,
                     const std::vector<groups::FindOffsetsCall::Place>& places, uint64_t count,
                     groups::GroupClient::OffsetsDone done);

}  // namespace cairn::rpc

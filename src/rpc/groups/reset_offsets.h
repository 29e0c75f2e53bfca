// Storing offsets in the name of a group without members: as they are given, or by where they lie
// in the log.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "cairn/v1/groups.pb.h"
#include "groups/group_client.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// These call `done` once, on some thread. The references live until then. The caller may.
using GroupsDone = absl::AnyInvocable<void(absl::Status)>;

// Errors: FAILED_PRECONDITION with GROUP_IN_USE; those of the coordinator.
void StoreOffsets(groups::GroupClient& groups, const base::PoolUser& user, const std::string& group,
                  std::vector<groups::CommittedOffset> offsets, GroupsDone done);

// Errors: also NOT_FOUND for a topic or a partition; INVALID_ARGUMENT without a place.
void StartResetOffsets(const ServiceContext& context, const CallReport& report,
                       const v1::ResetOffsetsRequest& request, v1::ResetOffsetsResponse& response,
                       GroupsDone done);

}  // namespace cairn::rpc

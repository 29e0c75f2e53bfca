// What a group has read, what is left, and who reads it.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cairn/v1/groups.pb.h"
#include "groups/group_records.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// These call `done` once, on some thread. The references live until then. The caller may describe
// the group.

// What the group has committed, of the topics that there are and that the caller may describe.
void ReadVisibleOffsets(
    const ServiceContext& context, const CallReport& report, const groups::ReadOffsetsCall& asked,
    absl::AnyInvocable<void(absl::StatusOr<std::vector<groups::CommittedOffset>>)> done);

// Errors: NOT_FOUND with UNKNOWN_GROUP; UNAVAILABLE while a coordinator or a leader is missing.
void StartDescribeGroup(const ServiceContext& context, const CallReport& report,
                        const std::string& group, v1::DescribeGroupResponse& response,
                        absl::AnyInvocable<void(absl::Status)> done);

}  // namespace cairn::rpc

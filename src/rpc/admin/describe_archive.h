// How far the partitions are archived, as the nodes say that lead them.
#pragma once

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "cairn/v1/admin.pb.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// Asks every node. `done` runs once, on some thread; `context` and `response` live until then. What
// a node does not say is in the rows of the partitions that it leads. Errors: NOT_FOUND with
// UNKNOWN_TOPIC.
void StartDescribeArchive(const ServiceContext& context, const v1::DescribeArchiveRequest& request,
                          v1::DescribeArchiveResponse& response,
                          absl::AnyInvocable<void(absl::Status)> done);

// Has the leader of the partition do it. Errors: as of archive::RepairObject; UNAVAILABLE while
// nobody leads.
void StartRepairArchive(const ServiceContext& context, const v1::RepairArchiveRequest& request,
                        absl::AnyInvocable<void(absl::Status)> done);

}  // namespace cairn::rpc

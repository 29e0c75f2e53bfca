// Deletes the records before a place in partitions of a topic.
#pragma once

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "cairn/v1/admin.pb.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// `done` runs once, on some thread; all references live until then. Errors: as admin.proto says.
void StartDeleteRecords(const ServiceContext& context, const CallReport& report,
                        const v1::DeleteRecordsRequest& request,
                        v1::DeleteRecordsResponse& response,
                        absl::AnyInvocable<void(absl::Status)> done);

}  // namespace cairn::rpc

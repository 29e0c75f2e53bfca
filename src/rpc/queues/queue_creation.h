// Gives a new queue its settings and its dead-letter topic (docs/adr/0066). Any thread.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "cairn/v1/queues.pb.h"
#include "groups/share/acknowledgement.h"
#include "rpc/service_context.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {

// The handler of cairn.v1.Queues/Create. Its caller may alter the group's settings.
void CreateQueue(const ServiceContext& context, UnaryCall* call,
                 const v1::CreateQueueRequest* request, v1::CreateQueueResponse* response);

// For a queue that a worker's fetch of `partitions` has just created: adds the default dead-letter
// topic, with the worker's permissions. It changes nothing if the settings already decide about
// failed jobs. If it fails, the queue keeps its failed jobs, and its description says why. `report`
// lives until `done`, which may run before the function returns.
void AddDefaultDeadLetters(const ServiceContext& context, const CallReport& report,
                           const std::string& group,
                           const std::vector<groups::SharePartition>& partitions,
                           absl::AnyInvocable<void()> done);

}  // namespace cairn::rpc

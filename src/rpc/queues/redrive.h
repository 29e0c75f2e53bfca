// One step of a redrive: claims the queue's dead letters, reads some, appends their jobs, and then
// has the coordinator remember the letters of those that were appended, even if others have failed.
// In this order, an interruption loses no job, and only a failover or a crash repeats one.
#pragma once

#include "cairn/v1/queues.pb.h"
#include "groups/share/queue_report.h"
#include "rpc/unary_call.h"

namespace cairn::rpc {

// Ends the call, whose caller may redrive the queue. The messages belong to the call. Any thread.
void StartRedrive(const ServiceContext& context, UnaryCall& call, const groups::QueueReport& queue,
                  const v1::RedriveRequest& request, v1::RedriveResponse& response);

}  // namespace cairn::rpc

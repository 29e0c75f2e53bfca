// cairn.v1.Queues: the workers of share groups that use gRPC or plain HTTP.
#pragma once

#include "rpc/methods.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// `context` outlives the methods.
void AddQueueMethods(Methods& methods, const ServiceContext& context);

}  // namespace cairn::rpc

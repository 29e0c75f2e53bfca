// The methods of cairn.v1.Queues for operators.
#pragma once

#include "rpc/methods.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// `context` outlives the methods.
void AddQueueControlMethods(Methods& methods, const ServiceContext& context);

}  // namespace cairn::rpc

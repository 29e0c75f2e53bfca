// grpc.reflection.v1 and v1alpha: tells tools such as grpcurl what there is to call. For callers
// that the policy gives some right.
#pragma once

#include "rpc/call_guard.h"
#include "rpc/methods.h"
#include "rpc/readers.h"
#include "rpc/server_call.h"

namespace cairn::rpc {

// `security` and `workers` outlive the calls.
void AddReflection(Methods& methods, const Security& security, Readers& workers);

}  // namespace cairn::rpc

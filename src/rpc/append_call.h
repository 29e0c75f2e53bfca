// Connects the gRPC write handlers to operations/append.h.
#pragma once

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "log/v1/log.pb.h"
#include "operations/append.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// The result borrows from `request`.
operations::Append AppendOf(const logapi::v1::ProduceRequest& request);

// Calls `resume` once, on any thread: with OK when the node is ready to append, or with UNAVAILABLE
// if the server shuts down first.
void DeferAppend(const ServiceContext& context, absl::AnyInvocable<void(absl::Status)> resume);

}  // namespace cairn::rpc

// One unary Consume.
#pragma once

#include <string_view>

#include "rpc/consume_request.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// Fetches on a reader thread and answers `call`.
void StartConsume(const ServiceContext& context, ServerCall& call, std::string_view request);

// Errors: INTERNAL when the message is not a ConsumeRequest; those of ReadConsumeRequest.
absl::StatusOr<ConsumeInput> ParseConsumeRequest(std::string_view message);

}  // namespace cairn::rpc

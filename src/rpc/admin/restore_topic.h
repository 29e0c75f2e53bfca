// The past of a topic that begins above offset 0: what `cairn restore` asks for.
#pragma once

#include <optional>

#include "absl/status/statusor.h"
#include "broker/broker.h"
#include "cairn/v1/admin.pb.h"

namespace cairn::rpc {

// Nullopt for an ordinary topic. Errors: INVALID_ARGUMENT.
absl::StatusOr<std::optional<broker::TopicPast>> ReadTopicPast(
    const v1::CreateTopicRequest& request);

}  // namespace cairn::rpc

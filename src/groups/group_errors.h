// Turns a coordinator's error codes into errors with messages for gRPC clients.
#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "kafka/error_code.h"

namespace cairn::groups {

// `group` is the group of the request; "" if there are several.
absl::Status StatusOf(kafka::ErrorCode error, std::string_view group);

// For a request that takes a queue for a consumer group, or the reverse.
absl::Status OtherGroupType(std::string_view group);

// The client's error for a failed call to a coordinator on another node. A silent node gives
// UNAVAILABLE with NOT_LEADER, because another node will take over.
absl::Status Unanswered(std::string_view node, const absl::Status& why);

// True if the same call may succeed soon: coordinators change, and must read their log first.
bool IsPassing(kafka::ErrorCode error);
bool IsPassing(const absl::Status& status);

}  // namespace cairn::groups

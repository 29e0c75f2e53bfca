// Which partitions of a topic a request means.
#pragma once

#include <google/protobuf/repeated_field.h>

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "groups/group_calls.h"
#include "rpc/service_context.h"

namespace cairn::rpc {

// Those that `partitions` names, each once; all of the topic when it names none. Errors: NOT_FOUND
// for what there is not.
absl::StatusOr<std::vector<groups::FindOffsetsCall::Place>> PlacesOf(
    const ServiceContext& context, const std::string& topic,
    const google::protobuf::RepeatedField<int32_t>& partitions);

}  // namespace cairn::rpc

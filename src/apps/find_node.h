// Finds the node that a command's argument names.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "cairn/admin.h"

namespace cairn::apps {

// `text` is an ID or a name. Errors: NOT_FOUND, naming the known nodes; those of DescribeCluster.
absl::StatusOr<int32_t> FindNode(Admin& admin, const std::string& text);

}  // namespace cairn::apps

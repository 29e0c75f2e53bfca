// Splits the setting super_users into names. A certificate's name has commas of its own, and each
// wrong split would make another principal a super user. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace cairn::server {

// Names end at a line end, which separates the elements of a YAML list; at a semicolon before
// "User:", "Group:" or an attribute, as in Kafka; and at a comma, except between the attributes of
// a distinguished name. Errors: INVALID_ARGUMENT for a name that was evidently split before.
absl::StatusOr<std::vector<std::string>> ParseSuperUsers(std::string_view text);

// Text that ParseSuperUsers reads as the same names.
std::string ShowSuperUsers(const std::vector<std::string>& names);

}  // namespace cairn::server

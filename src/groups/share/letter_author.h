// The user who has directed a queue's dead letters, as cluster::kDeadLetterAuthor stores it.
//
// A queue may gain topics later, so the coordinator checks that user's permission for each topic
// before it copies jobs (docs/adr/0066).
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "cluster/plan/settings/group_settings.h"
#include "security/access.h"

namespace cairn::groups {

// `topics` are those that `caller` may read now. They need no further check.
std::string EncodeLetterAuthor(const security::Caller& caller, std::vector<std::string> topics);

// Settings without an author allow every topic. Errors: PERMISSION_DENIED.
absl::Status CheckLetterAuthor(
    const cluster::GroupSettings& settings, const std::string& topic,
    absl::FunctionRef<bool(const security::Caller&, const std::string&)> may_read);

}  // namespace cairn::groups

// The user who has directed a queue's dead letters, as cluster::kDeadLetterAuthor stores it.
//
// A queue may gain topics, and the user may lose permissions. So the coordinator checks them before
// it writes letters (docs/adr/0066).
#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "cluster/plan/settings/group_settings.h"
#include "security/access.h"

namespace cairn::groups {

// `topics` are those that `caller` may read now. Only they count if its identity is too long to be
// stored.
std::string EncodeLetterAuthor(const security::Caller& caller, std::vector<std::string> topics);

using TopicPermission = absl::FunctionRef<bool(const security::Caller&, const std::string& topic)>;
// Checks that the author may read `topic`, and write to the dead-letter topic. Settings without an
// author allow every topic. Errors: PERMISSION_DENIED.
absl::Status CheckLetterAuthor(const cluster::GroupSettings& settings, const std::string& topic,
                               TopicPermission may_read, TopicPermission may_write);

}  // namespace cairn::groups

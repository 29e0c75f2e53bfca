// The users with whose permissions a queue writes dead letters, as cluster::kDeadLetterAuthor
// stores them: the one who has directed the letters, and then those who have copied the queue
// without the right to speak for others. Commas separate them.
//
// A queue may gain topics, and a user may lose permissions. So the coordinator checks all of them
// before it writes letters (docs/adr/0066).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "cluster/plan/settings/group_settings.h"
#include "security/access.h"

namespace cairn::groups {

// `topics` are those that `caller` may read now. They count if its identity is too long to be
// stored.
std::string EncodeLetterAuthor(const security::Caller& caller, std::vector<std::string> topics);

// Adds `caller` to `authors`, unless one of them has the same identity. Errors: as
// NameLetterAuthors; FAILED_PRECONDITION if the result is too long.
absl::StatusOr<std::string> AddLetterAuthor(std::string_view authors,
                                            const security::Caller& caller,
                                            std::vector<std::string> topics);

// "alice, bob", for messages. Errors: INVALID_ARGUMENT for a text that no node has written.
absl::StatusOr<std::string> NameLetterAuthors(std::string_view authors);

using TopicPermission = absl::FunctionRef<bool(const security::Caller&, const std::string& topic)>;
// Checks that each author may read `topic`, and write to the dead-letter topic. Settings without an
// author allow every topic. Errors: PERMISSION_DENIED; as NameLetterAuthors.
absl::Status CheckLetterAuthors(const cluster::GroupSettings& settings, const std::string& topic,
                                TopicPermission may_read, TopicPermission may_write);

}  // namespace cairn::groups

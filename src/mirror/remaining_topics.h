// The group offsets of the mirror topics that a promotion or a rollback leaves out. An application
// that writes a promoted topic may read one of them, and its position must move with its results.
//
// All functions block, and have the errors of both clusters.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/topic.h"
#include "mirror/context.h"
#include "mirror/group_sync.h"

namespace cairn::mirror {

// The mirror topics, promoted or not, that have the source of `topics`, and are not among them.
absl::StatusOr<std::vector<broker::TopicInfo>> FindRemainingTopics(
    const Context& context, const std::vector<broker::TopicInfo>& topics);

// The offsets of the source's groups in these topics.
GroupSnapshot TakeSourceOffsets(const Context& context,
                                const std::vector<broker::TopicInfo>& topics);
// A line for each group that has not moved since `earlier`, and whose offsets are not copied yet.
absl::StatusOr<std::vector<std::string>> FindStoppedGroupsBehind(const Context& context,
                                                                 const GroupSnapshot& earlier);

// A line for each group that has read further in the read-only ones of `topics` here than at the
// source.
absl::StatusOr<std::vector<std::string>> FindGroupsAhead(
    const Context& context, const std::vector<broker::TopicInfo>& topics);
// Commits the offsets of those groups at the source, after which they follow it again. Errors: also
// MIRROR_WAITING while one has members there; MIRROR_STOPPED if a topic has diverged.
absl::Status CopyGroupsBack(const Context& context, const std::vector<broker::TopicInfo>& topics);

}  // namespace cairn::mirror

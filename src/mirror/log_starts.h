// Deletes the records of mirror topics that their source has deleted. Blocks.
#pragma once

#include <cstdint>
#include <map>

#include "absl/status/status.h"
#include "mirror/context.h"

namespace cairn::mirror {

// The source's log start, by partition. Only for partitions that are a prefix of their source.
using LogStarts = std::map<int32_t, uint64_t>;

// Does nothing in a topic that is only compacted. Returns the first error, after trying every
// partition.
absl::Status FollowLogStarts(const Context& context, const broker::TopicInfo& topic,
                             const LogStarts& starts);

}  // namespace cairn::mirror

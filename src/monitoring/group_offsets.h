// A consumer group's committed offsets, compared with the ends of the logs.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "cluster/node/node.h"
#include "groups/group_records.h"

namespace cairn::monitoring {

// The partition's high watermark; nullopt where this node has no replica that knows it.
std::optional<int64_t> KnownEnd(const cluster::Node& node, std::string_view topic,
                                int32_t partition);

// The records left to read. nullopt when the end is unknown, or the local replica is behind the
// group's offset.
std::optional<int64_t> LagOf(int64_t committed, std::optional<int64_t> end);

// Leaves out the offsets of deleted topics, because a recreated topic begins without offsets.
std::vector<groups::CommittedOffset> CurrentOffsets(const cluster::Node& node,
                                                    std::vector<groups::CommittedOffset> offsets);

}  // namespace cairn::monitoring

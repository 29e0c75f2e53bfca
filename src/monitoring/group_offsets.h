// How far a consumer group has read, beside how far there is to read.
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

// Records that are left; nullopt when the end is not known, or a replica that has not come as far
// as the group does not know how far behind it is.
std::optional<int64_t> LagOf(int64_t committed, std::optional<int64_t> end);

// Without those of topics that are gone: one that was made again begins without offsets.
std::vector<groups::CommittedOffset> CurrentOffsets(const cluster::Node& node,
                                                    std::vector<groups::CommittedOffset> offsets);

}  // namespace cairn::monitoring

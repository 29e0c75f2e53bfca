// How a command line refers to a node: by its name, or by its ID. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"

namespace cairn::cluster {

struct Metadata;

// The ID, if commands read `text` as one and not as a name.
std::optional<int32_t> ParseNodeId(std::string_view text);

// The argument that selects `node`: its name, such as "kafka-1". It is the ID if the name is
// unknown, belongs to several nodes, or would be read as an ID or a flag. `names` are by ID.
std::string NodeArgument(const std::map<int32_t, std::string>& names, int32_t node);
std::string NodeArgument(const Metadata& metadata, NodeId node);

}  // namespace cairn::cluster

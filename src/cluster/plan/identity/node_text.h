// How the cluster's messages refer to a node. Pure.
#pragma once

#include <functional>
#include <string>

#include "base/node_text.h"
#include "base/types.h"

namespace cairn::cluster {

using base::NodeText;

// Returns a NodeText, for code that does not know the names.
using NodeNamer = std::function<std::string(NodeId)>;
inline NodeNamer WithoutNames() {
  return [](NodeId node) { return NodeText(node); };
}

}  // namespace cairn::cluster

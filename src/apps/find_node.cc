#include "apps/find_node.h"

#include <charconv>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {

absl::StatusOr<int32_t> FindNode(Admin& admin, const std::string& text) {
  int32_t id = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), id);
  if (parsed.ec == std::errc() && parsed.ptr == text.data() + text.size() && id > 0) return id;
  CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster, admin.DescribeCluster());
  std::string names;
  // A wiped node comes back under its old name, so skip the dead node.
  const NodeInfo* found = nullptr;
  for (const NodeInfo& node : cluster.nodes) {
    names += base::StrCat(names.empty() ? "" : ", ", node.name);
    const bool better = found == nullptr || found->state == NodeState::kDead;
    if (node.name == text && better) found = &node;
  }
  if (found != nullptr) return found->id;
  return absl::NotFoundError(
      base::StrCat("the cluster has no node '", text, "'; known nodes: ", names));
}

}  // namespace cairn::apps

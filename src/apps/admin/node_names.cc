#include "apps/admin/node_names.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "apps/report.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/identity/node_argument.h"

namespace cairn::apps {

NodeNames NodeNames::Ask(Admin& admin, const std::string& topic) {
  auto listed = admin.ListNodeNames(topic);
  NodeNames names;
  names.error_ = listed.status();
  if (listed.ok()) names.names_ = *std::move(listed);
  return names;
}

absl::StatusOr<int32_t> NodeNames::Find(const std::string& text) const {
  if (const auto id = cluster::ParseNodeId(text)) return *id;
  if (!error_.ok()) {
    return absl::Status(error_.code(), base::StrCat(error_.message(), "; cannot look up the name '",
                                                    text, "', so specify the node's ID"));
  }

  std::vector<int32_t> found;
  std::string known;
  for (const auto& [id, name] : names_) {
    known += base::StrCat(known.empty() ? "" : ", ", name);
    if (name == text) found.push_back(id);
  }
  if (found.size() == 1) return found.front();
  if (found.empty()) {
    return absl::NotFoundError(
        base::StrCat("the cluster has no node '", text, "'; known nodes: ", known));
  }
  return absl::InvalidArgumentError(base::StrCat("nodes ", absl::StrJoin(found, " and "),
                                                 " have the name '", text,
                                                 "'; specify the ID. The lower one is older"));
}

std::string NodeNames::Text(int32_t node) const {
  const auto found = names_.find(node);
  return cluster::NodeText(NodeId(node), found == names_.end() ? "" : Printable(found->second));
}

std::string NodeNames::Text(std::span<const int32_t> nodes, std::string_view separator) const {
  std::string text;
  for (const int32_t node : nodes) text += base::StrCat(text.empty() ? "" : separator, Text(node));
  return text;
}

std::string NodeNames::Short(int32_t node) const {
  return Printable(cluster::NodeArgument(names_, node));
}

std::string NodeNames::Short(std::span<const int32_t> nodes, std::string_view separator) const {
  std::string text;
  for (const int32_t node : nodes) text += base::StrCat(text.empty() ? "" : separator, Short(node));
  return text;
}

cluster::NodeNamer NodeNames::namer() const {
  return [this](NodeId node) { return Text(node.value()); };
}

absl::StatusOr<FoundNode> ResolveNode(Admin& admin, const std::string& text) {
  const NodeNames names = NodeNames::Ask(admin);
  absl::StatusOr<int32_t> id = names.Find(text);
  if (absl::IsInvalidArgument(id.status())) {
    CAIRN_ASSIGN_OR_RETURN(const ClusterInfo cluster, admin.DescribeCluster());
    const auto living = std::ranges::find_if(cluster.nodes, [&text](const NodeInfo& node) {
      return node.name == text && node.state != NodeState::kDead;
    });
    if (living != cluster.nodes.end()) id = living->id;
  }
  CAIRN_RETURN_IF_ERROR(id.status());
  return FoundNode{.id = *id, .text = names.Text(*id)};
}

}  // namespace cairn::apps

// NodeNames: finds the node that a command's argument names, and names nodes in its output.
//
// A value; thread-compatible.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cairn/admin.h"
#include "cluster/plan/identity/node_text.h"

namespace cairn::apps {

class NodeNames {
 public:
  // Of anything with `nodes`, such as a ClusterInfo or a BalanceInfo.
  template <typename Info>
  static NodeNames Of(const Info& info) {
    NodeNames names;
    for (const auto& node : info.nodes) names.names_[node.id] = node.name;
    return names;
  }
  // As Admin::ListNodeNames. After an error, such as a missing permission, the output has only IDs,
  // and Find returns that error for a name.
  static NodeNames Ask(Admin& admin, const std::string& topic = {});

  // `text` is an ID or a name. Errors: NOT_FOUND, naming the known nodes; INVALID_ARGUMENT if
  // several nodes have the name.
  absl::StatusOr<int32_t> Find(const std::string& text) const;

  // "node 3 (kafka-1)".
  std::string Text(int32_t node) const;
  // The Text of each, separated by `separator`.
  std::string Text(std::span<const int32_t> nodes, std::string_view separator) const;
  // "kafka-1", or "3" if the name is unknown or ambiguous. Find accepts both.
  std::string Short(int32_t node) const;
  std::string Short(std::span<const int32_t> nodes, std::string_view separator) const;
  // Calls Text, and is valid as long as this object.
  cluster::NodeNamer namer() const;

 private:
  std::map<int32_t, std::string> names_;
  absl::Status error_;
};

struct FoundNode {
  int32_t id = 0;
  std::string text;  // as NodeNames::Text
};
// As NodeNames::Find. But a wiped node returns under its old name, so the name means the node that
// is not dead. Errors: also those of DescribeCluster.
absl::StatusOr<FoundNode> ResolveNode(Admin& admin, const std::string& text);

}  // namespace cairn::apps

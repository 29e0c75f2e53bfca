#include "cluster/plan/identity/node_argument.h"

#include <algorithm>
#include <charconv>

#include "base/strings.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

std::optional<int32_t> ParseNodeId(std::string_view text) {
  int32_t id = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), id);
  const bool is_id = parsed.ec == std::errc() && parsed.ptr == text.data() + text.size() && id > 0;
  return is_id ? std::optional(id) : std::nullopt;
}

std::string NodeArgument(const std::map<int32_t, std::string>& names, int32_t node) {
  const auto found = names.find(node);
  if (found == names.end()) return base::StrCat(node);

  const std::string& name = found->second;
  const bool is_read_as_name = !name.empty() && !name.starts_with('-') && !ParseNodeId(name);
  const auto holders =
      std::ranges::count_if(names, [&name](const auto& other) { return other.second == name; });
  return is_read_as_name && holders == 1 ? name : base::StrCat(node);
}

std::string NodeArgument(const Metadata& metadata, NodeId node) {
  std::map<int32_t, std::string> names;
  for (const auto& [id, info] : metadata.nodes) {
    if (info.is_member()) names[id.value()] = info.description.name;
  }
  return NodeArgument(names, node.value());
}

}  // namespace cairn::cluster

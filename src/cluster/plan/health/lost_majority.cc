#include "cluster/plan/health/lost_majority.h"

#include <algorithm>
#include <cstddef>
#include <string>

#include "base/error_info.h"
#include "base/strings.h"
#include "cluster/plan/health/network_faults.h"

namespace cairn::cluster {

std::vector<NodeId> MissingMajority(const consensus::Configuration& configuration,
                                    const std::set<NodeId>& silent) {
  std::vector<NodeId> missing;
  for (const NodeId node : silent) {
    if (configuration.IsVoter(node)) missing.push_back(node);
  }
  if (2 * missing.size() < configuration.voter_count()) missing.clear();
  return missing;
}

absl::Status LostMajorityError(const Metadata& metadata, const std::vector<NodeId>& missing,
                               const std::set<NodeId>& heard) {
  std::string names;
  std::string ids;
  for (const NodeId node : missing) {
    const char* const separator = names.empty() ? "" : node == missing.back() ? " and " : ", ";
    names += base::StrCat(separator, metadata.NodeText(node));
    ids += base::StrCat(ids.empty() ? "" : ",", node.value());
  }

  size_t partitions = 0;
  size_t stopped = 0;
  for (const auto& [number, topic] : metadata.topics) {
    for (const PartitionInfo& partition : topic.partitions) {
      const auto answering = std::ranges::count_if(
          partition.replicas, [&heard](NodeId node) { return heard.contains(node); });
      ++partitions;
      if (2 * static_cast<size_t>(answering) <= partition.replicas.size()) ++stopped;
    }
  }

  const bool one = missing.size() == 1;
  return base::MakeError(
      absl::StatusCode::kUnavailable,
      base::StrCat(
          "the cluster currently has no controller, because ", names, one ? " does" : " do",
          " not answer; unless this node is cut off from the others, changes to the cluster",
          stopped == 0
              ? ""
              : base::StrCat(" and writes to ", stopped, " of ", Plural(partitions, "partition")),
          " have stopped; restart ", one ? "that node" : "those nodes",
          " or repair the network; after a permanent loss, see `cairn cluster recover --help`"),
      base::reason::kNotLeader, {{"unreachable_nodes", ids}});
}

}  // namespace cairn::cluster

#include "cluster/plan/health/drain_warnings.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

#include "base/strings.h"
#include "cluster/plan/health/network_faults.h"
#include "cluster/plan/placement.h"

namespace cairn::cluster {
namespace {

std::string NameTopics(const std::vector<std::string>& names) {
  return base::StrCat("topic ", names.front(),
                      names.size() == 1 ? "" : " and " + Plural(names.size() - 1, "other"));
}

}  // namespace

std::vector<std::string> DrainWarnings(const Metadata& metadata, NodeId draining) {
  const size_t remaining = metadata.node_count(NodeState::kActive);
  const int32_t usual = metadata.settings.default_replication_factor;

  // By their replication factor from now on.
  std::map<int32_t, std::vector<std::string>> blocking;
  std::map<int32_t, std::vector<std::string>> shrinking;
  for (const auto& [name, number] : metadata.topic_names) {
    const Topic& topic = metadata.topics.at(number);
    const bool affected = std::ranges::any_of(topic.partitions, [&](const PartitionInfo& one) {
      return Contains(one.replicas, draining);
    });
    if (!affected) continue;
    const int32_t factor = metadata.ReplicationFactor(topic);
    if (static_cast<size_t>(factor) > remaining) {
      blocking[factor].push_back(name);
    } else if (topic.replication_factor == 0 && factor < usual) {
      shrinking[factor].push_back(name);
    }
  }

  std::vector<std::string> warnings;
  warnings.reserve(blocking.size() + shrinking.size());
  for (const auto& [factor, names] : blocking) {
    warnings.push_back(
        base::StrCat(NameTopics(names), names.size() == 1 ? " needs " : " need ",
                     Plural(static_cast<size_t>(factor), "replica"), ", but the cluster will have ",
                     Plural(remaining, "active node"),
                     "; the drain waits until you add a node or lower the replication factor"));
  }
  for (const auto& [factor, names] : shrinking) {
    warnings.push_back(base::StrCat(NameTopics(names), " will have ",
                                    Plural(static_cast<size_t>(factor), "replica"), " instead of ",
                                    usual, " until you add a node"));
  }
  return warnings;
}

}  // namespace cairn::cluster

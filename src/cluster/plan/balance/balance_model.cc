#include "cluster/plan/balance/balance_model.h"

#include <algorithm>
#include <map>
#include <string>

#include "cluster/plan/balance/node_fitness.h"
#include "cluster/plan/placement.h"

namespace cairn::cluster {
namespace {

// Advances `at` to the entry of `group`, for callers that visit the groups in their order.
template <typename Map>
const typename Map::mapped_type* SeekGroup(const Map& map, typename Map::const_iterator& at,
                                           GroupId group) {
  while (at != map.end() && at->first < group) ++at;
  return at != map.end() && at->first == group ? &at->second : nullptr;
}

}  // namespace

BalanceModel::BalanceModel(const Metadata& metadata, const Observed& observed) {
  std::map<NodeId, size_t> indexes;
  std::map<std::string, size_t> racks;
  for (const auto& [id, info] : metadata.nodes) {
    if (info.state != NodeState::kActive) continue;
    const NodeObservation& seen = observed.Of(id);
    indexes[id] = nodes.size();
    nodes.push_back({.id = id,
                     .rack = racks.try_emplace(RackOf(info), racks.size()).first->second,
                     .disk = seen.disk,
                     .slow = seen.slow_ms.has_value(),
                     .used_bytes = seen.disk ? seen.disk->other_bytes() : 0});
  }

  partitions.reserve(static_cast<size_t>(metadata.partition_count()));
  auto next_size = observed.log_bytes.begin();
  auto next_peak = observed.peak_bytes.begin();
  for (const auto& [number, topic] : metadata.topics) {
    const auto factor = static_cast<size_t>(metadata.ReplicationFactor(topic));
    topic_starts.push_back(partitions.size());
    leader_nodes.push_back(PreferredLeadersOf(metadata, topic));

    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const std::vector<NodeId>& replicas = topic.partitions[i].replicas;
      const uint64_t* const bytes = SeekGroup(observed.log_bytes, next_size, topic.group(i));
      const uint64_t* const peak = SeekGroup(observed.peak_bytes, next_peak, topic.group(i));
      const size_t index = partitions.size();
      Partition& partition = partitions.emplace_back();
      partition.group = topic.group(i);
      partition.topic = topic_starts.size() - 1;
      partition.bytes = bytes == nullptr ? 0 : *bytes;
      partition.weight = std::max(peak == nullptr ? 0 : *peak, kMinReplicaWeight);

      for (const NodeId id : replicas) {
        const auto active = indexes.find(id);
        if (active == indexes.end()) continue;
        partition.nodes.push_back(active->second);
        Node& node = nodes[active->second];
        node.partitions.push_back(index);
        node.weight += WeightOf(index);
        node.used_bytes += partition.bytes;
      }

      partition.fixed =
          bytes == nullptr || replicas.size() != factor || partition.nodes.size() != factor;
      partition.preferred = leader_nodes.back().get();
      partition.pinned = topic.partitions[i].pinned_ms != 0;
    }
  }
  topic_starts.push_back(partitions.size());
}

std::span<const size_t> BalanceModel::PartitionsOn(size_t node, size_t topic) const {
  const std::vector<size_t>& all = nodes[node].partitions;
  const auto first = std::lower_bound(all.begin(), all.end(), topic_starts[topic]);
  const auto last = std::lower_bound(first, all.end(), topic_starts[topic + 1]);
  return {all.data() + (first - all.begin()), static_cast<size_t>(last - first)};
}

bool BalanceModel::Holds(size_t node, size_t partition) const {
  const auto& holders = partitions[partition].nodes;
  return std::find(holders.begin(), holders.end(), node) != holders.end();
}

bool BalanceModel::LeavesLeaderRacks(size_t partition, size_t from, size_t to) const {
  const Partition& info = partitions[partition];
  if (info.preferred == nullptr) return false;
  const auto is_preferred = [&](size_t node) { return info.preferred->contains(nodes[node].id); };
  return is_preferred(from) && !is_preferred(to) &&
         std::ranges::count_if(info.nodes, is_preferred) == 1;
}

size_t BalanceModel::InRackOf(size_t node, size_t partition, size_t except) const {
  size_t count = 0;
  for (const size_t other : partitions[partition].nodes) {
    if (other != except && nodes[other].rack == nodes[node].rack) ++count;
  }
  return count;
}

void BalanceModel::Move(size_t partition, size_t from, size_t to) {
  auto& holders = partitions[partition].nodes;
  std::replace(holders.begin(), holders.end(), from, to);
  Node& giver = nodes[from];
  giver.partitions.erase(std::ranges::lower_bound(giver.partitions, partition));
  giver.weight -= WeightOf(partition);
  giver.used_bytes -= partitions[partition].bytes;
  Node& taker = nodes[to];
  taker.partitions.insert(std::ranges::lower_bound(taker.partitions, partition), partition);
  taker.weight += WeightOf(partition);
  taker.used_bytes += partitions[partition].bytes;
}

}  // namespace cairn::cluster

#include "cluster/plan/placement.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/split_mix.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/leader_racks.h"
#include "cluster/plan/validate.h"

namespace cairn::cluster {

Placement::Placement(const Metadata& metadata, std::set<NodeId> candidates,
                     const Observed& observed)
    : candidates_(std::move(candidates)) {
  const int32_t mark = MarksOf(metadata.settings).urgent;
  for (const auto& [id, node] : metadata.nodes) {
    Load& load = loads_[id];
    load.rack = RackOf(node);
    const NodeObservation& seen = observed.Of(id);
    if (seen.disk && IsAbove(seen.disk->used_bytes, *seen.disk, mark)) load.room = Room::kLittle;
    if (seen.disk_trouble) load.room = Room::kNone;
  }
  for (const auto& [number, topic] : metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const uint64_t weight = WeightOf(observed, topic.group(i));
      for (const NodeId node : topic.partitions[i].replicas) {
        loads_[node].weight += weight;
        ++loads_[node].of_topic[number];
      }
    }
  }
}

std::optional<NodeId> Placement::Choose(TopicNumber topic, const std::vector<NodeId>& others,
                                        uint64_t salt, const std::set<NodeId>& full,
                                        uint64_t weight) {
  std::map<std::string, int64_t> rack_use;
  for (const NodeId node : others) ++rack_use[loads_[node].rack];
  std::optional<NodeId> best;
  std::tuple<Room, int64_t, int64_t, uint64_t, uint64_t> best_cost;
  for (const NodeId node : candidates_) {
    if (Contains(others, node) || full.contains(node)) continue;
    Load& load = loads_[node];
    const std::tuple cost(
        load.room, rack_use[load.rack], load.of_topic[topic], load.weight,
        base::SplitMix64(salt ^ base::SplitMix64(static_cast<uint64_t>(node.value()))));
    if (best.has_value() && cost >= best_cost) continue;
    best = node;
    best_cost = cost;
  }
  if (best.has_value()) {
    loads_[*best].weight += weight;
    ++loads_[*best].of_topic[topic];
  }
  return best;
}

namespace {

// `partitions` of the topic `own`, from `first` on.
absl::StatusOr<std::vector<std::vector<NodeId>>> Place(const Metadata& metadata,
                                                       const std::set<NodeId>& candidates,
                                                       TopicNumber own, int32_t first,
                                                       int32_t partitions, int32_t factor,
                                                       const Observed& observed) {
  if (partitions < 1 || partitions > broker::kMaxPartitionsPerTopic) {
    return absl::InvalidArgumentError(base::StrCat("a topic must have 1 to ",
                                                   broker::kMaxPartitionsPerTopic,
                                                   " partitions, not ", partitions));
  }
  CAIRN_RETURN_IF_ERROR(ValidateFactor(metadata, factor));
  if (candidates.empty()) return absl::UnavailableError("no reachable node can hold a topic");
  const int32_t wanted = factor > 0 ? factor : metadata.settings.default_replication_factor;
  const size_t replicas = std::min(static_cast<size_t>(wanted), candidates.size());

  std::set<NodeId> may_lead = FitToLead(metadata, observed, candidates);
  if (may_lead.empty()) may_lead = candidates;
  std::vector<LedPartition> all = LedPartitionsOf(metadata);
  std::map<NodeId, std::pair<int64_t, int64_t>> leads;  // of this topic, and of all
  for (LedPartition& partition : all) {
    partition.fixed = true;
    if (TopicOf(partition.group) == own) ++leads[partition.replicas.front()].first;
    ++leads[partition.replicas.front()].second;
  }
  Placement placement(metadata, candidates, observed);
  std::vector<LedPartition> added;
  for (int32_t i = 0; i < partitions; ++i) {
    const GroupId group = GroupOf(own, PartitionId(first + i));
    std::vector<NodeId> nodes;
    while (nodes.size() < replicas) nodes.push_back(*placement.Choose(own, nodes, group.value()));
    MakeFirst(nodes, *std::ranges::min_element(nodes, {}, [&](NodeId node) {
                return std::pair(!may_lead.contains(node), leads[node]);
              }));
    ++leads[nodes.front()].first;
    ++leads[nodes.front()].second;
    added.push_back({.group = group, .replicas = std::move(nodes)});
  }
  const auto begin =
      all.insert(std::ranges::lower_bound(all, added.front().group, {}, &LedPartition::group),
                 added.begin(), added.end());
  BalanceLeaders(all, may_lead, added.size());
  std::vector<std::vector<NodeId>> placed;
  placed.reserve(added.size());
  for (auto one = begin; one != begin + partitions; ++one) placed.push_back(one->replicas);
  return placed;
}

}  // namespace

absl::StatusOr<std::vector<std::vector<NodeId>>> PlaceTopic(const Metadata& metadata,
                                                            const std::set<NodeId>& candidates,
                                                            int32_t partitions, int32_t factor,
                                                            const Observed& observed) {
  return Place(metadata, candidates, metadata.next_topic, 0, partitions, factor, observed);
}

absl::StatusOr<std::vector<std::vector<NodeId>>> PlaceMore(const Metadata& metadata,
                                                           const std::set<NodeId>& candidates,
                                                           const Topic& topic, int32_t partitions,
                                                           const Observed& observed) {
  return Place(metadata, candidates, topic.number, static_cast<int32_t>(topic.partitions.size()),
               partitions, topic.replication_factor, observed);
}

std::shared_ptr<const std::set<NodeId>> PreferredLeadersOf(const Metadata& metadata,
                                                           const Topic& topic) {
  const std::vector<std::string_view> racks = broker::LeaderRacksOf(topic.settings);
  if (racks.empty()) return nullptr;
  std::set<NodeId> nodes;
  for (const auto& [id, node] : metadata.nodes) {
    if (std::ranges::contains(racks, node.description.rack)) nodes.insert(id);
  }
  return std::make_shared<const std::set<NodeId>>(std::move(nodes));
}

std::vector<LedPartition> LedPartitionsOf(const Metadata& metadata) {
  std::vector<LedPartition> partitions;
  for (const auto& [number, topic] : metadata.topics) {
    const auto preferred = PreferredLeadersOf(metadata, topic);
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const PartitionInfo& partition = topic.partitions[i];
      partitions.push_back({.group = topic.group(i),
                            .replicas = partition.replicas,
                            .fixed = partition.pinned_ms != 0,
                            .preferred = preferred});
    }
  }
  return partitions;
}

}  // namespace cairn::cluster

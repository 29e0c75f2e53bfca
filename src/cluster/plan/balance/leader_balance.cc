#include "cluster/plan/balance/leader_balance.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

namespace cairn::cluster {
namespace {

// Evens out the leaders of a range of partitions, by chains of handovers.
class LeaderChains {
 public:
  LeaderChains(std::span<LedPartition> partitions, const std::set<NodeId>& usable)
      : partitions_(partitions),
        many_topics_(TopicOf(partitions.front().group) != TopicOf(partitions.back().group)) {
    for (const NodeId node : usable) leads_[node] = 0;
    for (size_t i = 0; i < partitions.size(); ++i) {
      const NodeId leader = partitions[i].replicas.front();
      if (!usable.contains(leader)) continue;
      ++leads_[leader];
      if (many_topics_) ++of_topic_[{TopicOf(partitions[i].group), leader}];
      if (!partitions[i].fixed) led_by_[leader].push_back(i);
    }
  }

  // Adds the changed partitions to `changed`, as `first` plus their index.
  void Run(size_t first, size_t max_moves, std::set<size_t>& changed) {
    for (size_t i = 0; i < partitions_.size() && changed.size() < max_moves; ++i) {
      if (MoveToPreferred(i)) changed.insert(first + i);
    }
    while (changed.size() < max_moves) {
      // Each chain lowers the sum of squares, so this ends.
      const std::vector<Hand> chain = FindChain();
      if (chain.empty()) return;
      for (const Hand& hand : chain) {
        HandOver(hand);
        changed.insert(first + hand.partition);
      }
    }
  }

 private:
  struct Hand {
    size_t partition;
    NodeId to;
  };

  bool MayLead(const LedPartition& partition, NodeId node) const {
    if (!leads_.contains(node)) return false;
    if (partition.preferred == nullptr || partition.preferred->contains(node)) return true;
    return std::ranges::none_of(partition.replicas, [&](NodeId other) {
      return partition.preferred->contains(other) && leads_.contains(other);
    });
  }

  // Returns whether the leader has changed.
  bool MoveToPreferred(size_t index) {
    const LedPartition& partition = partitions_[index];
    const NodeId leader = partition.replicas.front();
    if (partition.fixed || !leads_.contains(leader) || MayLead(partition, leader)) return false;

    const NodeId to = *std::ranges::min_element(partition.replicas, {}, [&](NodeId node) {
      return MayLead(partition, node) ? leads_.at(node) : INT64_MAX;
    });
    HandOver({index, to});
    return true;
  }

  void HandOver(const Hand& hand) {
    LedPartition& partition = partitions_[hand.partition];
    const NodeId from = partition.replicas.front();
    std::erase(led_by_[from], hand.partition);
    led_by_[hand.to].push_back(hand.partition);
    --leads_[from];
    ++leads_[hand.to];
    --of_topic_[{TopicOf(partition.group), from}];
    ++of_topic_[{TopicOf(partition.group), hand.to}];
    MakeFirst(partition.replicas, hand.to);
  }

  bool KeepsTopicEven(size_t partition, NodeId from, NodeId to) const {
    const auto count = [&](NodeId node) {
      const auto found = of_topic_.find({TopicOf(partitions_[partition].group), node});
      return found == of_topic_.end() ? 0 : found->second;
    };
    return !many_topics_ || count(from) > count(to);
  }

  std::vector<Hand> FindChain() const {
    std::vector<std::pair<NodeId, int64_t>> heavy_first(leads_.begin(), leads_.end());
    std::ranges::stable_sort(heavy_first,
                             [](const auto& a, const auto& b) { return a.second > b.second; });
    for (const auto& [heavy, leads] : heavy_first) {
      if (leads - heavy_first.back().second < 2) break;
      if (std::vector<Hand> chain = ChainFrom(heavy); !chain.empty()) return chain;
    }
    return {};
  }

  // The shortest chain from `heavy` to a node that leads at least two less: breadth first over
  // "leads a partition of which the other has a replica". Empty: there is none.
  std::vector<Hand> ChainFrom(NodeId heavy) const {
    std::map<NodeId, std::pair<NodeId, size_t>> reached_from;  // the node before, the partition
    std::vector<NodeId> queue = {heavy};
    for (size_t head = 0; head < queue.size(); ++head) {
      const NodeId from = queue[head];
      const auto led = led_by_.find(from);
      if (led == led_by_.end()) continue;

      for (const size_t partition : led->second) {
        for (const NodeId to : partitions_[partition].replicas) {
          const bool is_reached = to == heavy || reached_from.contains(to);
          if (is_reached || !MayLead(partitions_[partition], to)) continue;
          if (!KeepsTopicEven(partition, from, to)) continue;
          reached_from[to] = {from, partition};
          queue.push_back(to);
          if (leads_.at(to) > leads_.at(heavy) - 2) continue;

          std::vector<Hand> chain;
          for (NodeId node = to; node != heavy; node = reached_from[node].first) {
            chain.push_back({reached_from[node].second, node});
          }
          return chain;
        }
      }
    }
    return {};
  }

  const std::span<LedPartition> partitions_;
  const bool many_topics_;
  std::map<NodeId, int64_t> leads_;
  std::map<std::pair<TopicNumber, NodeId>, int64_t> of_topic_;
  std::map<NodeId, std::vector<size_t>> led_by_;  // without the fixed partitions
};

}  // namespace

void MakeFirst(std::vector<NodeId>& replicas, NodeId node) {
  const auto at = std::find(replicas.begin(), replicas.end(), node);
  std::rotate(replicas.begin(), at, at + 1);
}

std::vector<size_t> BalanceLeaders(std::span<LedPartition> partitions,
                                   const std::set<NodeId>& usable, size_t max_moves) {
  std::set<size_t> changed;
  for (size_t first = 0, end = 0; first < partitions.size(); first = end) {
    const TopicNumber topic = TopicOf(partitions[first].group);
    size_t movable = 0;
    for (; end < partitions.size() && TopicOf(partitions[end].group) == topic; ++end) {
      if (!partitions[end].fixed) ++movable;
    }
    if (movable == 0 || end - first < 2) continue;
    LeaderChains(partitions.subspan(first, end - first), usable).Run(first, max_moves, changed);
  }
  if (!partitions.empty()) LeaderChains(partitions, usable).Run(0, max_moves, changed);
  return {changed.begin(), changed.end()};
}

}  // namespace cairn::cluster

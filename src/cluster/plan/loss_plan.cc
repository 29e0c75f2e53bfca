#include "cluster/plan/loss_plan.h"

#include <algorithm>
#include <utility>

#include "cluster/plan/placement.h"

namespace cairn::cluster {
namespace {

using EndsByNode = std::map<NodeId, const ReplicaEnd*>;

class LossPlanner {
 public:
  LossPlanner(const Metadata& metadata, const std::map<NodeId, ReplicaEnds>& ends,
              const std::set<NodeId>& without)
      : metadata_(metadata), ends_(ends), without_(without) {}

  std::optional<LossDecision> Decide(GroupId group, const EndsByNode& replicas) const {
    for (const auto& [node, end] : replicas) {
      if (end->awaits_archive) return LossDecision{.source = node, .end = *end, .awaited = {}};
    }
    // A standby cannot be elected.
    const auto best = std::ranges::max_element(replicas, {}, [](const auto& replica) {
      return std::pair(Contains(replica.second->voters, replica.first), replica.second->last);
    });
    LossDecision decision{.source = best->first, .end = *best->second, .awaited = {}};
    size_t intact = 0;
    size_t suspect = 0;
    for (const auto& [node, end] : replicas) {
      if (end->last > decision.end.last) decision.awaited.push_back(node);
      if (Contains(decision.end.voters, node)) ++(end->awaits_lost_entries ? suspect : intact);
    }
    const size_t majority = decision.end.voters.size() / 2 + 1;
    if (intact >= majority) return std::nullopt;
    if (intact + suspect < majority) return WithoutMajority(group, replicas);
    for (const NodeId node : Silent(group, replicas, decision.end)) {
      if (!without_.contains(node)) decision.awaited.push_back(node);
    }
    return decision;
  }

  bool IsGivenUp(NodeId id) const {
    const NodeInfo* const node = metadata_.FindNode(id);
    const bool banned = node != nullptr && (node->fence == Fence::kLost || !node->is_member());
    return banned || (without_.contains(id) && !ends_.contains(id));
  }

 private:
  // The best log may have lost the configuration that added a replica.
  std::set<NodeId> Silent(GroupId group, const EndsByNode& replicas, const ReplicaEnd& best) const {
    std::set<NodeId> silent(best.voters.begin(), best.voters.end());
    if (const PartitionInfo* const partition = metadata_.FindPartition(group)) {
      silent.insert(partition->replicas.begin(), partition->replicas.end());
    }
    for (const auto& [node, end] : replicas) silent.erase(node);
    return silent;
  }

  std::optional<LossDecision> WithoutMajority(GroupId group, const EndsByNode& replicas) const {
    const auto best = std::ranges::max_element(replicas, {}, [](const auto& replica) {
      return std::pair(replica.second->last, Contains(replica.second->voters, replica.first));
    });
    if (best->second->voters.empty()) return std::nullopt;  // no log has an entry
    LossDecision decision{.source = best->first, .end = *best->second, .awaited = {}};
    for (const auto& [node, end] : replicas)
      decision.end.term = std::max(decision.end.term, end->term);
    for (const NodeId node : Silent(group, replicas, decision.end)) {
      const bool is_lost = group != kControllerGroup && IsGivenUp(node);
      (is_lost ? decision.lost : decision.awaited).push_back(node);
    }
    if (!decision.awaited.empty()) decision.lost.clear();
    if (decision.awaited.empty() && decision.lost.empty()) return std::nullopt;
    return decision;
  }

  const Metadata& metadata_;
  const std::map<NodeId, ReplicaEnds>& ends_;
  const std::set<NodeId>& without_;
};

}  // namespace

std::vector<LossDecision> PlanLoss(const Metadata& metadata,
                                   const std::map<NodeId, ReplicaEnds>& ends,
                                   const std::set<NodeId>& without) {
  std::map<GroupId, EndsByNode> groups;
  for (const auto& [node, of_node] : ends) {
    for (const ReplicaEnd& end : of_node.replicas) groups[end.group][node] = &end;
  }
  const LossPlanner planner(metadata, ends, without);
  std::vector<LossDecision> decisions;
  for (const auto& [group, replicas] : groups) {
    if (auto decision = planner.Decide(group, replicas)) decisions.push_back(*std::move(decision));
  }
  for (const auto& [number, topic] : metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto given_up = [&](NodeId node) { return planner.IsGivenUp(node); };
      if (groups.contains(topic.group(i)) ||
          !std::ranges::all_of(topic.partitions[i].replicas, given_up)) {
        continue;
      }
      decisions.push_back(
          {.source = {}, .end = {.group = topic.group(i), .last = {}}, .awaited = {}});
    }
  }
  return decisions;
}

void KeepTopic(const Metadata& metadata, TopicNumber topic, std::vector<LossDecision>& decisions) {
  const auto is_other = [topic](const LossDecision& one) {
    return TopicOf(one.end.group) != topic;
  };
  std::map<NodeId, std::set<std::string>> needed_by;
  for (const LossDecision& one : decisions) {
    const PartitionInfo* const partition = metadata.FindPartition(one.end.group);
    if (partition == nullptr || !is_other(one)) continue;
    for (const auto* nodes : {&partition->replicas, &one.end.voters}) {
      for (const NodeId node : *nodes)
        needed_by[node].insert(metadata.FindTopic(TopicOf(one.end.group))->name);
    }
  }
  std::erase_if(decisions, is_other);
  for (LossDecision& one : decisions) {
    std::set<std::string> affected;
    for (const NodeId node : one.lost) affected.merge(std::exchange(needed_by[node], {}));
    one.affected_topics.assign(affected.begin(), affected.end());
  }
}

std::optional<RecoverPartitions> RecoveryOf(const std::vector<LossDecision>& decisions) {
  RecoverPartitions command{.nodes = {}, .fence = Fence::kLost};
  for (const LossDecision& decision : decisions) {
    if (decision.lost.empty() || !decision.continues() ||
        command.partitions.size() == kMaxPartitionsPerRecovery)
      continue;
    for (const NodeId node : decision.lost) {
      if (!Contains(command.nodes, node)) command.nodes.push_back(node);
    }
    command.partitions.push_back({.topic = TopicOf(decision.end.group),
                                  .partition = PartitionOf(decision.end.group),
                                  .source = decision.source,
                                  .term = decision.end.term.value() + kUnseenTerms});
  }
  if (command.partitions.empty()) return std::nullopt;
  return command;
}

}  // namespace cairn::cluster

#include "cluster/plan/recovery/loss_plan.h"

#include <algorithm>
#include <utility>

#include "cluster/plan/placement.h"
#include "cluster/plan/recovery/log_histories.h"

namespace cairn::cluster {
namespace {

using EndsByNode = std::map<NodeId, const ReplicaEnd*>;

bool AnyWentBack(const EndsByNode& replicas) {
  return std::ranges::any_of(replicas, [](const auto& one) { return one.second->went_back(); });
}

Term HighestTerm(const EndsByNode& replicas) {
  Term term;
  for (const auto& [node, end] : replicas) term = std::max(term, end->term);
  return term;
}

// A replica from a time when it voted alone may have elected itself after the restore. Its last
// entry then says nothing about its age.
bool IsFormerSoleVoter(NodeId node, const EndsByNode& replicas) {
  const ReplicaEnd& own = *replicas.at(node);
  if (!own.went_back() || own.voters != std::vector{node}) return false;
  return std::ranges::any_of(replicas, [&own](const auto& one) {
    const ReplicaEnd& other = *one.second;
    return other.history && other.voters != own.voters &&
           other.history->configuration_index > own.history->configuration_index;
  });
}

// Voters that went back in time may lack what a standby has received from them.
std::optional<NodeId> FindNewerStandby(const EndsByNode& replicas, const LossDecision& of_voters) {
  const ReplicaEnd& voter = of_voters.end;
  const bool may_have_led = voter.went_back() && voter.voters == std::vector{of_voters.source};
  std::optional<NodeId> newest;
  for (const auto& [node, end] : replicas) {
    const bool is_standby = !end->voters.empty() && !Contains(end->voters, node);
    const bool is_newer =
        may_have_led ? end->end_offset >= voter.end_offset : end->last > voter.last;
    const bool is_newest = !newest || end->last > replicas.at(*newest)->last;
    if (is_standby && is_newer && is_newest) newest = node;
  }
  return newest;
}

// An empty log cannot vote, because it knows no members.
bool CanElectSource(const LossDecision& decision, const EndsByNode& replicas) {
  const std::vector<NodeId>& voters = decision.end.voters;
  const auto able = std::ranges::count_if(voters, [&](NodeId node) {
    return replicas.contains(node) && !Contains(decision.rebuilt, node);
  });
  return Contains(voters, decision.source) && 2 * static_cast<size_t>(able) > voters.size();
}

class LossPlanner {
 public:
  LossPlanner(const Metadata& metadata, const std::map<NodeId, ReplicaEnds>& ends,
              const std::set<NodeId>& without)
      : metadata_(metadata), ends_(ends), without_(without) {}

  std::optional<LossDecision> Decide(GroupId group, const EndsByNode& replicas) const {
    for (const auto& [node, end] : replicas) {
      if (end->awaits_archive) return LossDecision{.source = node, .end = *end, .awaited = {}};
    }
    const EndsByNode candidates = Candidates(replicas);
    // A standby cannot be elected.
    const auto best = std::ranges::max_element(candidates, {}, [](const auto& replica) {
      return std::pair(Contains(replica.second->voters, replica.first), replica.second->last);
    });
    LossDecision decision{.source = best->first, .end = *best->second, .awaited = {}};
    for (const auto& [node, end] : candidates) {
      if (end->last > decision.end.last) decision.awaited.push_back(node);
    }

    size_t intact = 0;
    size_t suspect = 0;
    for (const auto& [node, end] : replicas) {
      if (Contains(decision.end.voters, node)) ++(end->awaits_lost_entries ? suspect : intact);
    }
    const size_t majority = decision.end.voters.size() / 2 + 1;
    if (intact >= majority) return std::nullopt;
    if (intact + suspect < majority) return WithoutMajority(group, replicas);

    AwaitSilent(group, replicas, decision);
    if (!AnyWentBack(replicas)) return decision;
    if (const auto standby = FindNewerStandby(candidates, decision)) {
      decision = {.source = *standby, .end = *replicas.at(*standby), .awaited = {}};
      decision.continues_alone = true;
      decision.end.term = HighestTerm(replicas);
      AwaitSilent(group, replicas, decision);
      return decision;
    }

    decision.end.term = Term(HighestTerm(replicas).value() + kUnseenTerms);
    for (const auto& [node, end] : replicas) {
      if (IsOutdated(group, node, *end, decision)) decision.rebuilt.push_back(node);
    }
    decision.continues_alone = !CanElectSource(decision, replicas);
    return decision;
  }

  // As Decide, but no committed entry is given up unless `kept` has another history.
  std::optional<LossDecision> DecideOrKeep(GroupId group, const EndsByNode& replicas,
                                           NodeId kept) const {
    std::optional<LossDecision> decision = Decide(group, replicas);
    if (decision && decision->source != NodeId() && !decision->end.awaits_archive) {
      for (const auto& [node, end] : replicas) {
        if (!end->history || HasEntriesOf(decision->end, *end, end->history->committed)) continue;
        decision->has_two_histories = true;
        if (!Contains(decision->awaited, node)) decision->awaited.push_back(node);
      }
    }

    const bool has_conflict = std::ranges::any_of(replicas, [](const auto& one) {
      return one.second->history && one.second->history->has_conflict;
    });
    if (!replicas.contains(kept)) return decision;
    const bool chooses =
        has_conflict || (decision && decision->has_two_histories) || FindDivergence(replicas);
    return chooses ? Keep(kept, group, replicas) : decision;
  }

  bool IsGivenUp(NodeId id) const {
    const NodeInfo* const node = metadata_.FindNode(id);
    const bool banned = node != nullptr && (node->fence == Fence::kLost || !node->is_member());
    return banned || (without_.contains(id) && !ends_.contains(id));
  }

 private:
  LossDecision Keep(NodeId kept, GroupId group, const EndsByNode& replicas) const {
    const ReplicaEnd& chosen = *replicas.at(kept);
    LossDecision decision{.source = kept, .end = chosen, .awaited = {}};
    for (const auto& [node, end] : replicas) {
      const bool continues_it = end->last > decision.end.last &&
                                HasEntriesOf(*end, decision.end, decision.end.last.index);
      if (!continues_it) continue;
      decision.source = node;
      decision.end = *end;
    }

    size_t intact = 0;
    for (const auto& [node, end] : replicas) {
      const Index known =
          end->history && !end->went_back() ? end->history->committed : end->last.index;
      if (!HasEntriesOf(decision.end, *end, known) || IsOutdated(group, node, *end, decision)) {
        decision.rebuilt.push_back(node);
      } else if (!end->awaits_lost_entries && Contains(decision.end.voters, node)) {
        ++intact;
      }
    }

    // The nodes of a controller's group that went back wait for a leader, and do not vote.
    const bool lacks_controller =
        group == kControllerGroup && 2 * intact <= decision.end.voters.size();
    decision.continues_alone = lacks_controller || !CanElectSource(decision, replicas);
    decision.end.term = Term(HighestTerm(replicas).value() + kUnseenTerms);
    AwaitSilent(group, replicas, decision);
    return decision;
  }

  // Whether a log that went back cannot catch up. Other replicas may have dropped the tombstones
  // and markers that it lacks, it may have led, or it may stand in for that of another topic.
  bool IsOutdated(GroupId group, NodeId node, const ReplicaEnd& end,
                  const LossDecision& decision) const {
    if (!end.went_back() || end.last == decision.end.last || group == kControllerGroup)
      return false;
    return IsCompacted(group) || end.voters == std::vector{node} || end.last.index <= Index(1);
  }

  static EndsByNode Candidates(const EndsByNode& replicas) {
    EndsByNode candidates = replicas;
    std::erase_if(candidates,
                  [&replicas](const auto& one) { return IsFormerSoleVoter(one.first, replicas); });
    return candidates;
  }

  bool IsCompacted(GroupId group) const {
    const Topic* const topic = metadata_.FindTopic(TopicOf(group));
    return topic != nullptr && broker::MayLackRecords(topic->settings);
  }

  void AwaitSilent(GroupId group, const EndsByNode& replicas, LossDecision& decision) const {
    for (const NodeId node : Silent(group, replicas, decision.end)) {
      if (!without_.contains(node)) decision.awaited.push_back(node);
    }
  }

  // A log that went back in time may name voters that have left the partition since.
  bool HasLeft(GroupId group, NodeId node) const {
    const PartitionInfo* const partition = metadata_.FindPartition(group);
    if (partition == nullptr || Contains(partition->replicas, node)) return false;
    const NodeInfo* const info = metadata_.FindNode(node);
    return ends_.contains(node) || info == nullptr || !info->is_member();
  }

  // The best log may have lost the configuration that added a replica.
  std::set<NodeId> Silent(GroupId group, const EndsByNode& replicas, const ReplicaEnd& best) const {
    std::set<NodeId> silent(best.voters.begin(), best.voters.end());
    if (const PartitionInfo* const partition = metadata_.FindPartition(group)) {
      silent.insert(partition->replicas.begin(), partition->replicas.end());
    }
    for (const auto& [node, end] : replicas) silent.erase(node);
    if (best.went_back()) std::erase_if(silent, [&](NodeId node) { return HasLeft(group, node); });
    return silent;
  }

  std::optional<LossDecision> WithoutMajority(GroupId group, const EndsByNode& replicas) const {
    const EndsByNode candidates = Candidates(replicas);
    const auto best = std::ranges::max_element(candidates, {}, [](const auto& replica) {
      return std::pair(replica.second->last, Contains(replica.second->voters, replica.first));
    });
    LossDecision decision{.source = best->first, .end = *best->second, .awaited = {}};
    const std::set<NodeId> silent = Silent(group, replicas, decision.end);
    const bool is_only_rollback =
        best->second->went_back() && silent.empty() && group != kControllerGroup;
    if (best->second->voters.empty()) {  // no log has an entry
      decision.source = NodeId();
      return is_only_rollback ? std::optional(decision) : std::nullopt;
    }

    decision.end.term = HighestTerm(replicas);
    for (const NodeId node : silent) {
      const bool is_lost = group != kControllerGroup && IsGivenUp(node);
      if (is_lost) {
        decision.lost.push_back(node);
      } else {
        decision.awaited.push_back(node);
      }
    }
    if (!decision.awaited.empty()) decision.lost.clear();
    decision.continues_alone = !decision.lost.empty() || is_only_rollback;
    if (decision.awaited.empty() && !decision.continues_alone) return std::nullopt;
    return decision;
  }

  const Metadata& metadata_;
  const std::map<NodeId, ReplicaEnds>& ends_;
  const std::set<NodeId>& without_;
};

}  // namespace

std::vector<LossDecision> PlanLoss(const Metadata& metadata,
                                   const std::map<NodeId, ReplicaEnds>& ends,
                                   const std::set<NodeId>& without, NodeId kept) {
  const std::map<GroupId, EndsByNode> groups = EndsByGroup(ends);
  const LossPlanner planner(metadata, ends, without);

  std::vector<LossDecision> decisions;
  for (const auto& [group, replicas] : groups) {
    if (auto decision = planner.DecideOrKeep(group, replicas, kept))
      decisions.push_back(*std::move(decision));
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
    const bool needs_recovery =
        decision.continues_alone && decision.continues() && decision.end.group != kControllerGroup;
    if (!needs_recovery || command.partitions.size() == kMaxPartitionsPerRecovery) continue;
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

// The part of Reconcile that repairs, drains, grows and shrinks the replica sets of partitions.
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cluster/plan/controller_target.h"
#include "cluster/plan/health/stop_check.h"
#include "cluster/plan/next_step.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/reconcile/reconcile_round.h"
#include "cluster/plan/recovery/voter_notes.h"

namespace cairn::cluster {
namespace {

std::vector<NodeId> Without(std::vector<NodeId> nodes, NodeId node) {
  std::erase(nodes, node);
  return nodes;
}

// A round stops looking for moves after this many have met a busy node, which bounds its time.
constexpr size_t kMaxDeferredChoices = 1'000;

class ReplicaReconciler {
 public:
  explicit ReplicaReconciler(ReconcileRound& round) : round_(round) {}

  ReplicaChanges Run() {
    CheckControllerGroup();
    CheckPartitions();
    return std::move(result_);
  }

 private:
  // What a partition needs, the most urgent first.
  enum class Need { kReplaceDead, kGrow, kDrain, kShrink };
  struct Change {
    Need need;
    GroupId group;
    NodeId node;  // the replica that is replaced; 0: their number changes
  };

  // "; N of its M replicas are damaged …", when that is why there is no leader.
  std::string TooManyDamaged(GroupId group, size_t replicas) const {
    const auto damaged = observed_.damaged.find(group);
    if (damaged == observed_.damaged.end()) return "";
    return base::StrCat("; the logs of ", damaged->second.size(), " of its ",
                        Plural(replicas, "replica"),
                        " are damaged and cannot vote: bring healthy replicas back online; if too "
                        "few remain, see `cairn cluster accept-loss`");
  }

  // "; these replicas are silent: …". During a move, they include those that are to go.
  std::string NameSilent(const PartitionInfo& partition) const {
    std::vector<NodeId> holders = partition.replicas;
    for (const NodeId node : PossibleVotersOf(metadata_, partition)) {
      if (!Contains(holders, node)) holders.push_back(node);
    }
    std::string silent;
    for (const NodeId node : holders) {
      if (round_.IsReachable(node)) continue;
      silent += silent.empty() ? "; these replicas are silent: " : ", ";
      silent += metadata_.NodeText(node);
    }
    return silent;
  }

  // "; …", when the partition has no quorum among the nodes that answer.
  std::string HowToRecover(const PartitionInfo& partition) const {
    // A restart does not help a node behind a broken link.
    const auto runs = [this](NodeId node) {
      return round_.IsReachable(node) || observed_.Of(node).heard_by != NodeId();
    };
    const auto running = static_cast<size_t>(std::ranges::count_if(partition.replicas, runs));
    if (2 * running > partition.replicas.size()) return "";
    return "; restart them; if they are permanently lost: cairn cluster accept-loss --help";
  }

  // Most of the replicas are on silent nodes, of which each has a line of its own.
  bool IsToldWithNodes(const PartitionInfo& partition) const {
    const auto silent =
        static_cast<size_t>(std::ranges::count_if(partition.replicas, [this](NodeId node) {
          return !round_.IsReachable(node) && !round_.MustGo(node);
        }));
    return silent > 0 && 2 * (partition.replicas.size() - silent) <= partition.replicas.size();
  }

  void NoteDamage(GroupId group) {
    const auto damaged = observed_.damaged.find(group);
    if (damaged == observed_.damaged.end()) return;
    for (const auto& [node, words] : damaged->second) {
      round_.waits.NoteGroup(
          group, base::StrCat("its replica on ", metadata_.NodeText(node), " is damaged: ", words));
    }
  }

  // `replaced`: nodes that must go are replaced, which is told where it is done.
  void NoteNext(GroupId group, const StepPlan& next, bool replaced) {
    if (next.silent.value() != 0) {
      // A node that only the leader does not hear has no line of its own at first.
      const bool told =
          replaced || (!round_.IsReachable(next.silent) && !round_.MustGo(next.silent));
      if (!told) round_.waits.NoteGroup(group, next.waits_for, next.cause);
    } else if (!next.waits_for.empty()) {
      round_.waits.NoteGroup(group, next.waits_for, next.cause);
    } else if (next.step && !next.step->to_verify.empty()) {
      round_.waits.NoteGroup(group, DescribeVerification(*next.step));
    } else if (next.step && next.step->kind != MembershipStep::Kind::kTransfer) {
      round_.waits.NoteGroup(group, "its membership is changing");
    }
  }

  // Such a leader can neither learn of a new replica nor commit a step, so its view would blame
  // others. Returns whether that was noted.
  bool NoteTroubledLeader(GroupId group, const GroupView& view, const StepPlan& next) {
    const bool is_misleading = next.silent != NodeId() ? round_.IsReachable(next.silent)
                                                       : next.step && !next.step->to_verify.empty();
    if (!is_misleading || !observed_.Of(view.leader).disk_trouble) return false;
    round_.waits.NoteGroup(
        group, base::StrCat("its membership is changing, but its leader, ",
                            metadata_.NodeText(view.leader), ", has a full or failing disk"));
    return true;
  }

  std::string DescribeVerification(const MembershipStep& step) const {
    for (const NodeId node : step.witnesses) {
      if (!observed_.Of(node).disk_trouble) continue;
      return base::StrCat("its membership is changing, but ", metadata_.NodeText(node),
                          " has a full or failing disk");
    }
    return "its membership is changing: the replicas that remain are being verified";
  }

  void CheckControllerGroup() {
    NoteDamage(kControllerGroup);
    const GroupView* view = round_.ViewOf(kControllerGroup);
    if (view == nullptr) return;
    const StepPlan next =
        NextStep(*view, ControllerTarget(metadata_, observed_), metadata_.node_namer());
    // The partitions with replicas there say that no other node can take its place.
    NoteNext(kControllerGroup, next, /*replaced=*/metadata_.ReplicasOn(next.silent) > 0);
  }

  void CheckPartitions() {
    for (const auto& [number, topic] : metadata_.topics) {
      for (size_t i = 0; i < topic.partitions.size(); ++i) {
        CheckPartition(topic, topic.group(i), topic.partitions[i]);
      }
    }
    std::stable_sort(changes_.begin(), changes_.end(),
                     [](const Change& a, const Change& b) { return a.need < b.need; });
    for (const Change& change : changes_) Decide(change);
    if (result_.deferred > 0) {
      round_.waits.Note("cluster", base::StrCat(Plural(result_.deferred, "more partition"),
                                                " must change; at most ", kMaxMoves,
                                                " change at a time, and a node receives at most ",
                                                kMaxCopiesPerNode, " copies at a time"));
    }
  }

  void CheckPartition(const Topic& topic, GroupId group, const PartitionInfo& partition) {
    NoteDamage(group);
    const GroupView* view = round_.ViewOf(group);
    if (round_.changed.contains(group)) return;  // it is being recovered
    if (view == nullptr) {
      if (IsToldWithNodes(partition)) return;
      return round_.waits.NoteGroup(
          group,
          base::StrCat("no leader has reported", NameSilent(partition), HowToRecover(partition),
                       TooManyDamaged(group, partition.replicas.size())));
    }

    GroupTarget target = TargetOf(partition);
    target.stopping = stopping_;
    const StepPlan next = NextStep(*view, target, metadata_.node_namer());
    const bool settled = IsSettled(view->configuration, target);
    if (settled || !NoteTroubledLeader(group, *view, next)) NoteNext(group, next, settled);

    if (!settled) {
      if (IsUnderWay(partition, *view, next)) {
        ++result_.moving;
        for (const consensus::Member& member : view->configuration.members()) {
          result_.evacuating = result_.evacuating || round_.MustGo(member.node);
        }
      }
      for (const NodeId node : partition.replicas) {
        if (view->configuration.IsVoter(node)) continue;
        if (IsLarge(group)) ++result_.copies[node];
      }
      Redirect(group, partition, *view);
      if (!round_.changed.contains(group)) FollowFactor(topic, group, partition, *view);
      if (!round_.changed.contains(group)) ChooseAgain(group, partition, *view, next.blocker);
      return;
    }

    result_.settled.insert(group);
    const bool needs_record =
        partition.replicas.size() % 2 == 0 && Has(metadata_, feature::kOnlineRecovery);
    if (needs_record && partition.recorded.voters != VotersOf(view->configuration)) {
      round_.waits.NoteGroup(group, "its leader has not recorded its voters yet");
    }

    // The dead first: while they vote, the group survives less.
    auto leaving =
        std::find_if(partition.replicas.begin(), partition.replicas.end(),
                     [&](NodeId node) { return round_.MustGo(node) && !round_.IsAlive(node); });
    if (leaving == partition.replicas.end()) {
      leaving = std::find_if(partition.replicas.begin(), partition.replicas.end(),
                             [&](NodeId node) { return round_.MustGo(node); });
    }

    const auto size = static_cast<int32_t>(partition.replicas.size());
    const int32_t factor = metadata_.ReplicationFactor(topic);
    if (leaving != partition.replicas.end()) {
      const bool drains =
          metadata_.nodes.at(*leaving).state == NodeState::kDraining && round_.IsAlive(*leaving);
      changes_.push_back({drains ? Need::kDrain : Need::kReplaceDead, group, *leaving});
    } else if (size < factor) {
      changes_.push_back({Need::kGrow, group, NodeId()});
    } else if (size > factor) {
      changes_.push_back({Need::kShrink, group, NodeId()});
    }
  }

  uint64_t CopyBytes(GroupId group) const { return LogBytesOf(observed_, group).value_or(0); }
  bool IsLarge(GroupId group) const {
    const auto size = observed_.log_bytes.find(group);
    return size != observed_.log_bytes.end() && size->second >= kSmallLogBytes;
  }
  // Counts the copies for the nodes that are new in `replicas`. False when one of them is busy: the
  // move waits for it, because another node would be a worse place permanently.
  bool AdmitCopies(GroupId group, const PartitionInfo& partition, std::vector<NodeId> replicas) {
    if (!IsLarge(group)) return true;
    std::erase_if(replicas, [&](NodeId node) { return Contains(partition.replicas, node); });
    const bool is_admitted = std::ranges::all_of(
        replicas, [this](NodeId node) { return result_.copies[node] < kMaxCopiesPerNode; });
    for (const NodeId node : replicas) {
      if (is_admitted) {
        ++result_.copies[node];
      } else {
        round_.Space().Remove(node, CopyBytes(group));
      }
    }
    return is_admitted;
  }
  // Usable nodes outside `others` whose disks have no room for a copy.
  std::set<NodeId> FullFor(GroupId group, const std::vector<NodeId>& others) {
    std::set<NodeId> full;
    for (const NodeId node : round_.usable) {
      if (Contains(others, node)) continue;
      if (!round_.Space().Takes(node, CopyBytes(group), MoveReason::kRepair)) full.insert(node);
    }
    return full;
  }
  // The node that should join `others`.
  std::optional<NodeId> ChooseFor(const Topic& topic, GroupId group,
                                  const std::vector<NodeId>& others) {
    const auto node = placement_.Choose(topic.number, others, group.value(), FullFor(group, others),
                                        WeightOf(observed_, group));
    if (node.has_value()) round_.Space().Add(*node, CopyBytes(group));
    return node;
  }
  // Notes why ChooseFor has found no node. `need` says what the partition needs one for.
  void NoteNoNode(GroupId group, const std::vector<NodeId>& others, const std::string& need,
                  const std::string& too_few) {
    if (FullFor(group, others).empty()) return round_.waits.NoteGroup(group, need + too_few);
    const std::string what = need + " waits for space";
    round_.waits.NoteGroup(
        group,
        base::StrCat(what, ": no other disk can take its ", WithCommas(CopyBytes(group) >> 20),
                     " MiB and stay below ", round_.Space().MarkFor(MoveReason::kRepair),
                     " %; add a node, free space, or raise --disk-high-percent"),
        what);
  }

  // The move goes on by itself. One that waits for a silent node takes no place of another that
  // could be made.
  bool IsUnderWay(const PartitionInfo& partition, const GroupView& view,
                  const StepPlan& next) const {
    if (next.step.has_value() || !view.may_change) return true;
    return std::any_of(partition.replicas.begin(), partition.replicas.end(), [&](NodeId node) {
      return !view.configuration.IsVoter(node) && round_.IsReachable(node);
    });
  }

  void Decide(const Change& change) {
    const Topic& topic = metadata_.topics.at(TopicOf(change.group));
    const PartitionInfo& partition = *metadata_.FindPartition(change.group);
    if (result_.moving >= kMaxMoves || result_.deferred >= kMaxDeferredChoices) {
      ++result_.deferred;
      return;
    }

    std::optional<std::vector<NodeId>> replicas;
    if (change.need == Need::kShrink) {
      replicas = Shrunk(topic, partition, *round_.ViewOf(change.group));
    } else if (change.need == Need::kGrow) {
      replicas = Grown(topic, change.group, partition);
    } else {
      replicas = Replaced(topic, change.group, partition, change.node);
    }
    if (!replicas.has_value()) return;

    if (!AdmitCopies(change.group, partition, *replicas)) {
      ++result_.deferred;
      return;
    }
    ++result_.moving;
    round_.Move(change.group, *std::move(replicas),
                change.need == Need::kReplaceDead ? MoveReason::kRepair
                : change.need == Need::kDrain     ? MoveReason::kDrain
                                                  : MoveReason::kFactor);
  }

  size_t FactorOf(const Topic& topic) const {
    return static_cast<size_t>(metadata_.ReplicationFactor(topic));
  }

  // Adds all missing replicas at once, so that the group need not rest at an even number of voters.
  std::optional<std::vector<NodeId>> Grown(const Topic& topic, GroupId group,
                                           const PartitionInfo& partition) {
    std::vector<NodeId> replicas = partition.replicas;
    while (replicas.size() < FactorOf(topic)) {
      const auto node = ChooseFor(topic, group, replicas);
      if (!node.has_value()) break;
      replicas.push_back(*node);
    }
    if (replicas != partition.replicas) return replicas;

    NoteNoNode(
        group, partition.replicas,
        base::StrCat("has replication factor ", metadata_.ReplicationFactor(topic), " but"),
        base::StrCat(" the cluster has ", Plural(round_.usable.size(), "node"), " to hold it"));
    return std::nullopt;
  }

  // Removes all surplus replicas at once, for the same reason.
  std::vector<NodeId> Shrunk(const Topic& topic, const PartitionInfo& partition,
                             const GroupView& view) {
    std::vector<NodeId> replicas = partition.replicas;
    while (replicas.size() > FactorOf(topic)) std::erase(replicas, LeastNeeded(replicas, view));
    return replicas;
  }

  // Another node in the place of `node`, or one replica less where that is enough.
  std::optional<std::vector<NodeId>> Replaced(const Topic& topic, GroupId group,
                                              const PartitionInfo& partition, NodeId node) {
    auto replicas = partition.replicas;
    auto others = Without(partition.replicas, node);
    if (static_cast<int32_t>(others.size()) >= metadata_.ReplicationFactor(topic)) return others;
    const auto by = ChooseFor(topic, group, others);
    if (by.has_value()) {
      std::replace(replicas.begin(), replicas.end(), node, *by);
      return replicas;
    }
    const NodeState state = metadata_.nodes.at(node).state;
    const std::string cause = state == NodeState::kActive
                                  ? "whose disk has failed"
                                  : base::StrCat("which is ", ToString(state));
    NoteNoNode(group, others,
               base::StrCat("should leave ", metadata_.NodeText(node), ", ", cause, ", but"),
               " there is no other node to hold its replica");
    return std::nullopt;
  }

  // A move under way cannot end any more when a node it goes to must go itself and does not vote
  // yet, or votes and is silent: then too few may be alive to let the others go.
  void Redirect(GroupId group, const PartitionInfo& partition, const GroupView& view) {
    const Topic& topic = metadata_.topics.at(TopicOf(group));
    for (const NodeId node : partition.replicas) {
      const bool votes = view.configuration.IsVoter(node);
      const bool is_live_voter = votes && round_.IsAlive(node);
      if (!round_.MustGo(node) || is_live_voter) continue;
      auto replicas = votes ? Kept(partition, node, view) : std::nullopt;
      if (!replicas.has_value()) replicas = Replaced(topic, group, partition, node);
      if (replicas.has_value()) round_.Move(group, *std::move(replicas), MoveReason::kRepair);
      return;
    }
  }

  // In the place of `node` a voter that was to go: nothing needs to be copied.
  std::optional<std::vector<NodeId>> Kept(const PartitionInfo& partition, NodeId node,
                                          const GroupView& view) const {
    const std::vector<NodeId> voters = VotersToKeep(partition, view);
    if (voters.empty() || !round_.usable.contains(voters.front())) return std::nullopt;
    auto replicas = partition.replicas;
    std::ranges::replace(replicas, node, voters.front());
    return replicas;
  }

  // The voters that are leaving although their nodes may hold replicas, the healthy ones first.
  std::vector<NodeId> VotersToKeep(const PartitionInfo& partition, const GroupView& view) const {
    std::vector<NodeId> voters = VotersOf(view.configuration);
    std::erase_if(voters, [&](NodeId node) {
      return Contains(partition.replicas, node) || round_.MustGo(node);
    });
    std::ranges::stable_sort(voters, {}, [&](NodeId node) {
      return std::pair(!round_.usable.contains(node), view.IsImpaired(node));
    });
    return voters;
  }

  // An increase or a decrease may wait for long, so an operator must be able to take it back.
  void FollowFactor(const Topic& topic, GroupId group, const PartitionInfo& partition,
                    const GroupView& view) {
    const std::vector<NodeId> voters = VotersOf(view.configuration);
    const auto votes = [&](NodeId node) { return Contains(voters, node); };
    const auto stays = [&](NodeId node) { return Contains(partition.replicas, node); };
    // The leader may have taken a step since, but it reaches any target from there.
    std::vector<NodeId> replicas = partition.replicas;
    if (std::ranges::all_of(voters, stays)) {
      replicas = Shrunk(topic, partition, view);
    } else if (std::ranges::all_of(replicas, votes)) {
      for (const NodeId node : VotersToKeep(partition, view)) {
        if (replicas.size() < FactorOf(topic)) replicas.push_back(node);
      }
    }
    if (replicas != partition.replicas) round_.Move(group, replicas, MoveReason::kFactor);
  }

  // The controller has chosen to keep `blocker`, which has turned out not to work. It leaves in the
  // place of a healthy voter, unless the target is an operator's.
  void ChooseAgain(GroupId group, const PartitionInfo& partition, const GroupView& view,
                   NodeId blocker) {
    if (!Contains(partition.replicas, blocker) || !view.IsImpaired(blocker)) return;
    const auto move = observed_.moves.find(group);
    const bool is_explicit = move == observed_.moves.end()
                                 ? partition.pinned_ms != 0
                                 : move->second.reason == MoveReason::kOperator;
    const std::vector<NodeId> voters = VotersToKeep(partition, view);
    if (is_explicit || voters.empty() || view.IsImpaired(voters.front())) return;

    if (auto replicas = Kept(partition, blocker, view)) {
      round_.Move(group, *std::move(replicas), MoveReason::kRepair);
    }
  }

  // Metadata::ReplicasOn visits every partition, so each node is counted once in a round.
  int64_t ReplicasOn(NodeId node) {
    const auto [count, is_new] = replica_counts_.try_emplace(node);
    if (is_new) count->second = metadata_.ReplicasOn(node);
    return count->second;
  }

  // Of more replicas than wanted: one that must go, else one that does not vote yet, a silent one,
  // an impaired one, one of the most crowded rack, or that of the fullest node; not the leader.
  NodeId LeastNeeded(const std::vector<NodeId>& replicas, const GroupView& view) {
    const auto cost = [&](NodeId node) {
      const std::string rack = RackOf(metadata_.nodes.at(node));
      const auto in_rack = std::ranges::count_if(
          replicas, [&](NodeId other) { return RackOf(metadata_.nodes.at(other)) == rack; });
      return std::tuple(round_.MustGo(node), !view.configuration.IsVoter(node),
                        !round_.IsReachable(node), view.IsImpaired(node), in_rack,
                        node != view.leader, node != replicas.front(), ReplicasOn(node));
    };
    const NodeId node = *std::ranges::max_element(replicas, {}, cost);
    --replica_counts_[node];
    return node;
  }

  ReconcileRound& round_;
  const Metadata& metadata_ = round_.metadata;
  const Observed& observed_ = round_.observed;
  const std::vector<NodeId> stopping_ = NodesWithStopLeases(metadata_, observed_.wall_ms);
  Placement placement_{metadata_, round_.usable, observed_};
  ReplicaChanges result_;
  std::vector<Change> changes_;
  std::map<NodeId, int64_t> replica_counts_;  // see ReplicasOn
};

}  // namespace

ReplicaChanges ReconcileReplicas(ReconcileRound& round) { return ReplicaReconciler(round).Run(); }

}  // namespace cairn::cluster

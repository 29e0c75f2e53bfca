#include "cluster/plan/reconcile.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "absl/strings/str_split.h"
#include "base/strings.h"
#include "cluster/plan/balance.h"
#include "cluster/plan/bonds.h"
#include "cluster/plan/controller_target.h"
#include "cluster/plan/next_step.h"
#include "cluster/plan/placement.h"
#include "cluster/plan/validate.h"

namespace cairn::cluster {
namespace {

std::vector<NodeId> Without(std::vector<NodeId> nodes, NodeId node) {
  std::erase(nodes, node);
  return nodes;
}

// So long after the last word of its leader a group may need an operator.
constexpr int64_t kLeaderlessMs = 10'000;
// A round stops looking for moves after this many have met a busy node, which bounds its time.
constexpr size_t kMaxDeferredChoices = 1'000;

class Reconciler {
 public:
  Reconciler(const Metadata& metadata, const Observed& observed, int64_t now_ms)
      : metadata_(metadata),
        observed_(observed),
        now_ms_(now_ms),
        usable_(UsableNodes()),
        may_lead_(FitToLead(metadata, observed, usable_)),
        placement_(metadata, usable_, observed),
        faults_(metadata, observed, now_ms) {}

  ReconcilePlan Run(const std::optional<DiskMarks>& balance) {
    for (const auto& [id, node] : metadata_.nodes) CheckNode(node);
    for (Wait& wait : faults_.Waits()) Note(std::move(wait.about), std::move(wait.why));
    CheckControllerGroup();
    CheckPartitions();
    if (balance) BalanceReplicas(*balance);
    RelieveLeaders();
    const bool spreads = !metadata_.settings.balance_paused && !IsHeld();
    if (spreads && plan_.commands.empty() && moving_ == 0) SpreadLeaders();
    for (const auto& [group, view] : observed_.groups) {
      if (group != kControllerGroup && metadata_.FindPartition(group) == nullptr) {
        NoteGroup(group, "its replicas are being deleted");
      }
    }
    NoteCauses();
    if (unsaid_ > 0) plan_.waits.push_back({"cluster", Plural(unsaid_, "more wait")});
    return std::move(plan_);
  }

 private:
  // What a partition needs, the most urgent first.
  enum class Need { kReplaceDead, kGrow, kDrain, kShrink };
  struct Change {
    Need need;
    GroupId group;
    NodeId node;  // the replica that leaves; 0: one comes in addition
  };

  void Note(std::string about, std::string why) {
    if (plan_.waits.size() >= kMaxWaits) {
      ++unsaid_;
    } else {
      plan_.waits.push_back({std::move(about), std::move(why)});
    }
  }
  // Groups with the same cause are told in one line, with the words for the first of them.
  void NoteGroup(GroupId group, std::string why, std::string cause = "") {
    if (cause.empty()) cause = why;
    const auto [place, is_new] = places_.emplace(std::move(cause), causes_.size());
    if (is_new) causes_.push_back({.first = group, .why = std::move(why)});
    ++causes_[place->second].groups;
  }
  void NoteCauses() {
    for (Cause& cause : causes_) {
      std::string about = metadata_.GroupText(cause.first);
      if (cause.groups > 1) about += base::StrCat(" and ", Plural(cause.groups - 1, "other"));
      Note(std::move(about), std::move(cause.why));
    }
  }

  // ---- nodes ----

  bool IsReachable(NodeId node) const { return observed_.Hears(node); }
  int64_t SilentMs(NodeId node) const {
    const auto it = observed_.nodes.find(node);
    const int64_t heard = it == observed_.nodes.end() ? 0 : it->second.last_heard_ms;
    return now_ms_ - std::max(heard, observed_.since_ms);
  }
  // For operators: it decides nothing.
  std::string GossipSays(NodeId node) const {
    const auto it = observed_.nodes.find(node);
    if (it == observed_.nodes.end() || it->second.gossip.status == GossipStatus::kUnknown) {
      return "";
    }
    const GossipObservation& gossip = it->second.gossip;
    return base::StrCat(" (gossip reports ", ToString(gossip.status), " for ",
                        std::max<int64_t>(0, now_ms_ - gossip.since_ms) / 1000, " s)");
  }
  // "": the controller can connect to it.
  std::string TroubleWith(NodeId node) const {
    const auto it = observed_.nodes.find(node);
    return it == observed_.nodes.end() ? "" : it->second.trouble;
  }
  // Nodes that may be given a replica.
  std::set<NodeId> UsableNodes() const {
    std::set<NodeId> nodes;
    for (const auto& [id, node] : metadata_.nodes) {
      if (node.state == NodeState::kActive && IsReachable(id)) nodes.insert(id);
    }
    return nodes;
  }
  bool MustGo(NodeId id) const {
    const NodeInfo* node = metadata_.FindNode(id);
    return node == nullptr || node->state != NodeState::kActive;
  }
  // When most nodes are silent at once, the network is cut and the nodes are probably well.
  bool MostAreSilent() const {
    size_t members = 0;
    size_t silent = 0;
    for (const auto& [id, node] : metadata_.nodes) {
      if (!node.holds_name()) continue;
      ++members;
      if (!IsReachable(id)) ++silent;
    }
    return silent * 2 > members;
  }

  void CheckNode(const NodeInfo& node) {
    if (!node.is_member()) return;
    const std::string text = metadata_.NodeText(node.id);
    if (const auto seen = observed_.nodes.find(node.id); seen != observed_.nodes.end()) {
      for (const absl::string_view cause :
           absl::StrSplit(seen->second.shortage, '\n', absl::SkipEmpty())) {
        Note(text, std::string(cause));
      }
    }
    const bool lost = observed_.lost.contains(node.id);
    switch (node.state) {
      case NodeState::kActive:
        if (lost) {
          Retire(node);
        } else if (!IsReachable(node.id)) {
          CheckSilentNode(node, text);
        } else if (const std::string trouble = TroubleWith(node.id); !trouble.empty()) {
          Note(text, base::StrCat("can send to the cluster, but cannot be reached: ", trouble));
        }
        break;
      case NodeState::kDead:
        if (lost || metadata_.FindNodeByName(node.description.name) != nullptr) {
          Retire(node);
        } else if (IsReachable(node.id)) {
          plan_.commands.emplace_back(SetNodeState{node.id, NodeState::kActive, observed_.wall_ms});
        }
        break;
      case NodeState::kDraining:
        CheckDrainingNode(node, text);
        break;
      case NodeState::kRemoved:
        break;
    }
  }

  void CheckSilentNode(const NodeInfo& node, const std::string& text) {
    const int64_t silent_ms = SilentMs(node.id);
    const std::string trouble = TroubleWith(node.id);
    const std::string silence =
        base::StrCat("has not answered for ", silent_ms / 1000, " s", GossipSays(node.id), "; ",
                     trouble, trouble.empty() ? "" : "; ", LossOf(node.id));
    if (silent_ms < metadata_.settings.grace_ms) {
      Note(text, silence + WhatHelps(node.id, silent_ms));
    } else if (MostAreSilent()) {
      Note(text, silence + WhatHelps(node.id, silent_ms) +
                     "; most nodes do not answer, which suggests a network partition: no replicas "
                     "are moved until more of them do");
    } else {
      plan_.commands.emplace_back(SetNodeState{node.id, NodeState::kDead, observed_.wall_ms});
    }
  }

  // What its silence means for clients; "" when it holds nothing.
  std::string LossOf(NodeId node) const {
    const NetworkFaults::Loss loss = faults_.LossOf(node);
    if (loss.leaderless > 0) {
      return base::StrCat(Plural(loss.leaderless, "partition"),
                          loss.leaderless == 1 ? " has no leader and cannot accept writes; "
                                               : " have no leader and cannot accept writes; ");
    }
    if (loss.led_elsewhere > 0) {
      return base::StrCat(Plural(loss.led_elsewhere, "partition"),
                          loss.led_elsewhere == 1 ? " has a new leader" : " have new leaders",
                          ", and writes continue; ");
    }
    return loss.replicas > 0 ? "writes continue; " : "";
  }

  std::string WhatHelps(NodeId node, int64_t silent_ms) const {
    const NetworkFaults::Loss loss = faults_.LossOf(node);
    std::string advice = "restart it";
    if (loss.movable > 0 && !MostAreSilent()) {
      advice +=
          base::StrCat(", or ", Plural(loss.movable, "replica"), loss.movable == 1 ? " is" : " are",
                       " rebuilt on other nodes after ", metadata_.settings.grace_ms / 1000, " s");
      if (loss.leaderless == 0) {
        advice += base::StrCat("; if it will not return, `cairn cluster drain ", node.value(),
                               "` rebuilds ", loss.movable == 1 ? "it" : "them", " now");
      }
    }
    if (loss.leaderless > 0 && silent_ms >= kLeaderlessMs) {
      advice += "; if it is permanently lost: cairn cluster recover --help";
    }
    return advice;
  }

  // An operator gave the node up, or it lost its disk and has come back as a new one, under its old
  // name. The former one is drained, and removed when it holds nothing. Until then it goes by a
  // name of its own, so that a name always means one node.
  void Retire(const NodeInfo& node) {
    std::string name = NameWithId(node.description.name, node.id);
    const bool taken =
        std::any_of(metadata_.nodes.begin(), metadata_.nodes.end(), [&](const auto& entry) {
          return entry.second.is_member() && entry.second.description.name == name;
        });
    // Somebody has called a node so on purpose: then it waits for an operator.
    if (taken) return Note(metadata_.NodeText(node.id), "is dead, and another node has its name");
    plan_.commands.emplace_back(UpdateNode{.node = node.id, .name = std::move(name)});
    plan_.commands.emplace_back(SetNodeState{node.id, NodeState::kDraining, observed_.wall_ms});
  }

  void CheckDrainingNode(const NodeInfo& node, const std::string& text) {
    if (const int64_t replicas = metadata_.ReplicasOn(node.id); replicas > 0) {
      Note(text, base::StrCat("is draining: ", Plural(static_cast<size_t>(replicas), "replica"),
                              " must move to other nodes"));
    } else if (const Bonds bonds = BondsOf(metadata_, observed_, node.id); !bonds.none()) {
      Note(text, base::StrCat("is draining: ", Describe(metadata_, bonds)));
    } else {
      plan_.commands.emplace_back(RemoveNode{node.id, observed_.wall_ms});
    }
  }

  // ---- groups ----

  const GroupView* ViewOf(GroupId group) const { return observed_.FreshViewOf(group, now_ms_); }

  // "; N of its M replicas are damaged …", when that is why there is no leader.
  std::string TooManyDamaged(GroupId group, size_t replicas) const {
    const auto damaged = observed_.damaged.find(group);
    if (damaged == observed_.damaged.end()) return "";
    return base::StrCat("; the logs of ", damaged->second.size(), " of its ",
                        Plural(replicas, "replica"),
                        " are damaged and cannot vote: bring healthy replicas back online; if too "
                        "few remain, see `cairn cluster accept-loss`");
  }

  // Most of the replicas are on silent nodes, of which each has a line of its own.
  bool IsToldWithNodes(const PartitionInfo& partition) const {
    const auto silent = static_cast<size_t>(std::ranges::count_if(
        partition.replicas, [this](NodeId node) { return !IsReachable(node) && !MustGo(node); }));
    return silent > 0 && 2 * (partition.replicas.size() - silent) <= partition.replicas.size();
  }

  void NoteDamage(GroupId group) {
    const auto damaged = observed_.damaged.find(group);
    if (damaged == observed_.damaged.end()) return;
    for (const auto& [node, words] : damaged->second) {
      NoteGroup(group, base::StrCat("its replica on node ", node.value(), " is damaged: ", words));
    }
  }

  // `replaced`: nodes that must go are replaced, which is told where it is done.
  void NoteNext(GroupId group, const StepPlan& next, bool replaced) {
    if (next.silent.value() != 0) {
      // A node that only the leader does not hear has no line of its own at first.
      const bool told = replaced || (!IsReachable(next.silent) && !MustGo(next.silent));
      if (!told) NoteGroup(group, next.waits_for, next.cause);
    } else if (!next.waits_for.empty()) {
      NoteGroup(group, next.waits_for, next.cause);
    } else if (next.step && next.step->kind != MembershipStep::Kind::kTransfer) {
      NoteGroup(group, "its membership is changing");
    }
  }

  void CheckControllerGroup() {
    NoteDamage(kControllerGroup);
    const GroupView* view = ViewOf(kControllerGroup);
    if (view == nullptr) return;
    const StepPlan next = NextStep(*view, ControllerTarget(metadata_, observed_));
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
    if (deferred_ > 0) {
      Note("cluster", base::StrCat(Plural(deferred_, "more partition"), " must change; at most ",
                                   kMaxMoves, " change at a time, and a node receives at most ",
                                   kMaxCopiesPerNode, " copies at a time"));
    }
  }

  void CheckPartition(const Topic& topic, GroupId group, const PartitionInfo& partition) {
    NoteDamage(group);
    const GroupView* view = ViewOf(group);
    if (view == nullptr) {
      if (IsToldWithNodes(partition)) return;
      std::string silent;
      for (const NodeId node : partition.replicas) {
        if (!IsReachable(node)) silent += base::StrCat(" ", node.value());
      }
      return NoteGroup(group,
                       base::StrCat("no leader has reported",
                                    silent.empty() ? "" : "; these replicas are silent:", silent,
                                    TooManyDamaged(group, partition.replicas.size())));
    }
    const GroupTarget target = TargetOf(partition);
    const StepPlan next = NextStep(*view, target);
    const bool settled = IsSettled(view->configuration, target);
    NoteNext(group, next, settled);
    if (!settled) {
      if (IsUnderWay(partition, *view, next)) {
        ++moving_;
        for (const consensus::Member& member : view->configuration.members()) {
          evacuating_ = evacuating_ || MustGo(member.node);
        }
      }
      for (const NodeId node : partition.replicas) {
        if (view->configuration.IsVoter(node)) continue;
        promised_bytes_[node] += CopyBytes(group);
        if (IsLarge(group)) ++copies_[node];
      }
      Redirect(group, partition, *view);
      return;
    }
    settled_.insert(group);
    // The silent first: while they vote, the group survives less.
    auto leaving = std::find_if(partition.replicas.begin(), partition.replicas.end(),
                                [&](NodeId node) { return MustGo(node) && !IsReachable(node); });
    if (leaving == partition.replicas.end()) {
      leaving = std::find_if(partition.replicas.begin(), partition.replicas.end(),
                             [&](NodeId node) { return MustGo(node); });
    }
    const auto size = static_cast<int32_t>(partition.replicas.size());
    const int32_t factor = metadata_.ReplicationFactor(topic);
    if (leaving != partition.replicas.end()) {
      const bool drains =
          metadata_.nodes.at(*leaving).state == NodeState::kDraining && IsReachable(*leaving);
      changes_.push_back({drains ? Need::kDrain : Need::kReplaceDead, group, *leaving});
    } else if (size < factor) {
      changes_.push_back({Need::kGrow, group, NodeId()});
    } else if (size > factor) {
      changes_.push_back({Need::kShrink, group, LeastNeeded(partition, *view)});
    }
  }

  // What a copy of the group's log needs, with room for what is written meanwhile. 0: not known.
  uint64_t CopyBytes(GroupId group) const {
    const auto size = observed_.log_bytes.find(group);
    return size == observed_.log_bytes.end() ? 0 : size->second + size->second / 4;
  }
  bool IsLarge(GroupId group) const {
    const auto size = observed_.log_bytes.find(group);
    return size != observed_.log_bytes.end() && size->second >= kSmallLogBytes;
  }
  // Counts the copy for the node that is new in `replicas`. False when that node is busy: the move
  // waits for it, because another node would be a worse place permanently.
  bool AdmitCopy(GroupId group, const PartitionInfo& partition,
                 const std::vector<NodeId>& replicas) {
    const auto added = std::ranges::find_if(
        replicas, [&](NodeId node) { return !Contains(partition.replicas, node); });
    if (added == replicas.end() || !IsLarge(group)) return true;
    if (copies_[*added] < kMaxCopiesPerNode) {
      ++copies_[*added];
      return true;
    }
    promised_bytes_[*added] -= CopyBytes(group);
    return false;
  }
  // Usable nodes whose disks have no room for another copy.
  std::set<NodeId> FullFor(GroupId group) {
    const uint64_t needed = CopyBytes(group);
    std::set<NodeId> full;
    for (const NodeId node : usable_) {
      const std::optional<uint64_t> free_bytes = observed_.nodes.at(node).free_bytes;
      if (needed > 0 && free_bytes && *free_bytes < promised_bytes_[node] + needed) {
        full.insert(node);
      }
    }
    return full;
  }
  // The node that should join `others`.
  std::optional<NodeId> ChooseFor(const Topic& topic, GroupId group,
                                  const std::vector<NodeId>& others) {
    const auto node = placement_.Choose(topic.number, others, group.value(), FullFor(group),
                                        WeightOf(observed_, group));
    if (node.has_value()) promised_bytes_[*node] += CopyBytes(group);
    return node;
  }
  // "", or why some nodes were not chosen.
  std::string WhoIsFull(GroupId group) {
    const std::set<NodeId> full = FullFor(group);
    if (full.empty()) return "";
    return base::StrCat("; ", full.size() == 1 ? "the disk of " : "the disks of ",
                        Plural(full.size(), "node"), " cannot fit its ",
                        observed_.log_bytes.at(group) >> 20, " MiB");
  }

  // The move goes on by itself. One that waits for a silent node takes no place of another that
  // could be made.
  bool IsUnderWay(const PartitionInfo& partition, const GroupView& view,
                  const StepPlan& next) const {
    if (next.step.has_value() || !view.may_change) return true;
    return std::any_of(partition.replicas.begin(), partition.replicas.end(), [&](NodeId node) {
      return !view.configuration.IsVoter(node) && IsReachable(node);
    });
  }

  void Decide(const Change& change) {
    const Topic& topic = metadata_.topics.at(TopicOf(change.group));
    const PartitionInfo& partition = *metadata_.FindPartition(change.group);
    if (moving_ >= kMaxMoves || deferred_ >= kMaxDeferredChoices) {
      ++deferred_;
      return;
    }
    std::optional<std::vector<NodeId>> replicas;
    if (change.need == Need::kShrink) {
      replicas = Without(partition.replicas, change.node);
    } else if (change.need == Need::kGrow) {
      replicas = Grown(topic, change.group, partition);
    } else {
      replicas = Replaced(topic, change.group, partition, change.node);
    }
    if (!replicas.has_value()) return;
    if (!AdmitCopy(change.group, partition, *replicas)) {
      ++deferred_;
      return;
    }
    ++moving_;
    Move(change.group, *std::move(replicas),
         change.need == Need::kReplaceDead ? MoveReason::kRepair
         : change.need == Need::kDrain     ? MoveReason::kDrain
                                           : MoveReason::kFactor);
  }

  void Move(GroupId group, std::vector<NodeId> replicas, MoveReason reason) {
    plan_.moves.push_back(
        MoveBetween(group, metadata_.FindPartition(group)->replicas, replicas, reason));
    Set(group, std::move(replicas));
  }

  void Set(GroupId group, std::vector<NodeId> replicas) {
    changed_.insert(group);
    plan_.commands.emplace_back(
        SetReplicas{TopicOf(group), PartitionOf(group), std::move(replicas)});
  }

  std::optional<std::vector<NodeId>> Grown(const Topic& topic, GroupId group,
                                           const PartitionInfo& partition) {
    const auto node = ChooseFor(topic, group, partition.replicas);
    if (!node.has_value()) {
      NoteGroup(group, base::StrCat("has replication factor ", metadata_.ReplicationFactor(topic),
                                    " but the cluster has ", Plural(usable_.size(), "node"),
                                    " to hold it", WhoIsFull(group)));
      return std::nullopt;
    }
    auto replicas = partition.replicas;
    replicas.push_back(*node);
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
    NoteGroup(group,
              base::StrCat("should leave ", metadata_.NodeText(node), ", which is ",
                           ToString(metadata_.nodes.at(node).state),
                           ", but there is no other node to hold its replica", WhoIsFull(group)));
    return std::nullopt;
  }

  // A move under way cannot end any more when a node it goes to must go itself and does not vote
  // yet, or votes and is silent: then too few may be alive to let the others go.
  void Redirect(GroupId group, const PartitionInfo& partition, const GroupView& view) {
    const Topic& topic = metadata_.topics.at(TopicOf(group));
    for (const NodeId node : partition.replicas) {
      const bool votes = view.configuration.IsVoter(node);
      if (!MustGo(node) || (votes && IsReachable(node))) continue;
      auto replicas = votes ? Kept(partition, node, view) : std::nullopt;
      if (!replicas.has_value()) replicas = Replaced(topic, group, partition, node);
      if (replicas.has_value()) Move(group, *std::move(replicas), MoveReason::kRepair);
      return;
    }
  }

  // In the place of `node` a voter that was to go: nothing needs to be copied.
  std::optional<std::vector<NodeId>> Kept(const PartitionInfo& partition, NodeId node,
                                          const GroupView& view) const {
    for (const consensus::Member& member : view.configuration.members()) {
      const bool stays = member.role == consensus::MemberRole::kVoter &&
                         usable_.contains(member.node) &&
                         !Contains(partition.replicas, member.node);
      if (!stays) continue;
      auto replicas = partition.replicas;
      std::replace(replicas.begin(), replicas.end(), node, member.node);
      return replicas;
    }
    return std::nullopt;
  }

  // Metadata::ReplicasOn visits every partition, so each node is counted once in a round.
  int64_t ReplicasOn(NodeId node) {
    const auto [count, is_new] = replica_counts_.try_emplace(node);
    if (is_new) count->second = metadata_.ReplicasOn(node);
    return count->second;
  }

  // Of more replicas than wanted: a silent one, else one of the most crowded rack, else that of the
  // fullest node; not the leader.
  NodeId LeastNeeded(const PartitionInfo& partition, const GroupView& view) {
    const auto cost = [&](NodeId node) {
      const std::string rack = RackOf(metadata_.nodes.at(node));
      const auto in_rack = std::ranges::count_if(partition.replicas, [&](NodeId other) {
        return RackOf(metadata_.nodes.at(other)) == rack;
      });
      return std::tuple(!IsReachable(node), in_rack, node != view.leader,
                        node != partition.replicas.front(), ReplicasOn(node));
    };
    const NodeId node = *std::ranges::max_element(partition.replicas, {}, cost);
    --replica_counts_[node];
    return node;
  }

  // ---- balance ----

  bool IsHeld() const { return HoldLeftMs(metadata_, observed_.wall_ms) > 0; }

  // Takes half of the limits at most, so that a repair need not wait.
  void BalanceReplicas(const DiskMarks& marks) {
    if (moving_ >= kMaxMoves / 2 || !WhyBalanceWaits(metadata_, observed_, now_ms_).empty()) return;
    const BalanceOptions options{
        .marks = marks,
        .max_moves = kMaxMoves / 2 - moving_,
        .evens_out = !IsHeld() && !evacuating_ && changed_.empty() && deferred_ == 0,
        .copies = copies_};
    for (const ReplicaMove& move : Balance(metadata_, observed_, now_ms_, options)) {
      if (changed_.contains(move.group)) continue;
      std::vector<NodeId> replicas = metadata_.FindPartition(move.group)->replicas;
      std::replace(replicas.begin(), replicas.end(), move.from, move.to);
      Move(move.group, std::move(replicas), move.reason);
    }
  }

  // ---- leaders ----

  // Puts nodes that should not lead last among the replicas of the partitions that they lead.
  void RelieveLeaders() {
    const auto is_unfit = [this](NodeId node) {
      return usable_.contains(node) && !may_lead_.contains(node);
    };
    if (may_lead_.size() == usable_.size()) return;
    std::vector<LedPartition> partitions = LedPartitionsOf(metadata_);
    std::map<NodeId, int64_t> leads;
    for (const LedPartition& partition : partitions) ++leads[partition.replicas.front()];
    size_t relieved = 0;
    for (LedPartition& partition : partitions) {
      const GroupId group = partition.group;
      std::vector<NodeId>& replicas = partition.replicas;
      const GroupView* const view = ViewOf(group);
      if (view == nullptr || changed_.contains(group)) continue;
      // An election may choose any replica while the preferred leader is away.
      const bool stands_in = is_unfit(view->leader) && !IsReachable(replicas.front());
      if (!is_unfit(replicas.front()) && !stands_in) continue;
      std::optional<NodeId> best;
      for (const NodeId node : replicas) {
        if (!may_lead_.contains(node) || !view->configuration.IsVoter(node)) continue;
        if (view->KeepsUp(node) && (!best || leads[node] < leads[*best])) best = node;
      }
      // A node with a full disk has already handed over, and each handover interrupts writes.
      if (may_lead_.contains(view->leader) && Contains(replicas, view->leader)) best = view->leader;
      if (!best) continue;
      ++leads[*best];
      std::stable_partition(replicas.begin(), replicas.end(), std::not_fn(is_unfit));
      MakeFirst(replicas, *best);
      Set(group, std::move(replicas));
      if (++relieved == kMaxMoves) return;
    }
  }

  void SpreadLeaders() {
    std::vector<LedPartition> partitions = LedPartitionsOf(metadata_);
    for (LedPartition& partition : partitions)
      partition.fixed = !settled_.contains(partition.group);
    for (const size_t i : BalanceLeaders(partitions, may_lead_, kMaxMoves)) {
      Set(partitions[i].group, std::move(partitions[i].replicas));
    }
  }

  const Metadata& metadata_;
  const Observed& observed_;
  const int64_t now_ms_;
  const std::set<NodeId> usable_;
  const std::set<NodeId> may_lead_;  // of these
  Placement placement_;
  const NetworkFaults faults_;
  ReconcilePlan plan_;
  // What groups wait for, in the order in which it was found, and where each cause is in there.
  struct Cause {
    GroupId first;
    std::string why;
    size_t groups = 0;
  };
  std::vector<Cause> causes_;
  std::map<std::string, size_t> places_;
  std::set<GroupId> settled_;  // reported, and as the metadata wants them
  std::set<GroupId> changed_;  // by this plan
  std::vector<Change> changes_;
  std::map<NodeId, uint64_t> promised_bytes_;  // for copies that are under way, or planned now
  std::map<NodeId, int64_t> replica_counts_;   // see ReplicasOn
  std::map<NodeId, size_t> copies_;            // of large logs, likewise
  bool evacuating_ = false;                    // a drain or a repair has moves under way
  size_t moving_ = 0;
  size_t deferred_ = 0;
  size_t unsaid_ = 0;
};

}  // namespace

std::string_view ToString(GossipStatus status) {
  switch (status) {
    case GossipStatus::kAlive:
      return "alive";
    case GossipStatus::kLeaving:
      return "leaving";
    case GossipStatus::kLeft:
      return "left";
    case GossipStatus::kFailed:
      return "failed";
    case GossipStatus::kUnknown:
      break;
  }
  return "unknown";
}

ReconcilePlan Reconcile(const Metadata& metadata, const Observed& observed, int64_t now_ms,
                        const std::optional<DiskMarks>& balance) {
  return Reconciler(metadata, observed, now_ms).Run(balance);
}

}  // namespace cairn::cluster

#include "sim/checks/balance_check.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "cluster/node/reassignments.h"
#include "cluster/plan/placement.h"

namespace cairn::sim {
namespace {

// The default marks, as the manual states them.
constexpr double kHighPercent = 85;
constexpr double kUrgentPercent = 80;
constexpr double kSpreadPercent = 70;
// A fuller disk has been probed and reported by then, even over a slow link.
constexpr int64_t kReportedMs = 20'000;
constexpr int64_t kPreviewEveryMs = 1'000;

}  // namespace

const Machine* BalanceCheck::MachineOf(NodeId node) const {
  const cluster::NodeInfo* const info = last_->metadata.FindNode(node);
  for (size_t i = 0; info != nullptr && i < cluster_.size(); ++i) {
    if (cluster_.machine(i).name() == info->description.name) return &cluster_.machine(i);
  }
  return nullptr;
}

double BalanceCheck::PercentFull(NodeId node) const { return MachineOf(node)->percent_full(); }

size_t BalanceCheck::PairsInOneRack(const std::vector<NodeId>& replicas) const {
  size_t pairs = 0;
  std::map<std::string, size_t> in_rack;
  for (const NodeId node : replicas) pairs += in_rack[MachineOf(node)->rack()]++;
  return pairs;
}

void BalanceCheck::Poll() {
  for (size_t i = 0; i < cluster_.size(); ++i) {
    const Machine& machine = cluster_.machine(i);
    if (machine.works() && !machine.is_healthy()) disk_failed_ms_[machine.name()] = world_.now_ms();
  }

  const auto view = cluster_.Metadata();
  // A restarted node replays older metadata.
  if (view == nullptr || (last_ != nullptr && view->applied < last_->applied)) return;
  LookAtVoters(view->metadata);
  const auto before = std::exchange(last_, view);
  if (before == nullptr || before->applied == view->applied) return;
  if (before->metadata.nodes != view->metadata.nodes) return;
  for (const auto& [number, topic] : view->metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const cluster::PartitionInfo* const old = before->metadata.FindPartition(topic.group(i));
      if (old == nullptr || old->replicas == topic.partitions[i].replicas) continue;
      const int64_t pinned_ms = topic.partitions[i].pinned_ms;
      if (pinned_ms != 0 && pinned_ms != old->pinned_ms) continue;  // an operator's choice
      JudgeChange(view->metadata, topic.group(i), old->replicas, topic.partitions[i].replicas);
    }
  }
}

void BalanceCheck::JudgeChange(const cluster::Metadata& now, GroupId group,
                               const std::vector<NodeId>& before,
                               const std::vector<NodeId>& after) {
  const cluster::ReplicaMove move =
      cluster::MoveBetween(group, before, after, cluster::MoveReason::kUnknown);
  const std::string what = base::StrCat(now.GroupText(group), " moves from node ",
                                        move.from.value(), " to node ", move.to.value());
  // A node whose disk was slow leads again ten minutes later.
  const bool after_probation =
      move.from == move.to && std::ranges::any_of(report_.nodes, [](const auto& node) {
        return !node.not_leading.empty();
      });
  if (rests_ && !after_probation) return world_.Find("at rest, " + what);
  if (move.from == NodeId() || move.to == NodeId() ||
      now.FindNode(move.from)->state != cluster::NodeState::kActive) {
    return;
  }
  // A replica on a failed disk is replaced like that of a dead node, wherever there is room.
  const auto failed = disk_failed_ms_.find(MachineOf(move.from)->name());
  if (failed != disk_failed_ms_.end() && world_.now_ms() - failed->second < kReportedMs) return;
  // A move that a stopped node blocks keeps the voter that was to leave, whatever its rack.
  const Machine& target = *MachineOf(move.to);
  const bool is_kept = target.works() && target.node().host().Find(group) != nullptr;
  if (is_kept && !MachineOf(move.from)->works()) return;

  ++moves_;
  world_.coverage.Judged("balance-move");
  if (PairsInOneRack(after) > PairsInOneRack(before))
    return world_.Find(what + ", in a worse rack");
  const auto filled = filled_ms_.find(MachineOf(move.to)->name());
  if (filled != filled_ms_.end() && world_.now_ms() - filled->second < kReportedMs) return;
  const bool urgent =
      PairsInOneRack(after) < PairsInOneRack(before) || PercentFull(move.from) > kHighPercent;
  if (PercentFull(move.to) > (urgent ? kUrgentPercent : kSpreadPercent)) {
    world_.Find(
        base::StrCat(what, ", whose disk is ", static_cast<int>(PercentFull(move.to)), " % full"));
  }
}

size_t VotersToKeep(const VoterCounts& counts) {
  return std::min({counts.present, counts.factor, std::max(counts.kept, counts.assigned)});
}

void BalanceCheck::LookAtVoters(const cluster::Metadata& metadata) {
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (!cluster_.machine(i).works() || !cluster_.Belongs(cluster_.machine(i))) continue;
    for (const auto& replica : cluster_.machine(i).Replicas()) {
      const cluster::Topic* const topic = metadata.FindTopic(cluster::TopicOf(replica->group()));
      if (topic == nullptr || !replica->serves()) continue;
      const consensus::ReplicaStatus status = replica->Status();
      if (!status.configuration_committed) continue;
      const size_t voters = status.configuration.voter_count();
      size_t& most = voters_[replica->group()];
      if (most > 0) world_.coverage.Reached("balance-voters");
      if (voters < most) {
        world_.Find(base::StrCat(metadata.GroupText(replica->group()), " has ", voters,
                                 " voters of ", most));
      }
      const auto index = static_cast<size_t>(cluster::PartitionOf(replica->group()).value());
      if (index >= topic->partitions.size()) continue;
      most = VotersToKeep({.kept = most,
                           .present = voters,
                           .assigned = topic->partitions[index].replicas.size(),
                           .factor = static_cast<size_t>(metadata.ReplicationFactor(*topic))});
    }
  }
}

std::string BalanceCheck::WhatMayMove(const cluster::Metadata& metadata,
                                      const cluster::Topic& topic) const {
  std::map<NodeId, int64_t> held;
  std::map<NodeId, int64_t> led;
  for (const cluster::PartitionInfo& partition : topic.partitions) {
    for (const NodeId node : partition.replicas) ++held[node];
    ++led[partition.replicas.front()];
  }
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const std::vector<NodeId>& replicas = topic.partitions[i].replicas;
    for (const cluster::BalanceReport::Node& to : report_.nodes) {
      const auto should = [&](std::string_view what) {
        return base::StrCat(metadata.GroupText(topic.group(i)), " should ", what, " node ",
                            to.id.value());
      };
      const cluster::NodeInfo* const node = metadata.FindNode(to.id);
      if (node == nullptr || node->state != cluster::NodeState::kActive) continue;
      if (cluster::Contains(replicas, to.id)) {
        if (to.not_leading.empty() && led[replicas.front()] >= led[to.id] + 2)
          return should("be led by");
        continue;
      }
      for (const NodeId from : replicas) {
        std::vector<NodeId> moved = replicas;
        std::replace(moved.begin(), moved.end(), from, to.id);
        if (PairsInOneRack(moved) > PairsInOneRack(replicas)) continue;
        const bool urgent =
            PairsInOneRack(moved) < PairsInOneRack(replicas) || PercentFull(from) > kHighPercent;
        const bool uneven = to.not_leading.empty() && held[from] >= held[to.id] + 2;
        if ((urgent || uneven) &&
            PercentFull(to.id) <= (urgent ? kUrgentPercent : kSpreadPercent)) {
          return should("move to");
        }
      }
    }
  }
  return "";
}

void BalanceCheck::AskController() {
  if (world_.now_ms() - asked_ms_ < kPreviewEveryMs) return;
  asked_ms_ = world_.now_ms();
  cluster_.machine(cluster_.InService().front())
      .node()
      .reassignments()
      .Report({.preview = true},
              [this, at = last_->applied](absl::StatusOr<cluster::BalanceReport> report) {
                if (!report.ok()) return;
                report_ = *std::move(report);
                reported_at_ = at;
              });
}

std::string BalanceCheck::Unbalanced() {
  AskController();
  if (reported_at_ != last_->applied) return "the controller has not reported";
  if (!report_.waits_for.empty()) return report_.waits_for;
  for (const auto& [number, topic] : last_->metadata.topics) {
    if (std::string what = WhatMayMove(last_->metadata, topic); !what.empty()) return what;
  }
  if (!report_.planned.empty() || !report_.moving.empty())
    return "the controller has moves to make";
  const bool leaders_move = std::ranges::any_of(
      report_.nodes, [](const auto& node) { return node.now.leaders != node.after.leaders; });
  return leaders_move ? "the controller has leaders to move" : "";
}

}  // namespace cairn::sim

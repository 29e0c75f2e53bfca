#include "cluster/plan/health/stop_check.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <string_view>
#include <utility>

#include "base/strings.h"

namespace cairn::cluster {
namespace {

// Groups of one kind, by the first of them.
class Count {
 public:
  void Add(const std::string& name) {
    if (groups_ == 0) first_ = name;
    ++groups_;
  }
  void Tell(std::string_view what, std::vector<std::string>& to) const {
    if (groups_ == 0) return;
    const std::string others = groups_ == 1 ? "" : " and " + Plural(groups_ - 1, "other");
    to.push_back(base::StrCat(first_, others, ": ", what));
  }

 private:
  size_t groups_ = 0;
  std::string first_;
};

VotingGroup ToVotingGroup(std::string name, const GroupView* view) {
  VotingGroup group{.name = std::move(name)};
  if (view == nullptr) return group;
  group.led = view->leader.value() != 0;
  for (const consensus::Member& member : view->configuration.members()) {
    if (member.role != consensus::MemberRole::kVoter) continue;
    group.voters.push_back({.node = member.node, .keeps_up = view->KeepsUp(member.node)});
  }
  return group;
}

}  // namespace

StopCheck CheckStop(const std::vector<VotingGroup>& groups, NodeId node,
                    const std::vector<NodeId>& stopping, const NodeNamer& name) {
  Count leaderless;
  std::map<NodeId, Count> leased;
  Count too_few;
  Count lost;
  for (const VotingGroup& group : groups) {
    if (!group.led) {
      if (std::ranges::contains(group.replicas, node)) leaderless.Add(group.name);
      continue;
    }
    const bool votes =
        std::ranges::any_of(group.voters, [&](const Voter& voter) { return voter.node == node; });
    if (!votes) continue;

    const size_t majority = group.voters.size() / 2 + 1;
    size_t others = 0;
    std::vector<NodeId> about_to_stop;
    for (const Voter& voter : group.voters) {
      if (voter.node == node || !voter.keeps_up) continue;
      ++others;
      if (std::ranges::contains(stopping, voter.node)) about_to_stop.push_back(voter.node);
    }

    if (group.voters.size() - 1 < majority) {
      lost.Add(group.name);
    } else if (others < majority) {
      too_few.Add(group.name);
    } else if (others - about_to_stop.size() < majority) {
      leased[about_to_stop.front()].Add(group.name);
    }
  }

  StopCheck check;
  leaderless.Tell("no leader has reported, and stopping a node will not help", check.reasons);
  too_few.Tell("too few of the other replicas are in sync, so writes would stop", check.reasons);
  for (const auto& [other, count] : leased) {
    count.Tell(name(other) + " has a stop lease, so writes would stop", check.reasons);
  }
  lost.Tell(
      "will not accept writes while the node is down, because it has fewer than three replicas",
      check.losses);
  return check;
}

absl::Status StopError(const StopCheck& check, std::string_view node) {
  if (check.reasons.empty()) return absl::OkStatus();
  std::string why;
  for (const std::string& reason : check.reasons) why += (why.empty() ? "" : "; ") + reason;
  return absl::FailedPreconditionError(base::StrCat(node, " must not be stopped now: ", why));
}

std::vector<NodeId> NodesWithStopLeases(const Metadata& metadata, int64_t wall_ms) {
  std::vector<NodeId> nodes;
  for (const auto& [id, node] : metadata.nodes) {
    if (node.is_member() && node.stop_lease.LeftMs(wall_ms) > 0) nodes.push_back(id);
  }
  return nodes;
}

std::vector<VotingGroup> VotingGroups(const Metadata& metadata, const ClusterReport& report) {
  std::vector<VotingGroup> groups;
  const auto add = [&](GroupId group) {
    const auto view = report.groups.find(group);
    groups.push_back(ToVotingGroup(metadata.GroupText(group),
                                   view == report.groups.end() ? nullptr : &view->second));
  };
  add(kControllerGroup);
  for (const auto& [id, node] : metadata.nodes) groups.back().replicas.push_back(id);
  for (const auto& [number, topic] : metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      add(topic.group(i));
      groups.back().replicas = topic.partitions[i].replicas;
    }
  }
  return groups;
}

}  // namespace cairn::cluster

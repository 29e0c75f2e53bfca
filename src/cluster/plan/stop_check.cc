#include "cluster/plan/stop_check.h"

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
    if (groups_++ == 0) first_ = name;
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

StopCheck CheckStop(const std::vector<VotingGroup>& groups, NodeId node) {
  Count leaderless;
  Count too_few;
  Count lost;
  for (const VotingGroup& group : groups) {
    if (!group.led) {
      leaderless.Add(group.name);
      continue;
    }
    const bool votes =
        std::ranges::any_of(group.voters, [&](const Voter& voter) { return voter.node == node; });
    if (!votes) continue;
    const size_t majority = group.voters.size() / 2 + 1;
    const auto others = static_cast<size_t>(std::ranges::count_if(
        group.voters, [&](const Voter& voter) { return voter.node != node && voter.keeps_up; }));
    if (group.voters.size() - 1 < majority) {
      lost.Add(group.name);
    } else if (others < majority) {
      too_few.Add(group.name);
    }
  }
  StopCheck check;
  leaderless.Tell("no leader has reported, and stopping a node will not help", check.reasons);
  too_few.Tell("too few of the other replicas are in sync, so writes would stop", check.reasons);
  lost.Tell(
      "will not accept writes while the node is down, because it has fewer than three replicas",
      check.losses);
  return check;
}

std::vector<VotingGroup> VotingGroups(const Metadata& metadata, const ClusterReport& report) {
  std::vector<VotingGroup> groups;
  const auto add = [&](GroupId group) {
    const auto view = report.groups.find(group);
    groups.push_back(ToVotingGroup(metadata.GroupText(group),
                                   view == report.groups.end() ? nullptr : &view->second));
  };
  add(kControllerGroup);
  for (const auto& [number, topic] : metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) add(topic.group(i));
  }
  return groups;
}

}  // namespace cairn::cluster

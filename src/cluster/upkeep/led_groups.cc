#include "cluster/upkeep/led_groups.h"

#include "cluster/plan/group_id.h"

namespace cairn::cluster {
namespace {

// A report of lagging replicas has to fit kafka::kMaxElements.
constexpr size_t kMaxLaggingReplicas = 100'000;

std::vector<NodeId> LaggingIn(const GroupView& view) {
  std::vector<NodeId> nodes;
  for (const auto& [node, member] : view.members) {
    const bool is_behind = member.lags() || !view.configuration.IsVoter(node);
    if (node != view.leader && is_behind) nodes.push_back(node);
  }
  return nodes;
}

}  // namespace

void LedGroups::VisitAll() {
  for (const auto& [group, view] : views_) due_.insert(group);
}

void LedGroups::VisitChangedTopics(const Metadata& before, const Metadata& now) {
  decltype(Metadata::topics)::ForEachDifference(
      before.topics, now.topics, [this](TopicNumber, const Topic* old, const Topic* changed) {
        const Topic& topic = changed != nullptr ? *changed : *old;
        for (size_t i = 0; i < topic.partitions.size(); ++i) Visit(topic.group(i));
      });
}

bool LedGroups::Update(KeptGroups& kept) {
  bool lags_changed = false;
  for (const GroupId group : kept.not_led) {
    const bool was_led = views_.erase(group) > 0;
    const bool was_lagging = lagging_.erase(group) > 0;
    if (was_led) reports_all_ = true;
    if (was_lagging) lags_changed = true;
    unreported_.erase(group);
  }
  for (auto& [group, view] : kept.views) {
    if (const std::vector<NodeId> nodes = LaggingIn(view); nodes.empty()) {
      const bool was_lagging = lagging_.erase(group) > 0;
      if (was_lagging) lags_changed = true;
    } else {
      auto& known = lagging_[group];
      if (known != nodes) lags_changed = true;
      known = nodes;
    }
    views_[group] = std::move(view);
    unreported_.insert(group);
  }
  due_.insert(kept.awake.begin(), kept.awake.end());
  return lags_changed;
}

std::vector<LagReport::Replica> LedGroups::Lagging() const {
  std::vector<LagReport::Replica> replicas;
  for (const auto& [group, nodes] : lagging_) {
    for (const NodeId node : nodes) {
      if (replicas.size() < kMaxLaggingReplicas) replicas.push_back({group, node});
    }
  }
  return replicas;
}

std::vector<GroupReport> LedGroups::TakeUnreported() {
  std::vector<GroupReport> parts;
  const auto add = [&parts](GroupId group, const GroupView& view) {
    if (parts.empty() || parts.back().size() == kMaxGroupsPerReport) parts.emplace_back();
    parts.back().emplace_hint(parts.back().end(), group, view);
  };
  if (reports_all_) {
    reports_all_ = false;
    for (const auto& [group, view] : views_) add(group, view);
  } else {
    for (const GroupId group : unreported_) add(group, views_.at(group));
  }
  unreported_.clear();
  return parts;
}

}  // namespace cairn::cluster

// The topic config that names the racks whose replicas should lead. Pure functions.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/items.h"
#include "broker/topic.h"

namespace cairn::broker {

// Its value is a list, separated by commas.
inline constexpr std::string_view kLeaderRacksConfig = "cairn.leader.racks";

inline bool HasLeaderRacks(const TopicSettings& settings) {
  return !settings.kept.empty() && settings.kept.contains(std::string(kLeaderRacksConfig));
}

// The result borrows from `settings`.
inline std::vector<std::string_view> LeaderRacksOf(const TopicSettings& settings) {
  if (!HasLeaderRacks(settings)) return {};
  return base::ItemsOf(settings.kept.at(std::string(kLeaderRacksConfig)), ",");
}

}  // namespace cairn::broker

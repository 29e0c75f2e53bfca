// What the opaque metadata of classic members says, if they are consumers. Pure functions.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "groups/group_records.h"

namespace cairn::groups {

using TopicSet = std::set<std::string, std::less<>>;

// The topics that the group's members read. Nullopt if they are not consumers, or if a subscription
// cannot be decoded.
std::optional<TopicSet> SubscribedTopics(const GroupRecord& group);

// True if both subscriptions name the same topics. Their other fields change with each restart of a
// consumer: its generation, its partitions and its assignor's data. Undecodable ones are compared
// as bytes.
bool HaveSameTopics(std::string_view a, std::string_view b);

// True if the last assignment took a partition from `member` and gave it to nobody. A cooperative
// assignor does that, and relies on the member to begin the rebalance that hands it out.
bool OwesRebalance(const GroupRecord& group, const GroupMember& member);

}  // namespace cairn::groups

#include "groups/subscriptions.h"

#include <algorithm>
#include <utility>

#include "kafka/subscription.h"

namespace cairn::groups {

std::optional<TopicSet> SubscribedTopics(const GroupRecord& group) {
  const bool has_consumers = group.protocol_type == kafka::kConsumerProtocol;
  if (!group.members.empty() && !has_consumers) return std::nullopt;

  TopicSet topics;
  for (const GroupMember& member : group.members) {
    for (const GroupProtocol& protocol : member.protocols) {
      const auto subscription = kafka::DecodeSubscription(protocol.metadata);
      if (!subscription.ok()) return std::nullopt;
      topics.insert(subscription->topics.begin(), subscription->topics.end());
    }
  }
  return topics;
}

bool HaveSameTopics(std::string_view a, std::string_view b) {
  const auto first = kafka::DecodeSubscription(a);
  const auto second = kafka::DecodeSubscription(b);
  if (!first.ok() || !second.ok()) return a == b;

  return TopicSet(first->topics.begin(), first->topics.end()) ==
         TopicSet(second->topics.begin(), second->topics.end());
}

bool OwesRebalance(const GroupRecord& group, const GroupMember& member) {
  const auto chosen = std::ranges::find(member.protocols, group.protocol, &GroupProtocol::name);
  if (chosen == member.protocols.end()) return false;
  const auto subscription = kafka::DecodeSubscription(chosen->metadata);
  if (!subscription.ok()) return false;

  std::set<std::pair<std::string, int32_t>> unassigned;
  for (const kafka::TopicPartitions& owned : subscription->owned) {
    for (const int32_t partition : owned.partitions) unassigned.emplace(owned.topic, partition);
  }

  for (const GroupMember& other : group.members) {
    if (unassigned.empty()) break;
    // An unreadable assignment proves nothing, and a needless rebalance loses nothing.
    const auto assignment = kafka::DecodeAssignment(other.assignment);
    if (!assignment.ok()) continue;
    for (const kafka::TopicPartitions& given : *assignment) {
      for (const int32_t partition : given.partitions) unassigned.erase({given.topic, partition});
    }
  }
  return !unassigned.empty();
}

}  // namespace cairn::groups

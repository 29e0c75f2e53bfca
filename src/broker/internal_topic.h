// Protects the internal topic of consumer groups from changes that would stop the groups or erase
// their offsets. Pure functions.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "broker/topic.h"

namespace cairn::broker {

inline constexpr int32_t kGroupsPartitions = 16;

// True for the topic that stores consumer groups. A user's topic that had this name before consumer
// groups existed is an ordinary topic.
inline bool HoldsGroups(const TopicInfo& topic) {
  return topic.name == kGroupsTopic && topic.partition_count == kGroupsPartitions;
}

// A change that leaves all values as they are is accepted, so that tools can write back what they
// have read. Errors: INVALID_ARGUMENT with reason INVALID_TOPIC_NAME.
absl::Status CheckMayAlter(const TopicInfo& topic, const TopicSettingsChange& change);
absl::Status CheckMayDelete(const TopicInfo& topic);

}  // namespace cairn::broker

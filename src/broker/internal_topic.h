// The internal topics, and their protection from changes that would stop their coordinators or
// erase their state. Pure functions.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "base/crc32c.h"
#include "broker/topic.h"

namespace cairn::broker {

// A topic that only the nodes write to. Clients may read it.
struct InternalTopic {
  std::string_view name;
  int32_t partitions;
  std::string_view content;

  // This function is part of the stored format, because it determines where a key's state is.
  int32_t PartitionOf(std::string_view key) const {
    return static_cast<int32_t>(base::Crc32c(key) % static_cast<uint32_t>(partitions));
  }
};
inline constexpr InternalTopic kGroupsTopic{"__groups", 16, "consumer groups"};
inline constexpr InternalTopic kTransactionsTopic{"__transactions", 16, "transactions"};
inline constexpr std::array kInternalTopics = {kGroupsTopic, kTransactionsTopic};

inline bool IsInternalName(std::string_view name) {
  return std::ranges::contains(kInternalTopics, name, &InternalTopic::name);
}
// What the internal topic of this name stores.
inline std::string_view InternalContent(std::string_view name) {
  return std::ranges::find(kInternalTopics, name, &InternalTopic::name)->content;
}
// A user's topic that had such a name before the name was reserved is an ordinary topic.
inline bool IsInternal(const TopicInfo& topic) {
  return std::ranges::any_of(kInternalTopics, [&](const InternalTopic& internal) {
    return topic.name == internal.name && topic.partition_count == internal.partitions;
  });
}

// A change that leaves all values as they are is accepted, so that tools can write back what they
// have read. Errors: INVALID_ARGUMENT with reason INVALID_TOPIC_NAME.
absl::Status CheckMayAlter(const TopicInfo& topic, const TopicSettingsChange& change);
absl::Status CheckMayDelete(const TopicInfo& topic);

}  // namespace cairn::broker

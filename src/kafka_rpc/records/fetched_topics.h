// FetchedTopics: which topic a client has read under a name, on one connection.
//
// When a topic is deleted and created again, Kafka's clients go on at their old offsets in the new
// one, and skip its first records. So they are told once that the offset is out of range, and begin
// where they are set to.
//
// Belongs to the connection's loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/types.h"

namespace cairn::kafka_rpc {

class FetchedTopics {
 public:
  // Whether the client has read another topic's partition of this name and number before. Says so
  // once.
  bool WasAnother(std::string_view topic, int32_t partition, GroupId group) {
    if (groups_.size() >= kMaxPartitions) groups_.clear();
    const auto [known, is_new] = groups_.try_emplace({std::string(topic), partition}, group);
    return !is_new && std::exchange(known->second, group) != group;
  }

 private:
  // Of a whole cluster. Behind that it begins anew, and a topic that is created again just then is
  // not noticed.
  static constexpr size_t kMaxPartitions = 100'000;

  std::map<std::pair<std::string, int32_t>, GroupId> groups_;
};

}  // namespace cairn::kafka_rpc

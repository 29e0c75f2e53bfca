// What the simulated Kafka clients have achieved, for each way to the cluster.
#pragma once

#include <array>
#include <cstdint>
#include <string>

namespace cairn::sim {

enum class KafkaRoute : uint8_t { kDirect, kGateway };
inline constexpr std::array kKafkaRoutes = {KafkaRoute::kDirect, KafkaRoute::kGateway};
inline std::string NameOnRoute(const std::string& name, KafkaRoute route) {
  return route == KafkaRoute::kDirect ? name : name + "-via-gateway";
}

struct KafkaCounts {
  uint64_t produced = 0;    // acknowledged batches
  uint64_t pipelined = 0;   // batches that were sent while another was in flight
  uint64_t retried = 0;     // batches that were sent again
  uint64_t fetched = 0;     // batches
  uint64_t tables = 0;      // complete reads of a compacted partition
  uint64_t offsets = 0;     // committed offsets that were read back
  uint64_t redirected = 0;  // fetches, to a follower in the client's rack
};

}  // namespace cairn::sim

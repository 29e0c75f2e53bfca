// The configs of a node that Kafka's tools may change: the replication throttles (KIP-73).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "cluster/plan/commands/balance_commands.h"
#include "kafka/error_code.h"

namespace cairn::kafka_rpc {

struct NodeThrottle {
  std::string_view name;
  int64_t cluster::NodeInfo::*value;
  std::optional<int64_t> cluster::ConfigureNode::*change;
};
inline constexpr NodeThrottle kNodeThrottles[] = {
    {"leader.replication.throttled.rate", &cluster::NodeInfo::leader_throttle,
     &cluster::ConfigureNode::leader_throttle},
    {"follower.replication.throttled.rate", &cluster::NodeInfo::follower_throttle,
     &cluster::ConfigureNode::follower_throttle},
};

// Collects the edits of one node's configs.
class ThrottleChange {
 public:
  // `resource` is the node's id as text. `resets_others`: throttles that are not set are deleted.
  ThrottleChange(const cluster::Metadata& metadata, std::string_view resource, bool resets_others);

  std::optional<kafka::Refusal> Set(std::string_view name, std::string_view value);
  // Any name may be deleted.
  void Delete(std::string_view name);
  // Nullopt when nothing changes.
  std::optional<cluster::ConfigureNode> command() const;

 private:
  const cluster::NodeInfo* node_ = nullptr;  // null: the resource is no member
  cluster::ConfigureNode command_;
};

}  // namespace cairn::kafka_rpc

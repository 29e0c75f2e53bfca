// The commands with which operators steer balancing. A part of command.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "cluster/plan/codec/json_rule.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

// An operator's replicas for partitions of one topic. Pins them, or without `pins` starts the hold
// (kManualHoldMs). A new number of replicas for all partitions becomes the topic's replication
// factor. Errors: NOT_FOUND with UNKNOWN_TOPIC or UNKNOWN_PARTITION; INVALID_ARGUMENT, also for a
// new number for only some.
struct Reassign {
  struct Target {
    PartitionId partition;
    std::vector<NodeId> replicas;  // the first one should lead

    static void Fields(auto& self, auto& v) {
      v("partition", self.partition);
      v("replicas", self.replicas);
    }
    friend bool operator==(const Target&, const Target&) = default;
  };
  TopicNumber topic;
  std::vector<Target> targets;
  bool may_change_factor = true;
  int64_t time_ms = 0;
  bool pins = false;  // set by the controller, once all nodes support it

  static constexpr std::string_view kName = "reassign";
  Feature Needs() const { return pins ? feature::kPins : feature::kBalancing; }
  static void Fields(auto& self, auto& v) {
    v("topic", self.topic);
    v("partitions", self.targets, field::List(broker::kMaxPartitionsPerTopic));
    v("may_change_factor", self.may_change_factor);
    v("time_ms", self.time_ms, field::kNotNegative);
    v("pins", self.pins, field::IfSet());
  }
  friend bool operator==(const Reassign&, const Reassign&) = default;
};

// Lets balancing move these partitions again. Errors: NOT_FOUND with UNKNOWN_TOPIC or
// UNKNOWN_PARTITION.
struct Unpin {
  std::string topic;
  std::vector<int32_t> partitions = {};  // empty: all

  static constexpr std::string_view kName = "unpin";
  Feature Needs() const { return feature::kPins; }
  static void Fields(auto& self, auto& v) {
    v("topic", self.topic);
    v("partitions", self.partitions, field::List(broker::kMaxPartitionsPerTopic, "partition"));
  }
  friend bool operator==(const Unpin&, const Unpin&) = default;
};

// Fields that are set replace those of NodeInfo. Errors: NOT_FOUND with UNKNOWN_NODE;
// FAILED_PRECONDITION with NODE_REMOVED; INVALID_ARGUMENT for a negative rate.
struct ConfigureNode {
  NodeId node;
  std::optional<bool> demoted = {};
  std::optional<int64_t> leader_throttle = {};
  std::optional<int64_t> follower_throttle = {};
  std::optional<bool> stays_when_drained = {};
  std::optional<bool> has_first_copies = {};

  static constexpr std::string_view kName = "configure_node";
  Feature Needs() const {
    return stays_when_drained || has_first_copies ? feature::kNodeMarks : feature::kBalancing;
  }
  static void Fields(auto& self, auto& v) {
    v("node", self.node);
    v("demoted", self.demoted);
    v("leader_throttle", self.leader_throttle);
    v("follower_throttle", self.follower_throttle);
    v("stays_when_drained", self.stays_when_drained);
    v("has_first_copies", self.has_first_copies);
  }
  friend bool operator==(const ConfigureNode&, const ConfigureNode&) = default;
};

// The replication factor that `topic` has after the command; nullopt: it stays. Errors: as
// Reassign.
absl::StatusOr<std::optional<int32_t>> FactorAfter(const Metadata& metadata, const Topic& topic,
                                                   const Reassign& command);

// The bytes per second that a node may spend on filling new replicas.
uint64_t CopyRateOf(const Metadata& metadata, NodeId node);

}  // namespace cairn::cluster

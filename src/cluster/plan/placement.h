// Placement: which nodes hold the replicas of a partition, and which of them leads.
//
// Pure and deterministic. Rules, in their order: replicas of one partition on different nodes
// (always); on disks with room; on as many racks as there are; the replicas of one topic evenly
// over the nodes; weights evenly over the nodes. A node without a rack is a rack of its own.
// Balance (balance.h) restores these rules later.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "cluster/plan/balance/leader_balance.h"
#include "cluster/plan/balance/node_fitness.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"

namespace cairn::cluster {

inline bool Contains(const std::vector<NodeId>& nodes, NodeId node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

// Chooses nodes one at a time and counts what it chose.
class Placement {
 public:
  // `candidates` may take new replicas; the load is that of `metadata`, with the sizes and disks
  // of `observed`.
  Placement(const Metadata& metadata, std::set<NodeId> candidates, const Observed& observed = {});

  // The candidate that should join `others` in a partition of `topic`, counted as chosen. nullopt:
  // there is none that is not among them, or `full`. `salt` decides ties, so that the partitions of
  // one node do not all share a second one.
  std::optional<NodeId> Choose(TopicNumber topic, const std::vector<NodeId>& others, uint64_t salt,
                               const std::set<NodeId>& full = {},
                               uint64_t weight = kMinReplicaWeight);

 private:
  enum class Room : uint8_t { kEnough, kLittle, kNone };
  struct Load {
    std::string rack;
    Room room = Room::kEnough;
    uint64_t weight = 0;
    std::map<TopicNumber, int64_t> of_topic;
  };

  std::set<NodeId> candidates_;
  std::map<NodeId, Load> loads_;  // of all nodes, since the others' racks count
};

// The replicas of a new topic's partitions, preferred leader first. `factor` 0: automatic. Fewer
// candidates than the factor give fewer replicas; the rest is healed when nodes come back.
// Errors: INVALID_ARGUMENT for a count of partitions or a factor that is not possible;
// UNAVAILABLE when there is no candidate.
absl::StatusOr<std::vector<std::vector<NodeId>>> PlaceTopic(const Metadata& metadata,
                                                            const std::set<NodeId>& candidates,
                                                            int32_t partitions, int32_t factor,
                                                            const Observed& observed = {});
// The same for `partitions` more of a topic that exists.
absl::StatusOr<std::vector<std::vector<NodeId>>> PlaceMore(const Metadata& metadata,
                                                           const std::set<NodeId>& candidates,
                                                           const Topic& topic, int32_t partitions,
                                                           const Observed& observed = {});

// The nodes in the topic's leader racks. Null: it names none.
std::shared_ptr<const std::set<NodeId>> PreferredLeadersOf(const Metadata& metadata,
                                                           const Topic& topic);

// All partitions, ordered by group. The pinned ones are fixed.
std::vector<LedPartition> LedPartitionsOf(const Metadata& metadata);

}  // namespace cairn::cluster

// BalanceModel: the placement of all replicas in flat arrays, on which Balance tries its moves.
//
// Only active nodes are in it. Nodes and partitions are named by their indexes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"

namespace cairn::cluster {

// Thread-compatible.
struct BalanceModel {
  struct Node {
    NodeId id;
    size_t rack = 0;
    std::optional<DiskUse> disk = {};  // absent: unknown
    bool slow = false;
    uint64_t weight = 0;
    uint64_t used_bytes = 0;              // of its disk, once all moves are done
    std::vector<size_t> partitions = {};  // ascending, and so by topic
  };
  struct Partition {
    GroupId group;
    size_t topic = 0;
    uint64_t bytes = 0;
    uint64_t weight = 0;
    // Its size is unknown, or it has too few replicas, too many, or one on a node that must go.
    bool fixed = false;
    bool pinned = false;
    absl::InlinedVector<size_t, kMaxReplicationFactor> nodes = {};
    const std::set<NodeId>* preferred = nullptr;  // as in LedPartition; one of `leader_nodes`
  };

  BalanceModel(const Metadata& metadata, const Observed& observed);

  size_t topic_count() const { return topic_starts.size() - 1; }
  // The partitions of the topic that have a replica on the node. Valid until the next Move.
  std::span<const size_t> PartitionsOn(size_t node, size_t topic) const;
  bool Holds(size_t node, size_t partition) const;
  // How many replicas of the partition are in the rack of `node`, without that on `except`.
  size_t InRackOf(size_t node, size_t partition, size_t except) const;
  // Whether the move takes the partition's last replica out of its topic's leader racks.
  bool LeavesLeaderRacks(size_t partition, size_t from, size_t to) const;
  uint64_t WeightOf(size_t partition) const { return partitions[partition].weight; }
  void Move(size_t partition, size_t from, size_t to);

  std::vector<Node> nodes;
  std::vector<Partition> partitions;
  std::vector<std::shared_ptr<const std::set<NodeId>>> leader_nodes;  // of each topic
  std::vector<size_t> topic_starts;  // the first partition of each topic, and the end
};

}  // namespace cairn::cluster

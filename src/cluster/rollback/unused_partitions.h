// UnusedPartitions: rebuilds the marked replicas of two-voter partitions that have never committed
// an entry.
//
// A restored node also marks the partitions that were created after its restore. One with two
// voters cannot elect the leader that would confirm the rebuild. But every commit needs the other
// voter, so that voter's empty log proves that nothing is lost (docs/adr/0087).
//
// Belongs to the controller's loop.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "cluster/node/node_core.h"
#include "cluster/plan/recovery/loss_plan.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {

class UnusedPartitions {
 public:
  explicit UnusedPartitions(NodeCore& core) : core_(core) {}

  // Every second.
  void Poll();

 private:
  using MarkedReplicas = std::map<GroupId, std::weak_ptr<consensus::RaftReplica>>;

  void OnEnds(NodeId other, const MarkedReplicas& marked, const ReplicaEnds& ends);

  NodeCore& core_;
  int64_t next_check_ms_ = 0;
};

}  // namespace cairn::cluster

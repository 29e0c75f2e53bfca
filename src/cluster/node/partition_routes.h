// PartitionRoutes: routes appends and reads to the node that has a partition, and answers the
// appends and reads of other nodes.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "base/mutex.h"
#include "broker/partition.h"
#include "cluster/node/node_core.h"
#include "cluster/reads/remote_log.h"

namespace cairn::cluster {

struct ForwardedProduce;

// Where a partition is read. Appends go to the leader, except with kHere.
enum class ReadsFrom : uint8_t {
  kAnyReplica,     // the local replica, else a remote one; kLeader for compacted topics
  kLeader,         // the leader, local or remote
  kHere,           // the local replica only: for other nodes and coordinators
  kLeaderForNode,  // as kLeader, for the node's own use: no record counts as consumed
};

class PartitionRoutes {
 public:
  explicit PartitionRoutes(NodeCore& core);

  // `name` is "orders/2".
  std::shared_ptr<broker::Partition> Open(std::string name, GroupId group, ReadsFrom reads,
                                          broker::Isolation isolation);
  // Drops the waiting readers without an answer.
  void DropWaiting() {
    remote_logs_.DropWaiting();
    uncounted_logs_.DropWaiting();
  }

  // ---- for NodePartition ----
  // Hands a batch to the leader on another node.
  void Forward(NodeId leader, GroupId group, log::Batch batch,
               std::optional<Offset> expected_offset,
               broker::Partition::ProduceCallback done) const;
  // `of_leader`: only the leader's records count.
  std::shared_ptr<RemoteLog> RemoteLogOf(GroupId group, bool of_leader, ReadsFrom reads,
                                         broker::Isolation isolation);
  // Returns another node that has the records and answers, or 0.
  NodeId NodeWithRecords(GroupId group, bool of_leader) const;

 private:
  void AskForRecords(const ReadRequest& request, RemoteLog::Answered answered);
  void ReadHere(const ReadRequest& request, RemoteLog::Answered answered);
  // Holds the append while the node awaits the first judgement of its clock, without which the
  // topic's timestamp bounds are not checked. Appends keep their order.
  void OnProduce(ForwardedProduce produce, broker::Partition::ProduceCallback done);
  void AwaitJudgement();
  void ReleaseHeld();
  void ProduceHere(ForwardedProduce produce, broker::Partition::ProduceCallback done);

  NodeCore& core_;
  RemoteLogs remote_logs_;
  RemoteLogs uncounted_logs_;  // of ReadsFrom::kLeaderForNode

  std::atomic<bool> holds_appends_{true};  // is cleared under held_mutex_, once
  base::Mutex held_mutex_;
  std::deque<absl::AnyInvocable<void()>> held_ CAIRN_GUARDED_BY(held_mutex_);
  uint64_t held_bytes_ CAIRN_GUARDED_BY(held_mutex_) = 0;  // of all that were ever held
};

// Gives the batch of a Kafka producer a short window, unless a node would pass the attribute on to
// consumers, and notes whether the producer is newer than the topic. Call it on the node that
// appends the batch.
void ChooseProducerRules(const NodeCore& core, GroupId group, log::Batch& batch);

// True if the local replica may serve a compacted topic: it leads, or is the only voter. A follower
// may still show a key whose deletion the leader has dropped.
bool IsAuthority(const broker::HostedReplica& hosted, NodeId self, const Metadata& metadata);

}  // namespace cairn::cluster

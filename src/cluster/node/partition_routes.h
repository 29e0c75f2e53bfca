// PartitionRoutes: takes appends and reads to the node that has a partition, and answers those of
// other nodes.
//
// Thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "broker/partition.h"
#include "cluster/node/node_core.h"
#include "cluster/reads/remote_log.h"

namespace cairn::cluster {

// Where clients of this node read a partition. Appends go to the leader, but for kHere.
enum class ReadsFrom : uint8_t {
  kAnyReplica,  // the one here, or else through a node that has one; compacted topics: as kLeader
  kLeader,      // through the leader, if it is not this node
  kHere,        // nowhere else: for other nodes, and for coordinators
};

class PartitionRoutes {
 public:
  explicit PartitionRoutes(NodeCore& core);

  // `name` is "orders/2".
  std::shared_ptr<broker::Partition> Open(std::string name, GroupId group, ReadsFrom reads);
  // Drops the waiting readers without an answer.
  void DropWaiting() { remote_logs_.DropWaiting(); }

  // ---- for NodePartition ----
  // Hands a batch to the leader on another node.
  void Forward(NodeId leader, GroupId group, log::Batch batch,
               std::optional<Offset> expected_offset,
               broker::Partition::ProduceCallback done) const;
  // `of_leader`: only the leader's records count.
  std::shared_ptr<RemoteLog> RemoteLogOf(GroupId group, bool of_leader);
  // Another node with the records; 0: none answers.
  NodeId NodeWithRecords(GroupId group, bool of_leader) const;

 private:
  void AskForRecords(const ReadRequest& request, RemoteLog::Answered answered);
  void ReadHere(const ReadRequest& request, RemoteLog::Answered answered);
  void OnProduce(PeerRequest request);
  void OnRead(PeerRequest asked);

  NodeCore& core_;
  RemoteLogs remote_logs_;
};

// Whether the replica here has to have the last word on a compacted topic: it leads, or is the only
// voter. A follower may show a key whose deletion the leader has dropped already.
bool IsAuthority(const broker::HostedReplica& hosted, NodeId self, const Metadata& metadata);

}  // namespace cairn::cluster

// Leadership: learns which nodes lead the Raft groups of partitions, answers for the groups that
// this node leads, and moves a lead when an operator asks.
//
// Thread-safe.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/node/commands.h"
#include "cluster/node/node_core.h"
#include "cluster/node/topics.h"

namespace cairn::cluster {

class Leadership {
 public:
  Leadership(NodeCore& core, Commands& commands, const Topics& topics);

  // Makes `to` the leader and the preferred leader; 0 picks another replica. A new preferred
  // leader pins the partition. `done` gets the new leader, on any thread. Errors: NOT_FOUND as
  // Topics::FindGroup; FAILED_PRECONDITION with NOT_A_REPLICA, or when `to` is not in sync or
  // cannot lead; UNAVAILABLE with NOT_LEADER while no node leads; ABORTED when `to` did not take
  // over.
  using LeaderDone = absl::AnyInvocable<void(absl::StatusOr<NodeId>)>;
  // A dry run does not ask the leader whether `to` is in sync.
  void Transfer(std::string_view topic, PartitionId partition, NodeId to,
                const CommitOptions& options, LeaderDone done);
  void Transfer(std::string_view topic, PartitionId partition, NodeId to, LeaderDone done) {
    Transfer(topic, partition, to, CommitOptions(), std::move(done));
  }
  // As broker::ReplicaHost::Dependencies::on_leader.
  void OnGroupLeader(GroupId group, NodeId leader);

 private:
  NodeId OtherReplica(GroupId group, const std::vector<NodeId>& replicas) const;
  void TransferGroup(GroupId group, NodeId to, LeaderDone done);
  void OnTransfer(const TransferRequest& request, absl::AnyInvocable<void(absl::Status)> done);
  // On the replica's loop.
  absl::Status CheckSuccessor(const consensus::RaftReplica& replica, NodeId to) const;
  void BeginTransfer(const std::shared_ptr<const broker::HostedReplica>& hosted, NodeId to,
                     absl::AnyInvocable<void(absl::Status)> done) const;  // on the replica's loop
  void OnMembers(GroupId group, absl::AnyInvocable<void(absl::StatusOr<GroupMembers>)> done);

  NodeCore& core_;
  Commands& commands_;
  const Topics& topics_;
};

}  // namespace cairn::cluster

// Reassignments: shows operators the moves of replicas, and begins and cancels moves for them.
//
// Thread-safe. Callbacks run on some thread.
#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "cluster/node/commands.h"
#include "cluster/node/node_core.h"
#include "cluster/node/topics.h"
#include "cluster/plan/balance/balance_report.h"

namespace cairn::cluster {

class Reassignments {
 public:
  Reassignments(NodeCore& core, Commands& commands, const Topics& topics);

  // Asks the controller. Errors: UNAVAILABLE with NOT_LEADER when there is none;
  // FAILED_PRECONDITION with MIXED_VERSIONS.
  using ReportDone = absl::AnyInvocable<void(absl::StatusOr<BalanceReport>)>;
  void Report(BalanceRequest request, ReportDone done);

  // `done` runs when the move has begun. Errors: NOT_FOUND as Topics::FindGroup and with
  // UNKNOWN_NODE; FAILED_PRECONDITION, with NOT_A_REPLICA if `from` is none; as Commands::Run.
  using Done = absl::AnyInvocable<void(absl::Status)>;
  void Move(std::string_view topic, PartitionId partition, NodeId from, NodeId to,
            const CommitOptions& options, Done done);
  void Move(std::string_view topic, PartitionId partition, NodeId from, NodeId to, Done done) {
    Move(topic, partition, from, to, CommitOptions(), std::move(done));
  }
  // Errors: also FAILED_PRECONDITION when the partition is not moving.
  void Cancel(std::string_view topic, PartitionId partition, const CommitOptions& options,
              Done done);
  void Cancel(std::string_view topic, PartitionId partition, Done done) {
    Cancel(topic, partition, CommitOptions(), std::move(done));
  }

  void LogMove(const ReplicaMove& move) const;

 private:
  void CancelGroup(GroupId group, const CommitOptions& options, Done done);
  void Retarget(GroupId group, std::vector<NodeId> replicas, const CommitOptions& options,
                Done done);

  NodeCore& core_;
  Commands& commands_;
  const Topics& topics_;
};

}  // namespace cairn::cluster

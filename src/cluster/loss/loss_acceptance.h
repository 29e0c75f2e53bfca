// LossAcceptance: `cairn cluster accept-loss`. Compares the logs of groups that have too few intact
// voters, and lets their replicas elect the most up-to-date one. It needs a controller only for
// partitions that have lost their majority.
//
// Thread-safe. Callbacks run on any thread.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cluster/node/commands.h"
#include "cluster/node/node_core.h"
#include "cluster/plan/loss_plan.h"

namespace cairn::cluster {

class LossAcceptance {
 public:
  struct Request {
    std::string topic = {};         // empty: all groups, including the controller's
    std::set<NodeId> without = {};  // as in PlanLoss
    bool dry_run = false;
  };
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::vector<LossDecision>>)>;

  LossAcceptance(NodeCore& core, Commands& commands);

  // Returns before the elections, and may be repeated. Errors: NOT_FOUND for the topic;
  // FAILED_PRECONDITION with MIXED_VERSIONS, or for a lost node that answers; UNAVAILABLE.
  void Accept(Request request, Done done);

 private:
  std::shared_ptr<consensus::RaftReplica> ReplicaOf(GroupId group) const;
  void ListEnds(absl::AnyInvocable<void(absl::StatusOr<ReplicaEnds>)> done) const;
  void Announce(const std::map<NodeId, ReplicaEnds>& ends, const std::set<NodeId>& without,
                std::vector<LossDecision> decisions, Done done);

  NodeCore& core_;
  Commands& commands_;
};

}  // namespace cairn::cluster

// HistoryCheck: after the rollback of a node, compares the logs of all replicas.
//
// Before it was found, the restored node may have helped to elect a second leader for a term that
// it had forgotten. Raft takes the entries of the two for equal (docs/adr/0087). The
// logs are compared again after each later start, because a finding is not stored.
//
// Belongs to the controller's loop.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/functional/any_invocable.h"
#include "cluster/node/node_core.h"
#include "cluster/plan/recovery/log_histories.h"

namespace cairn::cluster {

using EndsOfNodes = std::map<NodeId, ReplicaEnds>;

// Asks all nodes for the ends of their logs, and leaves out those that do not answer. `done` runs
// on the controller's loop.
void CollectEnds(NodeCore& core, absl::AnyInvocable<void(EndsOfNodes)> done);

// Adds the times at which the newest terms of this node's logs began, as many as the disk yields
// within a call's timeout. Blocking.
void StampTerms(const NodeCore& core, ReplicaEnds& ends);

class HistoryCheck {
 public:
  explicit HistoryCheck(NodeCore& core) : core_(core) {}

  // Every second.
  void Poll();
  // For `cairn cluster why`; "" if no replicas are known to differ.
  std::string Trouble() const;

 private:
  void ScheduleNext(const EndsOfNodes& ends);

  NodeCore& core_;
  int remaining_checks_ = 0;
  int64_t incomplete_checks_ = 0;  // in a row
  int64_t next_check_ms_ = 0;
  bool is_checking_ = false;
  bool has_logged_ = false;
  std::map<GroupId, Divergence> divergences_;
};

}  // namespace cairn::cluster

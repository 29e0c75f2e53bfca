// HealthCheck: which parts of a node work.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <map>

#include "cluster/node/node_core.h"

namespace cairn::cluster {

// OK, or why not. The parts that depend on the metadata are not known before the node is a member.
struct NodeHealth {
  absl::Status member;    // of a cluster whose metadata it has
  absl::Status replicas;  // those it should have here are open
  absl::Status leaders;   // their groups have leaders
  absl::Status active;    // it is not being drained
  absl::Status disk;      // takes writes, and has room for them
  absl::Status logs;      // none here is damaged, none closed after a fault
  // The node has started well, and reaches leaders: it serves clients, or passes their requests on.
  // Then partitions without a leader, or a replica that is not open, keep no client away.
  bool reaches_leaders = false;
};

class HealthCheck {
 public:
  explicit HealthCheck(const NodeCore& core) : core_(core) {}

  NodeHealth Health() const;
  // OK once the node is a member, and each of its partitions is open and has a leader; otherwise
  // the thing that it waits for.
  absl::Status Readiness() const;

 private:
  absl::Status CheckLogs() const;
  void CheckReplica(const Metadata& metadata, GroupId group, bool alone, NodeHealth& health) const;
  bool ReachesLeaders(const Metadata& metadata) const;
  bool IsNew(const Metadata& metadata, GroupId group, const broker::HostedReplica* hosted) const;

  const NodeCore& core_;
  mutable std::atomic<bool> started_well_{false};  // all replicas were open and had a leader once
  mutable base::Mutex opening_mutex_;
  mutable std::map<GroupId, int64_t> opening_since_ms_ CAIRN_GUARDED_BY(opening_mutex_);
};

}  // namespace cairn::cluster

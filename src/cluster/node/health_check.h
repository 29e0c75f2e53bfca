// HealthCheck: which parts of a node work.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <optional>

#include "cluster/node/node_core.h"

namespace cairn::cluster {

// Each status is OK or names the fault. Parts that depend on the metadata are unknown until the
// node is a member.
struct NodeHealth {
  absl::Status member;    // the node is a member and has the metadata
  absl::Status replicas;  // its replicas are open
  absl::Status leaders;   // their groups have leaders
  absl::Status active;    // the node is not being drained
  absl::Status disk;      // the disk takes writes and has room
  absl::Status logs;      // no log is damaged or closed after a fault
  // True if the node has started well and reaches leaders, so it can serve or forward requests. It
  // then stays ready, even if a partition has no leader or a replica is not open.
  bool reaches_leaders = false;
};

class HealthCheck {
 public:
  explicit HealthCheck(const NodeCore& core) : core_(core) {}

  NodeHealth Health() const;
  // True if the node hears no majority of the members, and reaches no leader.
  bool IsCutOff() const;
  // OK once the node is a member and all its partitions are open and have leaders. Otherwise the
  // status names the missing part.
  absl::Status Readiness() const;
  // As FindMissingCopies, until that has been OK once.
  absl::Status CheckFirstCopies() const;

 private:
  absl::Status CheckLogs() const;
  void CheckReplicas(const MetadataView& view, NodeHealth& health) const;
  bool ReachesLeaders(const Metadata& metadata) const;
  // The first replica that the metadata wants here, that the host lacks, and that is not new.
  std::optional<GroupId> FindUnopened(const MetadataView& view) const;
  bool IsNew(int64_t since_ms) const;

  const NodeCore& core_;
  mutable std::atomic<bool> started_well_{false};  // all replicas were open and had a leader once
  mutable std::atomic<bool> has_first_copies_{false};
  mutable base::Mutex opening_mutex_;
  mutable std::map<GroupId, int64_t> opening_since_ms_ CAIRN_GUARDED_BY(opening_mutex_);
  // The version of the metadata that it describes, and the removals from the host's table.
  mutable std::pair<Offset, uint64_t> opening_at_ CAIRN_GUARDED_BY(opening_mutex_);
};

}  // namespace cairn::cluster

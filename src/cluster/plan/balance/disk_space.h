// DiskSpace: the one rule that says whether a node's disk can take another replica. Pure.
//
// A disk counts with every replica that it has or is to get, at the size of the leader's log. So a
// copy in progress counts in full, and a replica that is moving away counts until it is gone.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "base/types.h"
#include "cluster/plan/balance/move.h"
#include "cluster/plan/balance/node_fitness.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"

namespace cairn::cluster {

// Thread-compatible.
class DiskSpace {
 public:
  DiskSpace(const Metadata& metadata, const Observed& observed, int64_t now_ms, DiskMarks marks);

  // The mark up to which a move for this reason may fill a disk, in percent.
  int32_t MarkFor(MoveReason reason) const;
  // Whether the disk stays within that mark. A move that is not for balance may exceed it while the
  // node's replicas are small beside the free space, as on a developer's machine.
  bool Takes(NodeId node, uint64_t bytes, MoveReason reason) const;

  void Add(NodeId node, uint64_t bytes);
  // For a replica that is gone, not for one that is moving away.
  void Remove(NodeId node, uint64_t bytes);

 private:
  struct Disk {
    std::optional<DiskUse> use;  // with the replicas to come; absent: not reported
    bool trouble = false;
    bool awaited = false;  // the node has had no time to report
  };

  DiskMarks marks_;
  std::map<NodeId, Disk> disks_;
};

}  // namespace cairn::cluster

// WriteCheck: while a majority of a partition's replicas is healthy and has space, no automatic
// action makes its writes fail.
//
// A partition that once has such a majority owes writes until a fault strikes one of its machines.
// So a repair or a move cannot excuse itself by the replicas that it chooses, nor by a disk that
// its copies have filled.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "sim/sim_cluster.h"
#include "sim/workload.h"

namespace cairn::sim {

class WriteCheck {
 public:
  // For a failover, and for a replica to open again and catch up.
  static constexpr int64_t kGraceMs = 15'000;

  WriteCheck(SimCluster& cluster, const Workload& workload)
      : cluster_(cluster), world_(cluster.world()), workload_(workload) {}

  // Looks twice a second, until Stop.
  void Start();
  void Stop() { stopped_ = true; }

 private:
  struct MachineState {
    uint64_t interruptions = 0;
    bool healthy = false;
    int64_t struck_ms = 0;  // by the last fault
    uint64_t disk_bytes = 0;
    int64_t sized_ms = 0;
    bool overfilled = false;  // by copies that began when the controller knew the disk's size
  };
  struct PartitionState {
    std::vector<NodeId> replicas;
    int64_t owes_since_ms = -1;  // -1: it owes no writes
    Offset committed;
    int64_t committed_ms = 0;  // or when clients last did not try in vain
  };

  void Poll();
  void LookAtMachine(size_t number);
  void LookAtPartition(const cluster::Metadata& metadata, GroupId group,
                       const std::vector<NodeId>& replicas);
  void NoteArrivals(GroupId group, const std::vector<NodeId>& before,
                    const std::vector<NodeId>& after);
  std::shared_ptr<consensus::RaftReplica> ReplicaOn(NodeId node, GroupId group) const;
  bool HasHealthyMajority(GroupId group, const std::vector<NodeId>& voters) const;

  SimCluster& cluster_;
  World& world_;
  const Workload& workload_;
  bool stopped_ = false;
  std::map<size_t, MachineState> machines_;
  std::map<NodeId, size_t> machine_of_;  // also of nodes that are down
  std::map<GroupId, PartitionState> partitions_;
};

}  // namespace cairn::sim

// Operators: what people do to a cluster while it works: machines come and go, move to other
// addresses, and get copies of data directories that they should not have.
//
// They do as the documentation says: a machine is given away when the cluster has removed its node,
// and one that moves is told where another one is.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/faults.h"
#include "sim/sim_cluster.h"

namespace cairn::sim {

class Operators {
 public:
  Operators(SimCluster& cluster, Faults& faults)
      : cluster_(cluster), world_(cluster.world()), faults_(faults), usual_(cluster.size()) {}

  // Another machine, or one less.
  void Scale();
  // A node is drained, or taken back: never two at a time, with too few left nothing could move.
  void Drain();
  // One, two or all machines come back under other addresses, with flags that say where the others
  // are by then.
  void Move();
  // Starts a node with a copy of this machine's disk, beside it. False: not now.
  bool Copy(size_t number);
  // Copies a disk, or starts a node with the old copy of one whose node is removed by now.
  void Restore();
  // A new node gets the volume of an earlier installation, and is told to join this cluster.
  void InsertOldVolume();
  // Many partitions, for a while.
  void MakeTopics();
  // The topic that is kept is restored from the archive, beside the original.
  void RestoreTopic();
  // The machine, which has lost its disk, comes back with the flags that found a cluster. Until it
  // is in the cluster again it does not move: the others know it by its address alone.
  void ForgetFlags(size_t number);
  bool IsDraining(NodeId node) const;
  // Off for longer than the grace time.
  void KeepOff(size_t number);
  bool KeepsOff(size_t number) const { return kept_off_.contains(number); }

  // The copy of a disk goes before the original does: what that one had acknowledged meanwhile
  // would be lost with it.
  void BeforeCrash(size_t number);
  void LookAfterEnded();
  // What was begun and leads nowhere any more.
  void Heal();

 private:
  void MakeOldVolume();
  void Remove(NodeId node, int tries);
  void Relocate(const std::vector<size_t>& numbers, const std::vector<std::string>& hosts);
  void TellWhereOthersAre(size_t number);
  bool IsStranded(const Machine& machine) const;
  void DeleteTopics(const std::string& prefix);
  void OnRemoved(size_t number);
  void EndCopy();

  SimCluster& cluster_;
  World& world_;
  Faults& faults_;
  const size_t usual_;  // machines
  std::set<size_t> kept_off_;
  std::set<size_t> lost_;          // their disks, and not in the cluster again yet
  std::map<NodeId, Disk> copies_;  // of disks, by whose they were
  std::set<size_t> restored_;      // run with one of those
  struct Pair {
    size_t original;
    size_t copy;
  };
  std::optional<Pair> pair_;  // run with one data directory
  uint64_t next_topics_ = 1;
  std::optional<size_t> installation_;  // the machine that makes the old volume
  std::optional<Disk> old_volume_;
};

}  // namespace cairn::sim

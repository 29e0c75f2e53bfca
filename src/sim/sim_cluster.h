// SimCluster: the machines of a simulation, and the history that they are measured by.
//
// Machines are numbered for ever; those out of service count for nothing.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/strings.h"
#include "base/uuid.h"
#include "cluster/node/node.h"
#include "sim/history.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace cairn::sim {

class SimCluster {
 public:
  // `machines` of them, off, called `name` and a number. The first one founds the cluster.
  SimCluster(World& world, size_t machines, std::string name = "m");

  World& world() { return world_; }
  History& history() { return history_; }
  size_t size() const { return machines_.size(); }
  Machine& machine(size_t number) { return *machines_[number]; }
  // The numbers of those in service.
  std::vector<size_t> InService() const;
  // One more in service, off, at an address that nobody had before. `join`: whom it is to ask.
  Machine& Add(std::vector<std::string> join);
  // Puts each machine into one of so many racks, also those that are added later.
  void UseRacks(int64_t racks);
  // An address that nobody had before.
  std::string NewHost() { return base::StrCat("h", next_host_++); }

  // Whether its node belongs to the cluster, or to none yet. One that lost its disk may have
  // founded another.
  bool Belongs(const Machine& machine) const;
  // Whether the others know its node at the address that it has now.
  bool IsKnownAt(const Machine& machine);

  // Of the machines that can be talked to; nullopt when there is none.
  std::optional<size_t> AnyWorking();
  // The machine whose node has this number.
  std::optional<size_t> MachineOf(NodeId node) const;
  // The newest metadata that any machine has.
  std::shared_ptr<const cluster::MetadataView> Metadata() const;

  // Runs an idempotent command through any node, again until there is an answer. Calls `then`,
  // which may be empty, after a success.
  void Order(const cluster::Command& command, const std::function<void()>& then = nullptr);
  // Runs the simulation until the command has succeeded. Otherwise that is a finding.
  void OrderAndWait(const cluster::Command& command);

  // Starts looking at all replicas, every kLookEveryMs.
  void StartLooking();
  void LookAtAll();

  // Whether every node is up and a member, every partition has the replicas it should have, all of
  // them have all that is committed, and somebody leads each. Otherwise what is missing.
  std::string Unsettled(bool with_placement) {
    return UnsettledFor(with_placement ? Goal::kPlacement : Goal::kMembers);
  }
  // As Unsettled(false), but replicas that do not vote yet may be incomplete.
  std::string UnsettledVoters() { return UnsettledFor(Goal::kVoters); }
  // Metadata with fewer topics than this is known to be old.
  void SetLeastTopics(size_t topics) { least_topics_ = topics; }
  bool knows_topics() const { return Metadata()->metadata.topics.size() >= least_topics_; }

 private:
  enum class Goal : uint8_t { kVoters, kMembers, kPlacement };

  std::string UnsettledFor(Goal goal);
  static Machine::Options OptionsOf(std::string name);
  void PutInRack(Machine& machine);
  std::string UnsettledMachine(const Machine& machine) const;
  std::string UnsettledMembers(
      const consensus::Configuration& configuration,
      const std::function<std::shared_ptr<consensus::RaftReplica>(Machine&)>& replica_on) const;
  std::string UnsettledController() const;
  std::string UnsettledPartition(const cluster::Metadata& metadata, const cluster::Topic& topic,
                                 size_t partition, Goal goal);

  World& world_;
  const std::string name_;
  History history_;
  size_t least_topics_ = 1;
  int64_t racks_ = 0;
  size_t next_host_ = 0;
  // Of the first node that was a member of one.
  base::Uuid cluster_id_;
  std::vector<std::unique_ptr<Machine>> machines_;
};

}  // namespace cairn::sim

// BalanceCheck: judges the moves of replicas by the machines' real racks and disks, without the
// planner's code.
//
// No move for balance makes racks worse or brings a disk above its mark, and no Raft group loses a
// voter that it needs. At rest, no rule applies and nothing changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster/plan/balance/balance_report.h"
#include "sim/sim_cluster.h"

namespace cairn::sim {

struct VoterCounts {
  size_t kept = 0;  // the last result
  size_t present = 0;
  size_t assigned = 0;
  size_t factor = 0;
};
// The voters below which a group must not fall. The additional voter of a move does not count.
size_t VotersToKeep(const VoterCounts& counts);

class BalanceCheck {
 public:
  explicit BalanceCheck(SimCluster& cluster) : cluster_(cluster), world_(cluster.world()) {}

  // Call it more often than the controller plans.
  void Poll();
  // The controller needs time to learn that the machine's disk has become fuller.
  void OnFilled(const Machine& machine) { filled_ms_[machine.name()] = world_.now_ms(); }
  // What a rule still has to do; empty when nothing. All machines must be up.
  std::string Unbalanced();
  // At rest, any change of replicas or preferred leaders is a finding.
  void ExpectRest(bool rests) { rests_ = rests; }

  uint64_t moves() const { return moves_; }  // for balance

 private:
  const Machine* MachineOf(NodeId node) const;  // null: unknown
  double PercentFull(NodeId node) const;
  size_t PairsInOneRack(const std::vector<NodeId>& replicas) const;
  void JudgeChange(const cluster::Metadata& now, GroupId group, const std::vector<NodeId>& before,
                   const std::vector<NodeId>& after);
  void LookAtVoters(const cluster::Metadata& metadata);
  std::string WhatMayMove(const cluster::Metadata& metadata, const cluster::Topic& topic) const;
  void AskController();

  SimCluster& cluster_;
  World& world_;
  std::shared_ptr<const cluster::MetadataView> last_;
  std::map<std::string, int64_t> filled_ms_;       // by machine
  std::map<std::string, int64_t> disk_failed_ms_;  // the last time, by machine
  std::map<GroupId, size_t> voters_;               // the most that each group had, up to its factor
  // The controller's last report, with the offset of the metadata when it was asked for.
  cluster::BalanceReport report_;
  Offset reported_at_;
  int64_t asked_ms_ = 0;
  bool rests_ = false;
  uint64_t moves_ = 0;
};

}  // namespace cairn::sim

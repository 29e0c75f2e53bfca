// RepairService: connects the Repairer of a node with the other replicas and the archive, and gives
// entries to the repairers of other nodes.
//
// Belongs to the controller's loop, except Start and RepairController, which the node's start
// calls.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "cluster/node/node_core.h"
#include "cluster/plan/observed.h"
#include "cluster/replicas/entries_codec.h"

namespace cairn::cluster {

class Repairer;

// The nodes that may have the entries of a Raft group, the most likely one first. Any thread.
std::vector<NodeId> SourcesOf(const NodeCore& core, GroupId group);

class RepairService {
 public:
  // `start_member` opens the metadata log again after its repair.
  RepairService(NodeCore& core, std::function<absl::Status()> start_member);

  void Start();
  // The node takes no part until the other nodes have repaired its metadata log.
  void RepairController(std::shared_ptr<log::Log> log);
  void Poll();
  void Stop();

 private:
  std::shared_ptr<Repairer> MakeRepairer();
  void ReportDamage(const DamageReport& report);
  void ReopenReplica(GroupId group);
  using EntriesDone = absl::AnyInvocable<void(absl::StatusOr<EntriesResponse>)>;
  void OnEntries(const EntriesRequest& request, EntriesDone done);  // on the network's executor
  void GiveEntries(const EntriesRequest& request, EntriesDone done);

  NodeCore& core_;
  const std::function<absl::Status()> start_member_;
  std::shared_ptr<Repairer> repairer_;
};

}  // namespace cairn::cluster

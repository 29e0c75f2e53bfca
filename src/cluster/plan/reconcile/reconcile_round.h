// One call of Reconcile: the state that its parts share, and the parts, each in a file of its own.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "cluster/plan/balance/disk_space.h"
#include "cluster/plan/reconcile.h"
#include "cluster/plan/reconcile/wait_list.h"

namespace cairn::cluster {

// So long after the last word of its leader a group may need to be recovered.
inline constexpr int64_t kLeaderlessMs = 10'000;

struct ReconcileRound {
  const Metadata& metadata;
  const Observed& observed;
  const int64_t now_ms;
  const DiskMarks marks;
  const std::set<NodeId> usable;  // the nodes that may be given a replica
  WaitList waits{metadata};
  ReconcilePlan plan = {};              // without its waits
  std::set<GroupId> changed = {};       // by this plan
  std::optional<DiskSpace> space = {};  // see Space

  bool IsReachable(NodeId node) const { return observed.Hears(node); }
  bool MustGo(NodeId id) const {
    const NodeInfo* node = metadata.FindNode(id);
    return node == nullptr || node->state != NodeState::kActive || HasLostDisk(id);
  }
  bool HasLostDisk(NodeId id) const { return observed.HasLostDisk(id, metadata.settings.grace_ms); }
  // It answers, and its disk has not failed.
  bool IsAlive(NodeId id) const { return IsReachable(id) && !observed.Of(id).disk_failed_ms; }
  const GroupView* ViewOf(GroupId group) const { return observed.FreshViewOf(group, now_ms); }

  // Of a node that the controller does not hear.
  int64_t SilentMs(NodeId node) const {
    return now_ms - std::max(observed.Of(node).last_heard_ms, observed.since_ms);
  }
  // With the copies of this plan. Most rounds do not need it.
  DiskSpace& Space();

  // Plans a new target for a partition. Move also records why its replicas move.
  void Set(GroupId group, std::vector<NodeId> replicas);
  void Move(GroupId group, std::vector<NodeId> replicas, MoveReason reason);
};

// Declares nodes dead, revives, retires and removes them, and reports network faults.
void ReconcileNodes(ReconcileRound& round);

// Lets partitions continue that have permanently lost half of their voters.
void RecoverQuorums(ReconcileRound& round);

// The changes of replicas that are under way, or planned in this round.
struct ReplicaChanges {
  std::set<GroupId> settled;        // reported, and as the metadata wants them
  std::map<NodeId, size_t> copies;  // of large logs, by the node that receives them
  bool evacuating = false;          // a drain or a repair has moves under way
  size_t moving = 0;
  size_t deferred = 0;  // partitions that must change later
};
// Replaces the replicas of nodes that must go, and follows the replication factors.
ReplicaChanges ReconcileReplicas(ReconcileRound& round);

// Puts nodes that should not lead last among the replicas of the partitions that they lead.
void RelieveLeaders(ReconcileRound& round, const std::set<NodeId>& may_lead);
// While a preferred leader is away, replaces a stand-in that is outside its topic's leader racks.
void KeepLeadersInRacks(ReconcileRound& round, const std::set<NodeId>& may_lead);
// Evens out the preferred leaders of the settled partitions.
void SpreadLeaders(ReconcileRound& round, const std::set<NodeId>& may_lead,
                   const std::set<GroupId>& settled);

}  // namespace cairn::cluster

// GroupKeeper: one round of a leader's work on its groups. It looks at a group, takes at most one
// step towards the target, and returns the group's state. A step waits for its evidence: a fresh
// entry on the voters, the verification of the replicas, and its record in the metadata.
//
// A value. Each call runs on the loop of its group.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "cluster/peers/contacts.h"
#include "cluster/plan/commands/recovery_commands.h"
#include "cluster/plan/group_report.h"
#include "cluster/plan/next_step.h"
#include "cluster/replicas/compaction_marks.h"
#include "cluster/replicas/replication_steps.h"
#include "consensus/raft/replica_status.h"

namespace cairn::cluster {

// Nodes that answer, and since when.
struct Reachability {
  std::map<NodeId, int64_t> since_ms;  // absent: does not answer
  std::map<GroupId, std::set<NodeId>> damaged;
  std::set<NodeId> disk_trouble;
  std::set<NodeId> disk_failed;  // those of `disk_trouble` that are not only full
  EmptyNodes empty;
  std::shared_ptr<const Contacts> contacts = std::make_shared<Contacts>();

  MemberView ViewOf(NodeId node, int64_t now_ms) const;
};

// A change that deletes copies without a replacement.
struct Shrink {
  std::vector<NodeId> voters;  // of its target, ascending
  std::vector<NodeId> nodes;   // those whose replicas are to be verified, or have been
};
using Shrinks = std::map<GroupId, Shrink>;

struct KeptGroups {
  GroupReport views;
  std::vector<RecordVoters::Note> notes;  // that the metadata lacks
  std::vector<GroupId> awake;             // the next round has to visit them again
  std::vector<GroupId> not_led;
  Shrinks shrinks;  // that are under way, with the nodes to be verified
};

struct GroupKeeper {
  std::shared_ptr<const Reachability> reachability;  // shared with the other loops
  const ReplicationSteps* steps;
  NodeId self;
  int64_t now_ms;
  bool informed = true;      // the targets are at least as new as any target before a restart
  bool is_starting = false;  // the node has not caught up with the metadata yet
  // Without a controller the node may miss a new preferred leader, and would hand leadership back
  // each time that it gets it.
  bool knows_preferred_leaders = true;
  bool records_voters = false;                                            // all nodes support that
  std::vector<NodeId> stopping = {};                                      // as in GroupTarget
  std::shared_ptr<const Shrinks> verified = std::make_shared<Shrinks>();  // shared likewise
  // Called on a group's loop when it wakes, if a round has left it asleep.
  std::function<void(GroupId)> on_wake = {};

  // True if a sleeping group has the same view and step under both.
  bool JudgesLike(const GroupKeeper& other) const;

  GroupView KeepController(consensus::RaftReplica& replica, GroupTarget target) const;
  void KeepPartition(consensus::RaftReplica& replica, const Topic& topic, KeptGroups& kept) const;
};

}  // namespace cairn::cluster

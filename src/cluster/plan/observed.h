// What the controller has seen and heard: the input of the planners beside the metadata. May be
// old, and may be missing anything. All times are of the controller's monotonic clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "cluster/plan/balance/move.h"
#include "cluster/plan/health/reach_report.h"
#include "consensus/raft/configuration.h"

namespace cairn::cluster {

// A node that said nothing for three pings does not answer.
inline constexpr int64_t kSilentMs = 3'000;

// Reports of leaders that are older say nothing.
inline constexpr int64_t kReportFreshMs = 30'000;

// A node as the leader of a group sees it.
struct MemberView {
  bool reachable = false;
  int64_t reachable_for_ms = 0;         // since when it answers without a break
  std::optional<uint64_t> lag_entries;  // behind the leader's last entry; nullopt: unknown
  bool damaged = false;                 // its log is: it neither votes nor leads
  // It has not said that it holds nothing of a compacted topic. Its records may be older than
  // deletions that the members do not have any more.
  bool may_hold_old_log = false;
  // Its replica does not answer, or lacks entries that the leader had consensus::kInSyncMs ago.
  bool behind = false;
  bool disk_trouble = false;               // its node reports a full or failing disk
  std::optional<uint64_t> lag_bytes = {};  // an estimate; nullopt: unknown
  // It has not taken a recent offer of leadership. Only the leader knows; it is not reported.
  bool offered_lead = false;
  // It has not caught up with the metadata since its start, has a slow disk, or hears no majority
  // of the voters. Only the leader knows that, too.
  bool unfit_to_lead = false;
  bool loads_from_archive = false;  // the leader last sent it a reference instead of entries
  // It has not synced the entry with which the leader tests its members. Only the leader knows.
  bool lacks_proof = false;

  // The only test for "in sync" (docs/adr/0037).
  bool keeps_up() const {
    return reachable && !damaged && !disk_trouble && lag_entries.has_value() && !behind;
  }
  // Differs from !keeps_up() while a new leader has not heard from the member yet.
  bool lags() const { return !reachable || damaged || disk_trouble || behind; }
};

// Releases before 0.4 report no more than a member's lag in entries, and accept this much.
inline constexpr uint64_t kLegacyInSyncEntries = 1024;

// A group, as its leader reports it. Also the input of NextStep, which that leader calls.
struct GroupView {
  NodeId leader;  // who says this; 0: nobody does
  int64_t reported_ms = 0;
  consensus::Configuration configuration;
  // The leader has committed an entry of its own term, and no configuration is uncommitted.
  bool may_change = true;
  std::map<NodeId, MemberView> members;  // also of nodes that are not members yet

  // Whether the node is the leader, or a member that keeps up with it.
  bool KeepsUp(NodeId node) const {
    const auto member = members.find(node);
    return node == leader || (member != members.end() && member->second.keeps_up());
  }
  // Whether the node is known to be silent, behind, damaged, or on a full or failing disk.
  bool IsImpaired(NodeId node) const {
    const auto member = members.find(node);
    if (member == members.end()) return false;
    return node == leader ? member->second.damaged || member->second.disk_trouble
                          : member->second.lags();
  }
};

// What gossip says of a node. Anybody who can send packets can have it say so: for operators to
// read, never a reason to move anything (docs/adr/0011).
enum class GossipStatus : uint8_t { kUnknown, kAlive, kLeaving, kLeft, kFailed };
std::string_view ToString(GossipStatus status);

struct GossipObservation {
  GossipStatus status = GossipStatus::kUnknown;
  int64_t since_ms = 0;
};

// A node's disk at one moment.
struct DiskUse {
  uint64_t size_bytes = 0;  // used and free
  uint64_t used_bytes = 0;
  uint64_t replica_bytes = 0;  // of the node's logs

  uint64_t other_bytes() const { return used_bytes - std::min(used_bytes, replica_bytes); }
};

// The last move of a partition that this controller has begun.
struct MoveNote {
  MoveReason reason = MoveReason::kUnknown;
  NodeId to = {};  // 0: none or several
  int64_t began_ms = 0;
};

struct NodeObservation {
  bool reachable = false;
  int64_t last_heard_ms = 0;
  GossipObservation gossip = {};
  std::string trouble = {};   // why the controller cannot connect to it; "" when it can
  std::string shortage = {};  // what it has run out of, as it says; empty: nothing
  std::optional<uint64_t> free_bytes = {};  // on its disk, as it said last
  int64_t reachable_since_ms = 0;           // without a break
  bool disk_trouble = false;                // its disk is full or fails
  std::optional<DiskUse> disk = {};
  std::optional<int64_t> sync_ms = {};  // the median of its last test writes
  // When its disk was last found slow; absent: it does not count as slow (JudgeSlowDisks).
  std::optional<int64_t> slow_ms = {};
  bool syncs_slowly = false;      // it counts as slow, and has not improved
  bool limits_bulk_work = false;  // copies wait for its bulk budget
  // For how long its disk has taken no write at all. Absent: it takes some, or is only full.
  std::optional<int64_t> disk_failed_ms = {};
  NodeId heard_by = {};  // of a node that the controller does not hear: a node that does
};

struct Observed {
  int64_t since_ms = 0;  // when this controller began to observe: it heard nobody before
  int64_t wall_ms = 0;   // for the times that commands carry
  std::map<NodeId, NodeObservation> nodes;  // the controller's own node included
  std::map<GroupId, GroupView> groups;      // group 0 included
  std::map<GroupId, uint64_t> log_bytes;    // on the leader's disk, as it said last
  // Since when no partition wants a replica on a node that is to go.
  std::map<NodeId, int64_t> unwanted_since_ms;
  // Which replicas have damaged logs, as their nodes say: how, and what is done about it.
  std::map<GroupId, std::map<NodeId, std::string>> damaged;
  // Which nodes the others do not reach, as they say themselves.
  std::map<NodeId, std::vector<ReachReport::Link>> unreached;
  // An operator gave these up when groups were recovered without them.
  std::set<NodeId> lost;
  std::map<GroupId, MoveNote> moves;
  std::map<GroupId, uint64_t> peak_bytes;  // the recent maximum of log_bytes (NoteLogBytes)

  const NodeObservation& Of(NodeId node) const {
    static const NodeObservation kNothing;
    const auto it = nodes.find(node);
    return it == nodes.end() ? kNothing : it->second;
  }
  // Whether the controller hears the node.
  bool Hears(NodeId node) const { return Of(node).reachable; }
  // Whether the node runs on a disk that has failed for the grace time. It then counts as dead.
  bool HasLostDisk(NodeId node, int64_t grace_ms) const {
    return Of(node).disk_failed_ms.value_or(-1) >= grace_ms;
  }
  // What is known of a group now; null: nothing that is fresh.
  const GroupView* FreshViewOf(GroupId group, int64_t now_ms) const {
    const auto it = groups.find(group);
    if (it == groups.end()) return nullptr;
    const GroupView& view = it->second;
    const bool fresh = now_ms - view.reported_ms <= kReportFreshMs;
    return fresh && view.leader != NodeId() && !view.configuration.empty() ? &view : nullptr;
  }
};

}  // namespace cairn::cluster

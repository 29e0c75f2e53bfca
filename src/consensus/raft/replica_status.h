// What a RaftReplica reports about its Raft group. Values.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "consensus/raft/configuration.h"
#include "consensus/raft/raft_core.h"

namespace cairn::consensus {

// Headers only declare it, so that a change of raft_replica.h rebuilds few files.
class RaftReplica;

enum class FollowerSync : uint8_t {
  kUnknown,  // it has had no time to answer this leader
  kInSync,   // its replica answers, and has acknowledged what the leader had kInSyncMs ago
  kBehind,
};

struct FollowerStatus {
  FollowerSync sync = FollowerSync::kUnknown;
  uint64_t lag_bytes = 0;  // an estimate
  // It was offered leadership and has not taken it. The next offer should wait.
  bool offered_lead = false;
  bool loads_from_archive = false;  // it was last sent a reference instead of entries
};

// The members that have synced the entry of RaftReplica::BeginSyncProof.
struct SyncProof {
  int64_t age_ms = 0;          // since the entry was appended
  std::vector<NodeId> synced;  // the leader, too, once its own disk has it
};

// The state of a group, for operators and for the reconcile loop.
struct ReplicaStatus {
  bool open = false;  // false: the disk failed; `trouble` says how
  std::string trouble;
  RaftState state = RaftState::kFollower;
  Term term;
  NodeId leader;
  Index commit_index;
  Index last_index;
  Term last_term;
  Index first_index;
  Offset high_watermark;
  Configuration configuration;
  Index configuration_index;  // the index of its entry; identifies a change of members
  bool configuration_committed = false;
  bool own_term_committed = false;
  std::map<NodeId, Index> match;               // of the other members; on the leader
  std::map<NodeId, FollowerStatus> followers;  // likewise
  std::optional<SyncProof> proof;              // absent: none is under way
};

}  // namespace cairn::consensus

// NextStep: how the leader of a group brings its membership to what the metadata wants.
//
// Pure. The leader calls it whenever something changed and every few seconds, does the one step it
// names, and calls it again. A replica is added as standby, promoted when it keeps up, and
// only then another is removed. No step leaves fewer working voters than the new configuration's
// majority, and a leader never removes or demotes itself: it hands over first.
//
// An idle member looks healthy whatever has happened to it. So a step names the evidence that the
// leader must collect before it takes the step (docs/adr/0085).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "cluster/plan/identity/node_text.h"
#include "cluster/plan/metadata.h"
#include "cluster/plan/observed.h"
#include "consensus/raft/configuration.h"

namespace cairn::cluster {

// Leadership goes back to the preferred leader when it has answered for this long, so that a node
// that comes and goes does not take the leadership with it each time.
inline constexpr int64_t kPreferredLeaderStableMs = 10'000;

struct GroupTarget {
  std::vector<NodeId> voters;
  std::vector<NodeId> standbys;
  NodeId preferred_leader;  // 0: any voter
  // The voters that leave are not known to be replaced by new copies.
  bool deletes_copies = false;
  // The group has lost voters to a recovery, and takes each new one as early as possible.
  bool is_recovering = false;
  // The target completes a recovery, which needs no evidence.
  bool is_forced = false;
  std::vector<NodeId> stopping = {};  // they have stop leases, and do not count as working
};

// The target of a partition: its replicas vote, the first leads.
GroupTarget TargetOf(const PartitionInfo& partition);

struct MembershipStep {
  enum class Kind { kAddStandby, kPromote, kDemote, kRemove, kTransfer };
  Kind kind;
  NodeId node;                  // whom it concerns; of kTransfer: the new leader
  consensus::Configuration to;  // for RaftCore::ChangeConfiguration; of kTransfer: unchanged
  // Unless this is empty, a majority of the voters in `to` must be among these, and must have
  // synced a fresh entry.
  std::vector<NodeId> witnesses = {};
  std::vector<NodeId> to_verify = {};  // their logs must have been read and found intact
};

struct StepPlan {
  std::optional<MembershipStep> step;
  // When there is no step: what it waits for, in words; empty when the target is reached.
  std::string waits_for;
  // The node whose silence it waits for; 0: something else.
  NodeId silent = {};
  // Names the cause: the same for all groups that wait for the same, whatever their numbers.
  std::string cause = {};
  // A voter of the target that does not work, and so keeps another one from being removed.
  NodeId blocker = {};
};

StepPlan NextStep(const GroupView& view, const GroupTarget& target,
                  const NodeNamer& name = WithoutNames());

// The members and their roles are those of the target; who leads does not matter.
bool IsSettled(const consensus::Configuration& configuration, const GroupTarget& target);

// "1,203,112".
std::string WithCommas(uint64_t number);

}  // namespace cairn::cluster

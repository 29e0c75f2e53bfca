// A change of a group's voters that is made without a quorum, in the stable store of a closed
// replica (docs/adr/0055). The log stays as it is.
#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "consensus/raft/raft_core.h"
#include "consensus/raft/stable_store.h"

namespace cairn::consensus {

// One of two forms, or empty.
struct ForcedConfiguration {
  NodeId self;
  // A replica that has exactly these voters, and has forgotten nothing, drops `dropped`.
  std::vector<NodeId> voters = {};
  NodeId dropped = {};
  // A replica in an earlier term becomes the only voter, in this term. The other members become
  // standbys.
  Term term = {};

  friend bool operator==(const ForcedConfiguration&, const ForcedConfiguration&) = default;
};

// Returns false, and changes nothing, if the change does not apply to the replica. Otherwise
// `state` is outdated. Durable on return. Blocking. Errors: those of the store.
absl::StatusOr<bool> Force(const ForcedConfiguration& forced, const CoreState& state, bool damaged,
                           StableStore& store, GroupId group);

}  // namespace cairn::consensus

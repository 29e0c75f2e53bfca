#include "consensus/raft/forced_configuration.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"

namespace cairn::consensus {
namespace {

bool HasExactlyVoters(const Configuration& configuration, const std::vector<NodeId>& voters) {
  return configuration.voter_count() == voters.size() &&
         std::ranges::all_of(voters, [&](NodeId node) { return configuration.IsVoter(node); });
}

absl::StatusOr<bool> DropVoter(const ForcedConfiguration& forced, const CoreState& state,
                               StableStore& store, GroupId group) {
  CAIRN_ASSIGN_OR_RETURN(const StableStore::GroupState stored, store.Load(group));
  StableStore::Changes changes(group);
  // The newest entries may only have added or removed standbys, and may still be cut off.
  for (auto at = state.configurations.rbegin();
       at != state.configurations.rend() && HasExactlyVoters(at->second, forced.voters); ++at) {
    changes.SetConfiguration(at->first, stored.configurations.at(at->first).term,
                             at->second.Without(forced.dropped));
  }
  if (changes.empty()) return false;
  changes.SetForcedIndex(state.configurations.rbegin()->first);
  CAIRN_RETURN_IF_ERROR(store.WriteNow(std::move(changes)));
  return true;
}

absl::StatusOr<bool> VoteAlone(const ForcedConfiguration& forced, const CoreState& state,
                               StableStore& store, GroupId group) {
  CAIRN_ASSIGN_OR_RETURN(const StableStore::GroupState stored, store.Load(group));
  const auto& [newest_index, newest] = *state.configurations.rbegin();
  std::vector<Member> members = newest.Without(forced.self).members();
  for (Member& member : members) member.role = MemberRole::kStandby;
  members.push_back({forced.self, MemberRole::kVoter});
  const Configuration alone(std::move(members));
  // No other replica is left from which this one could learn what it has forgotten.
  if (state.last_index < state.forgot_up_to) {
    CAIRN_RETURN_IF_ERROR(store.Depart(group, {.term = stored.departure.term, .index = Index()}));
  }
  StableStore::Changes changes(group);
  changes.SetVote(forced.term, NodeId());
  changes.SetForcedIndex(newest_index);
  // With those whose entries the log has lost: they decide whether the replica waits for them.
  for (const auto& [index, one] : stored.configurations) {
    if (index >= newest_index || one.term >= stored.configurations.at(newest_index).term) {
      changes.SetConfiguration(index, one.term, alone);
    }
  }
  CAIRN_RETURN_IF_ERROR(store.WriteNow(std::move(changes)));
  return true;
}

}  // namespace

absl::StatusOr<bool> Force(const ForcedConfiguration& forced, const CoreState& state, bool damaged,
                           StableStore& store, GroupId group) {
  if (state.configurations.empty()) return false;
  if (state.term < forced.term) return VoteAlone(forced, state, store, group);
  const bool is_intact =
      !damaged && state.lost_term == Term() && state.last_index >= state.forgot_up_to;
  const bool survives =
      forced.self != forced.dropped && std::ranges::contains(forced.voters, forced.self);
  if (!is_intact || !survives) return false;
  return DropVoter(forced, state, store, group);
}

}  // namespace cairn::consensus

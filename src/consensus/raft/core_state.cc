#include "consensus/raft/core_state.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::consensus {
namespace {

// The term of the nearest readable entry at or before `index`.
absl::StatusOr<Term> ReadableTermAt(const log::Log& log, Index index) {
  const log::LogStart first = log.first();
  for (; index >= first.index; index = index - 1) {
    for (const log::Damage& damage : log.damages()) {
      if (damage.first_index >= first.index && damage.first_index < index &&
          index < damage.end_index) {
        index = damage.first_index;
      }
    }
    auto term = log.TermAt(index);
    if (!absl::IsDataLoss(term.status())) return term;
  }
  return std::max(first.term, Term(1));
}

// The terms of a log whose lost entries hide where a term begins or ends. Each lost entry counts
// for the term before it. Only the offsets are left out.
absl::StatusOr<std::vector<log::TermStart>> EstimateTerms(const log::Log& log) {
  std::vector<log::TermStart> terms;
  for (Index begin = log.first_index(); begin < log.end_index();) {
    CAIRN_ASSIGN_OR_RETURN(const Term term, ReadableTermAt(log, begin));
    terms.push_back({.term = term, .first_index = begin, .first_offset = {}});
    Index end = log.end_index();
    while (begin + 1 < end) {
      const Index middle = begin + (end - begin) / 2;
      CAIRN_ASSIGN_OR_RETURN(const Term there, ReadableTermAt(log, middle));
      (there <= term ? begin : end) = middle;
    }
    begin = end;
  }
  return terms;
}

// A replica with peers must know its terms exactly, and is repaired first. A sole voter has nobody
// to compare them with or to repair it, so it serves what is intact.
absl::StatusOr<std::vector<log::TermStart>> LoadTerms(const log::Log& log,
                                                      const StableStore::GroupState& stored) {
  auto terms = log.Terms();
  if (!absl::IsDataLoss(terms.status()) || stored.configurations.empty()) return terms;
  const auto& [index, newest] = *stored.configurations.rbegin();
  if (newest.configuration.members().size() != 1) return terms;
  if (index >= log.first_index() && log.TermAt(index).value_or(Term()) != newest.term) return terms;
  return EstimateTerms(log);
}

// The node has deleted the replica that wrote this log, and its next one began beyond that log.
bool IsOfEarlierReplica(const log::Log& log, const StableStore::GroupState& stored) {
  return log.end_index() > Index(1) && !stored.configurations.empty() &&
         stored.configurations.begin()->first >= log.end_index();
}

// A log needs a configuration to be opened, although it takes no part until it is rebuilt.
absl::Status MarkEarlierReplica(const log::Log& log, const StableStore::GroupState& stored,
                                StableStore& store, GroupId group) {
  const log::LogStart first = log.first();
  const bool is_whole = first.index == Index(1);
  const Index index = is_whole ? first.index : first.index - 1;
  CAIRN_ASSIGN_OR_RETURN(const Term term, is_whole ? log.TermAt(index) : first.term);

  StableStore::Changes changes(group);
  changes.SetConfiguration(index, term, stored.configurations.rbegin()->second.configuration);
  changes.SetRollback(StableStore::Rollback::kFound);
  return store.WriteNow(std::move(changes));
}

}  // namespace

absl::StatusOr<CoreState> LoadCoreState(const log::Log& log, const StableStore& store,
                                        GroupId group) {
  CAIRN_ASSIGN_OR_RETURN(const StableStore::GroupState stored, store.Load(group));
  CoreState state;
  state.vote = stored.vote;
  const log::LogStart first = log.first();
  state.snapshot_index = first.index - 1;
  state.snapshot_term = first.term;
  state.last_index = log.end_index() - 1;
  CAIRN_ASSIGN_OR_RETURN(const auto terms, LoadTerms(log, stored));
  for (const log::TermStart& run : terms) state.terms.push_back({run.term, run.first_index});
  const Term last_term = terms.empty() ? first.term : terms.back().term;
  state.term = std::max({stored.term, last_term, stored.departure.term});
  if (stored.lost_term != Term() && last_term <= stored.lost_term) {
    state.lost_term = stored.lost_term;
    state.sole_voter = stored.SoleVoter();
    // This deposes a leader that still counts the lost acknowledgements.
    state.term = std::max(state.term, stored.lost_term + 1);
  }
  state.went_back = stored.rollback != StableStore::Rollback::kNone;
  if (state.went_back) {
    state.lost_term = std::max(state.term, Term(1));
    state.sole_voter = NodeId();
  } else if (stored.committed <= state.last_index) {
    state.committed = stored.committed;
  }
  state.forgot_up_to = stored.departure.index;
  if (state.term != stored.term) state.vote = NodeId();  // the store is older than the log

  const auto term_at = [&](Index index) {
    Term term;
    for (const auto& run : state.terms) {
      if (run.first_index <= index) term = run.term;
    }
    return term;
  };
  state.gap_end = stored.accepted_loss.gap_end;
  state.recovered_alone = stored.forced_index != Index();
  for (const auto& [index, one] : stored.configurations) {
    if (index <= state.snapshot_index) {
      // The last of these is in force at the log's beginning.
      state.configurations.clear();
      state.configurations.emplace(index, one.configuration);
    } else if (index <= state.last_index && term_at(index) == one.term) {
      state.configurations.emplace(index, one.configuration);
    }
    if (index >= stored.forced_index && state.configurations.contains(index) &&
        one.configuration.voter_count() > 1) {
      state.recovered_alone = false;
    }
  }
  if (state.last_index.value() > 0 && state.configurations.empty()) {
    return absl::DataLossError(base::StrCat(
        "the stable store knows no configuration of group ", group.value(),
        ", whose log holds entries [", first.index.value(), ", ", log.end_index().value(), ")"));
  }
  return state;
}

absl::Status CheckLogReachesCommit(const log::Log& log, StableStore& store, GroupId group,
                                   LogKeeps keeps) {
  CAIRN_ASSIGN_OR_RETURN(const StableStore::GroupState stored, store.Load(group));
  if (stored.committed < log.end_index() || stored.rollback != StableStore::Rollback::kNone) {
    return absl::OkStatus();
  }

  if (IsOfEarlierReplica(log, stored)) return MarkEarlierReplica(log, stored, store, group);

  // A lost journal or file explains it, and has its own rules for a sole voter.
  const bool is_explained =
      log.end_unknown() || (stored.lost_term != Term() && log.last_term() <= stored.lost_term);
  const bool has_sole_voter = stored.SoleVoter() != NodeId();
  const bool may_catch_up = has_sole_voter ? is_explained : keeps == LogKeeps::kAllRecords;
  if (may_catch_up && !is_explained) CAIRN_RETURN_IF_ERROR(store.MarkPossibleLoss({group}));

  StableStore::Changes changes(group);
  changes.SetRollback(may_catch_up ? StableStore::Rollback::kNone : StableStore::Rollback::kFound);
  return store.WriteNow(std::move(changes));
}

absl::StatusOr<CoreState> RecoverCoreState(const log::Log& log, StableStore& store, GroupId group) {
  if (log.end_unknown()) CAIRN_RETURN_IF_ERROR(store.MarkPossibleLoss({group}));
  return LoadCoreState(log, store, group);
}

}  // namespace cairn::consensus

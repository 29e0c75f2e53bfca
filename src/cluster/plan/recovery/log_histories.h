// Tells from their terms whether two logs have the same history (docs/adr/0087). Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "cluster/plan/recovery/loss_plan.h"

namespace cairn::cluster {

struct TermBeginning {
  Term term;
  Index first;
  bool is_exact = false;     // otherwise the term may have begun before the log's start
  int64_t timestamp_ms = 0;  // of the leader's barrier there; 0: unknown
};

// The newest terms of the log [first, last], newest first.
std::vector<TermBeginning> ListTerms(Index first, Index last,
                                     absl::FunctionRef<Term(Index)> term_at);
// For ReplicaHistory::terms. One string, so that a report of many replicas has few elements.
std::string EncodeTerms(const std::vector<TermBeginning>& terms);
std::vector<TermBeginning> DecodeTerms(std::string_view bytes);

// Whether `log` has the entries of `other` up to `index`. True where their terms do not tell.
bool HasEntriesOf(const ReplicaEnd& log, const ReplicaEnd& other, Index index);

// Two replicas whose committed entries of one term come from different elections. Raft takes them
// for equal.
struct Divergence {
  NodeId one;
  NodeId other;
  Term term;
};
std::optional<Divergence> FindDivergence(const std::map<NodeId, const ReplicaEnd*>& replicas);
std::map<GroupId, Divergence> FindDivergences(const std::map<NodeId, ReplicaEnds>& ends);

// The ends of each group, which point into `ends`.
std::map<GroupId, std::map<NodeId, const ReplicaEnd*>> EndsByGroup(
    const std::map<NodeId, ReplicaEnds>& ends);

}  // namespace cairn::cluster

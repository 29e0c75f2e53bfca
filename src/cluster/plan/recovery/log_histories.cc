#include "cluster/plan/recovery/log_histories.h"

#include <algorithm>

#include "base/bytes.h"

namespace cairn::cluster {
namespace {

constexpr size_t kMaxListedTerms = 32;

std::vector<TermBeginning> TermsOf(const ReplicaEnd& log) {
  return log.history ? DecodeTerms(log.history->terms) : std::vector<TermBeginning>();
}

// 0 if the list does not reach back so far.
Term FindTermAt(const std::vector<TermBeginning>& terms, Index index) {
  const auto found =
      std::ranges::find_if(terms, [&](const auto& one) { return one.first <= index; });
  return found == terms.end() ? Term() : found->term;
}

// A term that both logs have begun up to `index`, in different ways; 0: there is none.
Term FindReusedTerm(const std::vector<TermBeginning>& own, const std::vector<TermBeginning>& others,
                    Index index) {
  for (const TermBeginning& one : own) {
    const auto other = std::ranges::find(others, one.term, &TermBeginning::term);
    const bool are_exact = other != others.end() && other->is_exact && one.is_exact;
    if (!are_exact || other->first > index) continue;

    const bool are_stamped = one.timestamp_ms != 0 && other->timestamp_ms != 0;
    const bool stamps_differ = are_stamped && one.timestamp_ms != other->timestamp_ms;
    if (one.first != other->first || stamps_differ) return one.term;
  }
  return {};
}

}  // namespace

std::vector<TermBeginning> ListTerms(Index first, Index last,
                                     absl::FunctionRef<Term(Index)> term_at) {
  std::vector<TermBeginning> terms;
  while (terms.size() < kMaxListedTerms && first <= last && last != Index()) {
    const Term term = term_at(last);
    Index begin = first;
    for (Index end = last; begin < end;) {
      const Index middle = begin + (end - begin) / 2;
      if (term_at(middle) < term) {
        begin = middle + 1;
      } else {
        end = middle;
      }
    }

    terms.push_back({.term = term, .first = begin, .is_exact = begin > first});
    last = begin - 1;
  }
  return terms;
}

std::string EncodeTerms(const std::vector<TermBeginning>& terms) {
  std::string bytes;
  for (const TermBeginning& one : terms) {
    base::AppendLittleEndian(bytes, one.term.value());
    base::AppendLittleEndian(bytes, one.first.value());
    base::AppendLittleEndian<uint8_t>(bytes, one.is_exact ? 1 : 0);
    base::AppendLittleEndian(bytes, one.timestamp_ms);
  }
  return bytes;
}

std::vector<TermBeginning> DecodeTerms(std::string_view bytes) {
  std::vector<TermBeginning> terms;
  int32_t term = 0;
  uint64_t first = 0;
  uint8_t is_exact = 0;
  int64_t timestamp_ms = 0;
  while (terms.size() < kMaxListedTerms) {
    const bool is_complete =
        base::TakeLittleEndian(bytes, term) && base::TakeLittleEndian(bytes, first) &&
        base::TakeLittleEndian(bytes, is_exact) && base::TakeLittleEndian(bytes, timestamp_ms);
    if (!is_complete) break;
    terms.push_back({Term(term), Index(first), is_exact != 0, timestamp_ms});
  }
  return terms;
}

bool HasEntriesOf(const ReplicaEnd& log, const ReplicaEnd& other, Index index) {
  if (index > log.last.index) return false;
  const std::vector<TermBeginning> own = TermsOf(log);
  const std::vector<TermBeginning> others = TermsOf(other);
  const Term own_term = FindTermAt(own, index);
  const Term other_term = FindTermAt(others, index);
  if (own_term != Term() && other_term != Term() && own_term != other_term) return false;
  return FindReusedTerm(own, others, index) == Term();
}

std::optional<Divergence> FindDivergence(const std::map<NodeId, const ReplicaEnd*>& replicas) {
  for (const auto& [node, end] : replicas) {
    for (const auto& [other_node, other] : replicas) {
      if (other_node <= node || !end->history || !other->history) continue;
      const Index committed = std::min(end->history->committed, other->history->committed);
      const Term term = FindReusedTerm(TermsOf(*end), TermsOf(*other), committed);
      if (term != Term()) return Divergence{node, other_node, term};
    }
  }
  return std::nullopt;
}

std::map<GroupId, Divergence> FindDivergences(const std::map<NodeId, ReplicaEnds>& ends) {
  std::map<GroupId, Divergence> divergences;
  for (const auto& [group, replicas] : EndsByGroup(ends)) {
    if (const auto found = FindDivergence(replicas)) divergences.emplace(group, *found);
  }
  return divergences;
}

std::map<GroupId, std::map<NodeId, const ReplicaEnd*>> EndsByGroup(
    const std::map<NodeId, ReplicaEnds>& ends) {
  std::map<GroupId, std::map<NodeId, const ReplicaEnd*>> groups;
  for (const auto& [node, of_node] : ends) {
    for (const ReplicaEnd& end : of_node.replicas) groups[end.group][node] = &end;
  }
  return groups;
}

}  // namespace cairn::cluster

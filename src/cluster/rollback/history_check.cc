#include "cluster/rollback/history_check.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/gather.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/rollback/rollback_watch.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::cluster {
namespace {

// Replicas may still be opening at the first one.
constexpr int kChecksAfterRollback = 3;
constexpr int64_t kHistoryCheckPauseMs = 5'000;
// While a node is absent, the pause grows to five minutes.
constexpr int64_t kMaxHistoryCheckPauses = 60;
// A few restarts may lie between the reused term and the check.
constexpr size_t kStampedTerms = 8;
constexpr int64_t kStampingMs = 2'000;

int64_t FindBarrierTimeMs(const log::Log& log, const TermBeginning& beginning) {
  // An entry that cannot be read proves no difference.
  const auto entries = log.ReadByIndex(beginning.first, beginning.first + 1, 1);
  if (!entries.ok() || entries->empty()) return 0;
  const log::EntryHeader& header = entries->front().header;
  const bool is_its_barrier = header.kind == log::EntryKind::kBarrier &&
                              header.index == beginning.first && header.term == beginning.term;
  return is_its_barrier ? header.base_timestamp_ms : 0;
}

}  // namespace

void CollectEnds(NodeCore& core, absl::AnyInvocable<void(EndsOfNodes)> done) {
  const base::Gather<EndsOfNodes> listed(core.scope.Bind(std::move(done)));
  std::set<NodeId> nodes = core.rollback->KnownPeers();
  nodes.insert(core.id());
  for (const NodeId node : nodes) {
    core.peers.Call<calls::ListEnds>(
        node, {}, listed.Part([node](EndsOfNodes& ends, absl::StatusOr<ReplicaEnds> answer) {
          if (answer.ok()) ends[node] = *std::move(answer);
        }));
  }
}

void StampTerms(const NodeCore& core, ReplicaEnds& ends) {
  const int64_t deadline_ms = core.NowMs() + kStampingMs;
  for (ReplicaEnd& end : ends.replicas) {
    const auto replica = core.ReplicaOf(end.group);
    if (replica == nullptr || !end.history || core.NowMs() >= deadline_ms) continue;

    std::vector<TermBeginning> terms = DecodeTerms(end.history->terms);
    for (size_t i = 0; i < std::min(terms.size(), kStampedTerms); ++i) {
      if (terms[i].is_exact) terms[i].timestamp_ms = FindBarrierTimeMs(*replica->log(), terms[i]);
    }
    end.history->terms = EncodeTerms(terms);
  }
}

void HistoryCheck::Poll() {
  if (core_.rollback->TakeRollback()) {
    remaining_checks_ = kChecksAfterRollback;
    incomplete_checks_ = 0;
    next_check_ms_ = 0;
  }
  const bool is_due = remaining_checks_ > 0 || !divergences_.empty();
  if (!is_due || is_checking_ || core_.NowMs() < next_check_ms_) return;

  is_checking_ = true;
  CollectEnds(core_, [this](const EndsOfNodes& ends) {
    is_checking_ = false;
    ScheduleNext(ends);

    // Only the two nodes' answers end a finding.
    std::erase_if(divergences_, [&ends](const auto& found) {
      return ends.contains(found.second.one) && ends.contains(found.second.other);
    });
    divergences_.merge(FindDivergences(ends));
    if (divergences_.empty()) return;

    // A replica that was being reopened is not listed, so a finding is looked for again.
    remaining_checks_ = kChecksAfterRollback;
    if (!has_logged_) {
      has_logged_ = true;
      core_.Event(EventLevel::kError, "replicas differ", {{"error", Trouble()}});
    }
  });
}

// A node that has not answered may hold the other history, so such a check does not count.
void HistoryCheck::ScheduleNext(const EndsOfNodes& ends) {
  const auto has_answered = [&ends](NodeId node) { return ends.contains(node); };
  const bool is_complete =
      has_answered(core_.id()) && std::ranges::all_of(core_.OtherMembers(), has_answered);
  if (is_complete && remaining_checks_ > 0) --remaining_checks_;
  incomplete_checks_ = is_complete ? 0 : incomplete_checks_ + 1;

  const int64_t pauses = std::clamp<int64_t>(incomplete_checks_, 1, kMaxHistoryCheckPauses);
  next_check_ms_ = core_.NowMs() + pauses * kHistoryCheckPauseMs;
}

std::string HistoryCheck::Trouble() const {
  if (divergences_.empty()) return "";
  const auto view = core_.metadata();
  const auto& [group, first] = *divergences_.begin();
  const size_t more = divergences_.size() - 1;
  return base::StrCat(view->metadata.GroupText(group),
                      more == 0 ? " has" : base::StrCat(" and ", more, " more have"),
                      " two histories: ", view->metadata.NodeText(first.one), " and ",
                      view->metadata.NodeText(first.other),
                      " have different committed entries in term ", first.term.value(),
                      "; choose one with `cairn cluster accept-loss --keep NODE`");
}

}  // namespace cairn::cluster

// RaftReplica: how a leader judges its followers, and to which of them it offers leadership.
#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "consensus/peer/peer_outbox.h"
#include "consensus/raft/raft_replica.h"

namespace cairn::consensus {
namespace {

uint64_t ShareOf(uint64_t bytes, uint64_t part, uint64_t whole) {
  if (part >= whole) return bytes;
  return static_cast<uint64_t>(static_cast<double>(bytes) * static_cast<double>(part) /
                               static_cast<double>(whole));
}

}  // namespace

// Assumes that the entries within a segment have the same size.
uint64_t RaftReplica::BytesAfter(Index index) const {
  const Index from = index + 1;
  const Index end = log_->end_index();
  if (from >= end) return 0;
  uint64_t bytes = 0;
  uint64_t active_bytes = log_->size_bytes();
  Index active_first = log_->first_index();
  for (const auto& segment : log_->sealed_segments()) {
    active_bytes -= std::min(active_bytes, segment->size_bytes());
    active_first = segment->end_index();
    if (from >= segment->end_index()) continue;
    bytes += ShareOf(segment->size_bytes(), segment->end_index() - from,
                     segment->end_index() - segment->base_index());
  }
  return active_first >= end ? bytes
                             : bytes + ShareOf(active_bytes, end - from, end - active_first);
}

FollowerSync RaftReplica::SyncOf(NodeId node) const {
  // A leader whose disk has failed still judges its followers until it has handed over.
  const auto match = core_ != nullptr ? core_->MatchIndex(node) : std::nullopt;
  if (!match) return FollowerSync::kUnknown;
  if (node == options_.self) return FollowerSync::kInSync;
  const auto outbox = outboxes_.find(node);
  const bool asked = outbox != outboxes_.end();
  if (asked && SilentMs(node, *outbox->second) >= kInSyncMs) return FollowerSync::kBehind;

  const int64_t now_ms = NowMs();
  const Index last = core_->last_index();
  if (*match >= append_times_.DueIndex(last, now_ms)) return FollowerSync::kInSync;

  // A starting node reports nothing about its disk, but its replica can show that it does better.
  const DiskComparison& disks = dependencies_.counters->disks;
  const auto is_ahead_without_report = [&](NodeId other) {
    return core_->MatchIndex(other).value_or(Index()) > *match &&
           !disks.HasCurrentReport(other, now_ms);
  };
  const bool may_be_excused =
      std::ranges::none_of(outboxes_ | std::views::keys, is_ahead_without_report);
  const int64_t excused_ms = may_be_excused ? disks.ExcusedLagMs(node, now_ms) : 0;
  if (*match >= append_times_.DueIndex(last, now_ms - excused_ms)) return FollowerSync::kInSync;
  return asked && outbox->second->has_answered() ? FollowerSync::kBehind : FollowerSync::kUnknown;
}

bool RaftReplica::IsNeededForMajority(NodeId node) const {
  const Configuration configuration = core_->configuration();
  const auto others = std::ranges::count_if(configuration.members(), [&](const Member& member) {
    return member.role == MemberRole::kVoter && member.node != node &&
           SyncOf(member.node) == FollowerSync::kInSync;
  });
  return configuration.IsVoter(node) &&
         static_cast<size_t>(others) <= configuration.voter_count() / 2;
}

FollowerStatus RaftReplica::StatusOf(NodeId node, Index match) const {
  const auto offer = offers_.find(node);
  const auto outbox = outboxes_.find(node);
  const bool was_offered = offer != offers_.end() && NowMs() < offer->second.until_ms;
  const bool has_handed_over = slow_disk_.HasJustHandedOver(node, NowMs());
  return {.sync = SyncOf(node),
          .lag_bytes = BytesAfter(match),
          .offered_lead = was_offered || has_handed_over,
          .loads_from_archive = outbox != outboxes_.end() && outbox->second->refers()};
}

absl::Status RaftReplica::BeginSyncProof() {
  if (!Runs()) return failure_.ok() ? NotLeader() : failure_;
  CAIRN_RETURN_IF_ERROR(core_->ProposeBarrier(NowMs()));
  proof_entry_ = {.term = core_->term(), .index = core_->last_index(), .appended_ms = NowMs()};
  Drain();
  return absl::OkStatus();
}

std::optional<SyncProof> RaftReplica::CurrentProof() const {
  const bool is_current = proof_entry_ && LeadsIn(proof_entry_->term) &&
                          proof_entry_->index > core_->configuration_index();
  if (!is_current) return std::nullopt;

  SyncProof proof{.age_ms = NowMs() - proof_entry_->appended_ms, .synced = {}};
  const Configuration configuration = core_->configuration();
  for (const Member& member : configuration.members()) {
    const Index synced = member.node == options_.self
                             ? persisted_
                             : core_->MatchIndex(member.node).value_or(Index());
    if (synced >= proof_entry_->index) proof.synced.push_back(member.node);
  }
  return proof;
}

// The voter in sync with the most entries, preferably one that answers promptly; 0 if there is
// none.
NodeId RaftReplica::BestSuccessor() const {
  NodeId best;
  std::pair<bool, Index> best_rank;
  const Configuration configuration = core_->configuration();
  for (const auto& [node, outbox] : outboxes_) {
    if (!configuration.IsVoter(node) || SyncOf(node) != FollowerSync::kInSync) continue;
    const std::pair rank(SilentMs(node, *outbox) < options_.timeouts.election_ms,
                         core_->MatchIndex(node).value_or(Index()));
    if (best.value() != 0 && rank <= best_rank) continue;
    best = node;
    best_rank = rank;
  }
  return best;
}

absl::Status RaftReplica::BeginTransfer(NodeId to, std::string_view reason) {
  absl::Status begun = core_->Transfer(to, NowMs());

  // ABORTED means that an earlier transfer is still running, which callers poll for.
  if (begun.ok()) {
    decisions().Log({group(), "began a handover", to, reason});
  } else if (!absl::IsAborted(begun) && decisions().enabled()) {
    decisions().Log({group(), "cannot hand over", to,
                     base::StrCat(reason, ", but: ", base::StdView(begun.message()))});
  }
  return begun;
}

absl::Status RaftReplica::Transfer(NodeId to, std::string_view reason) {
  if (!Runs()) return failure_.ok() ? NotLeader() : failure_;
  // No majority of the others has the held entries, so no successor could begin its term.
  if (to.value() != 0 && space_.is_held()) return space_.Check();
  // A leader that must go has nothing to lose: without a voter in sync, the core tries any.
  absl::Status begun = BeginTransfer(to.value() != 0 ? to : BestSuccessor(), reason);
  if (!begun.ok()) return begun;
  if (to.value() != 0) {
    Offer& offer = offers_[to];
    offer.until_ms = NowMs() + offer.pauses_ms.Next();
  }
  Drain();
  return absl::OkStatus();
}

}  // namespace cairn::consensus

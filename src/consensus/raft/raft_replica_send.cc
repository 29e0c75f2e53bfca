// RaftReplica: sending to other nodes, and the calls that its outboxes make for that.
#include <algorithm>
#include <utility>

#include "consensus/peer/peer_outbox.h"
#include "consensus/raft/raft_replica.h"
#include "log/bulk_step.h"

namespace cairn::consensus {
namespace {

// A follower learns of a commit with the next entries or heartbeat, or at the latest after this
// time, so that its readers wait no longer. One message covers all commits meanwhile.
constexpr int64_t kCommitNoticeNs = 2'000'000;
// Bounds of the entries on their way to one follower, whatever their size.
constexpr uint64_t kMinInflightEntries = 16;
constexpr uint64_t kMaxInflightEntries = 8192;

}  // namespace

void RaftReplica::Send(SendMessage send) {
  const auto* append = std::get_if<AppendEntries>(&send.message);
  auto* snapshot = std::get_if<InstallSnapshot>(&send.message);
  if (append == nullptr && snapshot == nullptr) {
    // The answers to heartbeats of many groups go together. The sender repeats what is lost.
    const bool acknowledges = std::holds_alternative<AppendEntriesResult>(send.message);
    if (acknowledges) quiescence_.NoteReliance(send.to);
    const auto urgency = acknowledges ? answer_urgency_ : Urgency::kNow;
    if (urgency) (void)dependencies_.peers->Send(send.to, options_.group, send.message, *urgency);
    return;
  }
  // The action may have waited for the stable store.
  if (!LeadsIn(append != nullptr ? append->term : snapshot->term) || !core_->MatchIndex(send.to)) {
    return;
  }
  if (append != nullptr) {
    PeerOutbox& outbox = OutboxOf(send.to);
    if (append->count == 0 && outbox.IsQuiescedAt(append->prev_index) && HearsNodeOf(send.to)) {
      return;
    }
    // So do the heartbeats.
    const bool routine = append->count == 0 && core_->own_term_committed();
    return outbox.Push(*append, routine ? Urgency::kSoon : Urgency::kNow,
                       HeartbeatPauseMs(send.to, outbox));
  }
  const log::LogStart first = log_->first();
  // Retention was faster; the core will send it again.
  if (first.index != snapshot->last_index + 1) return;
  snapshot->start_offset = first.offset;
  snapshot->state = owner_.SnapshotState();
  dependencies_.counters->snapshots_sent.Add();
  OutboxOf(send.to).Push(std::move(*snapshot));
}

PeerOutbox& RaftReplica::OutboxOf(NodeId node) {
  std::shared_ptr<PeerOutbox>& outbox = outboxes_[node];
  if (outbox != nullptr) return *outbox;
  const bool throttled = !core_->configuration().IsVoter(node);
  outbox = std::make_shared<PeerOutbox>(
      PeerOutbox::Dependencies{.source = this,
                               .link = dependencies_.peers,
                               .archive = dependencies_.archive,
                               .budget = dependencies_.copies,
                               .counters = dependencies_.counters,
                               .clock = dependencies_.clock,
                               .loop = dependencies_.loop,
                               .bulk = log_->options().bulk_budget.get()},
      PeerOutbox::Options{.to = node,
                          .group = options_.group,
                          .term = core_->term(),
                          .heartbeat_ms = options_.timeouts.heartbeat_ms,
                          .throttled_before = throttled ? core_->configuration_index() : Index()});
  return *outbox;
}

void RaftReplica::CloseOutboxes() {
  for (const auto& [node, outbox] : std::exchange(outboxes_, {})) outbox->Close();
  offers_.clear();
}

void RaftReplica::TellFollowersOfCommit() {
  if (commit_notice_ || outboxes_.empty()) return;
  commit_notice_ = true;
  dependencies_.loop->PostAfter(kCommitNoticeNs, [self = shared_from_this()] {
    self->commit_notice_ = false;
    if (self->core_ == nullptr || self->core_->state() != RaftState::kLeader) return;
    for (const auto& [node, outbox] : self->outboxes_) self->AnnounceCommitTo(node, *outbox);
  });
}

// ---- what outboxes ask ----

std::optional<std::vector<log::Entry>> RaftReplica::EntriesInMemory(Index from, Index limit,
                                                                    size_t max_bytes) {
  if (unwritten_.empty() || from < unwritten_.front().header.index) {
    // Cached entries of the log end where the unwritten ones begin, or overlap with them.
    return log_->ReadCachedByIndex(from, std::min(limit, log_->end_index()), max_bytes);
  }
  std::vector<log::Entry> entries;
  size_t bytes = 0;
  for (size_t at = from - unwritten_.front().header.index;
       at < unwritten_.size() && unwritten_[at].header.index < limit; ++at) {
    if (bytes > 0 && bytes + unwritten_[at].size_bytes() > max_bytes) break;
    bytes += unwritten_[at].size_bytes();
    entries.push_back(unwritten_[at]);
  }
  if (entries.empty()) return std::nullopt;
  return entries;
}

void RaftReplica::ReadEntries(Index from, Index limit, size_t max_bytes, ReadCallback done) {
  auto read = [self = shared_from_this(), log = log_, from, limit, max_bytes,
               done = std::move(done)]() mutable {
    const log::BulkStep step(*log);
    auto entries = log->ReadByIndex(from, std::min(limit, log->end_index()), max_bytes);
    self->dependencies_.loop->Post(
        [self, entries = std::move(entries), cold_bytes = step.cold_bytes(),
         done = std::move(done)]() mutable { done(std::move(entries), cold_bytes); });
  };
  dependencies_.reader->Post(std::move(read));
}

void RaftReplica::OnSend(NodeId to, std::span<log::Entry> entries) {
  // An entry that is sent again much later is no longer traced.
  for (log::Entry& entry : entries) {
    if (entry.trace.sampled) entry.trace = traces_.ContextFor(to, entry);
  }
}

bool RaftReplica::LeadsIn(Term term) const {
  return core_ != nullptr && core_->state() == RaftState::kLeader && core_->term() == term;
}

Term RaftReplica::TermAt(Index index) const {
  return core_ == nullptr ? Term() : core_->TermAt(index);
}

Index RaftReplica::commit_index() const {
  return core_ == nullptr ? Index() : core_->commit_index();
}

// The core limits the entries in flight by their number, but their bytes matter.
void RaftReplica::SetInflightLimit(const std::vector<log::Entry>& entries) {
  if (entries.empty()) return;
  uint64_t bytes = 0;
  for (const log::Entry& entry : entries) bytes += entry.size_bytes();
  const uint64_t average = std::max<uint64_t>(bytes / entries.size(), 1);
  core_->SetMaxInflight(static_cast<uint32_t>(
      std::clamp(options_.max_inflight_bytes / average, kMinInflightEntries, kMaxInflightEntries)));
}

}  // namespace cairn::consensus

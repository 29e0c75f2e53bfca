#include "consensus/peer/peer_outbox.h"

#include <algorithm>
#include <utility>

#include "consensus/peer/peer_codec.h"

namespace cairn::consensus {
namespace {

// A follower that is silent for this long gets no entries until it answers.
constexpr int64_t kProbeAfterMs = 1'000;
// After this long its unacknowledged backlog no longer holds up the peer's other groups.
constexpr int64_t kAbandonAfterMs = 3'000;
// How long entries are sent directly after a reference that was not loaded.
constexpr int64_t kDirectWhileBusyMs = 10'000;
constexpr int64_t kDirectAfterFailureMs = 300'000;

size_t TotalEntryBytes(const std::vector<log::Entry>& entries) {
  size_t bytes = 0;
  for (const log::Entry& entry : entries) bytes += entry.size_bytes();
  return bytes;
}

}  // namespace

// ---- events ----

void PeerOutbox::Push(const AppendEntries& range, Urgency urgency, int64_t delay_ms) {
  if (closed_ || range.term != options_.term) return;
  if (SilentMs() >= kAbandonAfterMs) AbandonWindow();
  MoveCursor(range);
  const uint64_t before = messages_;
  Pump();
  if (messages_ != before || !cursor_) return;
  // While entries wait, the core names a range for each proposal.
  const bool waits = cursor_->sent < cursor_->wanted || blocked_;
  if (waits && sent_ms_ && NowMs() - *sent_ms_ < options_.heartbeat_ms / 2) return;
  if (delay_ms > options_.heartbeat_ms && sent_ms_ && NowMs() - *sent_ms_ < delay_ms) return;
  const bool was_blocked = blocked_;
  SendHeartbeat(probing_ ? Urgency::kNow : urgency);
  // The link may never call back: it forgets its promise when a peer is removed.
  if (was_blocked && !blocked_) Pump();
}

void PeerOutbox::Push(InstallSnapshot snapshot) {
  if (closed_) return;
  DropCursor();
  snapshot_ = std::move(snapshot);
  Pump();
}

void PeerOutbox::AnnounceCommit() {
  if (closed_ || !cursor_ || cursor_->sent < cursor_->wanted || probing_ || blocked_) return;
  if (has_answered_ && SilentMs() < kProbeAfterMs) SendHeartbeat(Urgency::kNow);
}

bool PeerOutbox::DeferCommitNotice() {
  notice_deferred_ = cursor_ && match_ < cursor_->sent && match_ <= sent_commit_;
  return notice_deferred_;
}

bool PeerOutbox::MayQuiesceAt(Index last) const {
  return cursor_ && match_ == last && answered_since_wake_ && !asked_ms_ && !probing_ && !blocked_;
}

void PeerOutbox::Quiesce(Urgency urgency) {
  if (quiesced_) return;
  quiesced_ = Send(consensus::Quiesce{options_.term, match_}, urgency);
  if (quiesced_) asked_ms_.reset();
}

void PeerOutbox::Wake() {
  answered_since_wake_ = false;
  woken_ms_ = NowMs();
  if (std::exchange(quiesced_, false) && cursor_) SendHeartbeat(Urgency::kSoon);
}

void PeerOutbox::OnResult(const AppendEntriesResult& result, Index match) {
  if (closed_) return;
  has_answered_ = answered_since_wake_ = true;
  answered_ms_ = NowMs();
  quiesced_ = false;
  asked_ms_.reset();
  match_ = match;
  size_t acknowledged = 0;
  for (; !window_.empty() && window_.front().last <= match; window_.pop_front()) {
    acknowledged += window_.front().bytes;
  }
  if (acknowledged > 0) dependencies_.budget->Acknowledge(options_.to, acknowledged, NowMs());
  probing_ = result.rejected.value() != 0;
  if (probing_) {
    PauseIfFruitless();
    return DropCursor();
  }
  AdvanceTo(match);
  Pump();
}

void PeerOutbox::Close() {
  if (closed_) return;
  DropCursor();
  snapshot_.reset();
  closed_ = true;
}

// ---- the cursor ----

bool PeerOutbox::IsInLog(Index index) const {
  return index.value() == 0 || dependencies_.source->TermAt(index).value() != 0;
}

void PeerOutbox::MoveCursor(const AppendEntries& range) {
  const Index last = range.prev_index + range.count;
  if (cursor_) {
    // The core skips entries that it holds back (guard G10), and counts on a rejection.
    const bool skips = range.prev_index > cursor_->wanted;
    if (!IsInLog(cursor_->sent) || (probing_ && range.prev_index < cursor_->sent)) {
      DropCursor();
    } else if (!skips) {
      cursor_->wanted = std::max(cursor_->wanted, last);
      return;
    } else if (cursor_->sent < cursor_->wanted) {
      return;  // the core names that range again with each heartbeat
    }
    probing_ = true;
  }
  ++generation_;
  sent_ms_.reset();
  cursor_ = Cursor{.sent = range.prev_index, .wanted = last};
}

// The follower has the entries up to `index`, although they were not sent.
void PeerOutbox::AdvanceTo(Index index) {
  if (!cursor_ || index <= cursor_->sent) return;
  ++generation_;
  held_.clear();
  cursor_->sent = index;
  cursor_->wanted = std::max(cursor_->wanted, index);
}

void PeerOutbox::DropCursor() {
  ++generation_;
  cursor_.reset();
  sent_ms_.reset();
  LeaveQueue();
  AbandonWindow();
}

void PeerOutbox::AbandonWindow() {
  size_t bytes = 0;
  for (const Unacknowledged& message : window_) bytes += message.bytes;
  window_.clear();
  if (bytes > 0) dependencies_.budget->Abandon(options_.to, bytes);
}

// After a rejection. A replica whose writes fail is reopened every second, and asks again.
void PeerOutbox::PauseIfFruitless() {
  if (window_.empty()) return;
  if (std::exchange(lost_at_, match_) == match_) {
    paused_until_ms_ = NowMs() + pauses_ms_.Next();
  } else {
    pauses_ms_.Reset();
  }
}

// ---- sending ----

bool PeerOutbox::MaySendEntries() const {
  return cursor_ && cursor_->sent < cursor_->wanted && !probing_ && !blocked_ &&
         !reference_pending_ && SilentMs() < kProbeAfterMs &&
         dependencies_.source->LeadsIn(options_.term) && IsInLog(cursor_->sent);
}

void PeerOutbox::Pump() {
  if (closed_) return;
  if (snapshot_) {
    if (!Send(*snapshot_, Urgency::kNow)) return;
    snapshot_.reset();
  }
  if (reading_) return;
  while (MaySendEntries()) {
    if (!SendNext()) return;
  }
  LeaveQueue();
}

Index PeerOutbox::NextLimit() const {
  return std::min(cursor_->wanted, cursor_->sent + kMaxEntriesPerMessage) + 1;
}

std::optional<std::vector<log::Entry>> PeerOutbox::NextInMemory() const {
  return dependencies_.source->EntriesInMemory(cursor_->sent + 1, NextLimit(),
                                               dependencies_.budget->limits().message_bytes);
}

bool PeerOutbox::SendNext() {
  if (!queued_ && cursor_->sent >= dependencies_.source->commit_index()) {
    if (auto entries = NextInMemory()) return SendEntries(*std::move(entries));
  }
  return SendBacklog();
}

bool PeerOutbox::SendBacklog() {
  CopyBudget& budget = *dependencies_.budget;
  const Offset referable_end = held_.empty() ? ReferableEnd() : Offset();
  const bool refers = referable_end.value() != 0;
  // A reference must not overtake entries, and the follower's disk sets the pace.
  if (refers && match_ < cursor_->sent) {
    LeaveQueue();
    return false;
  }
  if (!queued_) {
    const int64_t now_ms = NowMs();
    const int64_t rate_delay_ms = IsThrottled() && !refers ? budget.DelayMs(now_ms) : 0;
    if (const int64_t delay_ms = std::max(rate_delay_ms, paused_until_ms_ - now_ms); delay_ms > 0) {
      WakeAfter(delay_ms);
      return false;
    }
    queued_ = true;
    budget.Enqueue(options_.to, options_.group,
                   [weak = weak_from_this(), loop = dependencies_.loop] {
                     loop->Post([weak] {
                       if (const auto self = weak.lock()) self->Pump();
                     });
                   });
  }
  if (dependencies_.source->IsNeededForMajority(options_.to)) {
    budget.MarkUrgent(options_.to, options_.group);
  }
  if (!budget.IsFirst(options_.to, options_.group)) return false;
  if (held_.empty()) {
    auto entries = refers ? std::nullopt : NextInMemory();
    if (!entries) {
      const int64_t pause_ms = budget.ReadPauseMs(options_.to, NowMs());
      pause_ms > 0 ? WakeAfter(pause_ms) : Read(referable_end);
      return false;
    }
    held_ = *std::move(entries);
  }
  const size_t bytes = TotalEntryBytes(held_);
  if (!budget.Reserve(options_.to, bytes)) return false;
  const bool throttled = IsThrottled();
  std::vector<log::Entry> entries = std::exchange(held_, {});
  const bool may_wait = dependencies_.bulk != nullptr && !budget.IsUrgent(options_.to);
  const bool sent = SendEntries(std::move(entries), may_wait);
  LeaveQueue();
  if (!sent) {
    budget.Abandon(options_.to, bytes);
    return false;
  }
  window_.push_back({.last = cursor_->sent, .bytes = bytes});
  if (throttled) budget.Charge(bytes, NowMs());
  referring_ = false;
  return true;
}

void PeerOutbox::Read(Offset referable_end) {
  const CopyLimits& limits = dependencies_.budget->limits();
  const Index from = cursor_->sent + 1;
  reading_ = true;
  dependencies_.source->ReadEntries(
      from, NextLimit(), referable_end.value() != 0 ? limits.reference_bytes : limits.message_bytes,
      [self = shared_from_this(), generation = generation_, from, referable_end](
          absl::StatusOr<std::vector<log::Entry>> entries, uint64_t cold_bytes) {
        self->reading_ = false;
        if (generation != self->generation_ || !self->MaySendEntries()) return self->Pump();
        if (entries.ok()) self->ChargeRead(entries->size(), cold_bytes);
        if (!entries.ok() || entries->empty() || entries->front().header.index != from) {
          // The follower's next rejection leads the core to a snapshot, or the log's own check
          // meets the damage.
          self->cursor_->wanted = self->cursor_->sent;
        } else if (referable_end.value() != 0) {
          self->SendReference(*std::move(entries), referable_end);
        } else {
          self->held_ = *std::move(entries);
        }
        self->Pump();
      });
}

void PeerOutbox::ChargeRead(size_t entries, uint64_t cold_bytes) {
  if (dependencies_.bulk == nullptr || dependencies_.budget->IsUrgent(options_.to)) return;
  const int64_t now_ns = dependencies_.clock->MonotonicNs();
  const uint64_t charged =
      read_credit_.UncoveredBytes({.log_end = dependencies_.source->commit_index().value(),
                                   .count = entries,
                                   .bytes = cold_bytes},
                                  now_ns);
  const int64_t pause_ns = dependencies_.bulk->Charge(charged, now_ns);
  if (pause_ns > 0) dependencies_.budget->PauseReads(options_.to, (now_ns + pause_ns) / 1'000'000);
}

bool PeerOutbox::SendEntries(std::vector<log::Entry> entries, bool may_wait) {
  refers_ = false;
  OutboxSource& source = *dependencies_.source;
  source.OnSend(options_.to, entries);
  const log::EntryHeader last = entries.back().header;
  const size_t bytes = TotalEntryBytes(entries);
  const auto count = static_cast<uint32_t>(entries.size());
  if (!Send(AppendEntries{.term = options_.term,
                          .prev_index = cursor_->sent,
                          .prev_term = source.TermAt(cursor_->sent),
                          .commit = source.commit_index(),
                          .count = count,
                          .entries = std::move(entries),
                          .may_wait = may_wait},
            Urgency::kNow)) {
    return false;
  }
  dependencies_.counters->sent_entry_bytes.Add(bytes);
  cursor_->sent = last.index;
  cursor_->next_offset = last.end_offset();
  return true;
}

void PeerOutbox::SendHeartbeat(Urgency urgency) {
  const OutboxSource& source = *dependencies_.source;
  if (snapshot_ || !source.LeadsIn(options_.term) || !IsInLog(cursor_->sent)) return;
  Send(AppendEntries{.term = options_.term,
                     .prev_index = cursor_->sent,
                     .prev_term = source.TermAt(cursor_->sent),
                     .commit = source.commit_index(),
                     .count = 0,
                     .entries = {}},
       urgency);
}

bool PeerOutbox::Send(const Message& message, Urgency urgency) {
  quiesced_ = notice_deferred_ = false;
  sent_commit_ = dependencies_.source->commit_index();
  sent_ms_ = NowMs();
  if (!asked_ms_) asked_ms_ = sent_ms_;
  blocked_ = !dependencies_.link->Send(options_.to, options_.group, message, urgency);
  if (blocked_) {
    WaitForRoom();
  } else {
    ++messages_;
  }
  return !blocked_;
}

// ---- references ----

Offset PeerOutbox::ReferableEnd() const {
  if (dependencies_.archive == nullptr || NowMs() < direct_until_ms_) return {};
  const Offset end = dependencies_.archive->ArchivedEnd(options_.group);
  if (end <= cursor_->next_offset) return {};
  // Producers must not depend on the object store.
  if (dependencies_.source->IsNeededForMajority(options_.to)) return {};
  // Once begun, references continue to the end of the archive: the follower holds the object.
  const bool worthwhile = referring_ || dependencies_.source->BytesAfter(cursor_->sent) >=
                                            dependencies_.budget->limits().reference_bytes;
  return worthwhile ? end : Offset();
}

void PeerOutbox::SendReference(std::vector<log::Entry> entries, Offset referable_end) {
  refers_ = true;
  const OutboxSource& source = *dependencies_.source;
  cursor_->next_offset = entries.front().header.base_offset;
  // An entry without records is archived together with the batch that follows it.
  std::erase_if(entries, [referable_end](const log::Entry& entry) {
    return entry.header.base_offset >= referable_end;
  });
  LeaveQueue();
  if (entries.empty()) return;
  referring_ = true;
  reference_pending_ = true;
  dependencies_.archive->SendReference(
      options_.to, options_.group,
      {.term = options_.term,
       .prev_index = cursor_->sent,
       .prev_term = source.TermAt(cursor_->sent),
       .commit = source.commit_index(),
       .first_offset = cursor_->next_offset,
       .count = static_cast<uint32_t>(entries.size()),
       .digest = DigestOf(entries),
       .throttled = IsThrottled()},
      [weak = weak_from_this(), loop = dependencies_.loop, last = entries.back().header.index,
       generation = generation_](ReferenceResult result) {
        loop->Post([weak, result, last, generation] {
          if (const auto self = weak.lock()) self->OnReferenceResult(result, last, generation);
        });
      });
}

void PeerOutbox::OnReferenceResult(ReferenceResult result, Index last, uint64_t generation) {
  if (closed_) return;
  reference_pending_ = false;
  if (result != ReferenceResult::kLoaded) {
    direct_until_ms_ =
        NowMs() + (result == ReferenceResult::kBusy ? kDirectWhileBusyMs : kDirectAfterFailureMs);
  } else if (generation == generation_) {
    AdvanceTo(last);
  }
  Pump();
}

// ---- waiting ----

void PeerOutbox::LeaveQueue() {
  held_.clear();
  if (std::exchange(queued_, false)) dependencies_.budget->Dequeue(options_.to, options_.group);
}

void PeerOutbox::WakeAfter(int64_t delay_ms) {
  if (std::exchange(sleeping_, true)) return;
  dependencies_.loop->PostAfter(delay_ms * 1'000'000, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->sleeping_ = false;
    self->Pump();
  });
}

void PeerOutbox::WaitForRoom() {
  if (std::exchange(notice_asked_, true)) return;
  dependencies_.link->NotifyWritable(options_.to, options_.group,
                                     [weak = weak_from_this(), loop = dependencies_.loop] {
                                       loop->Post([weak] {
                                         const auto self = weak.lock();
                                         if (self == nullptr || self->closed_) return;
                                         self->notice_asked_ = false;
                                         self->blocked_ = false;
                                         const uint64_t before = self->messages_;
                                         self->Pump();
                                         if (self->messages_ == before && self->cursor_)
                                           self->SendHeartbeat(Urgency::kNow);
                                       });
                                     });
}

}  // namespace cairn::consensus

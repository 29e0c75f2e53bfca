// PeerOutbox: sends one follower the entries of one group, for one term (docs/adr/0036).
//
// The core names ranges of the log, and repeats them while they are unacknowledged. The outbox
// keeps two indexes instead: how far the core wants the follower to be, and how far entries were
// sent. So each entry is sent once, and a slow follower costs no memory.
//
// Heartbeats continue from the last sent entry. A follower that has lost a message rejects them,
// and only a rejection makes the outbox go back. After a rejection, and while the follower is
// silent, it sends heartbeats only.
//
// New entries are sent at once. The backlog (entries that are committed, or no longer in memory)
// waits for the node's CopyBudget, or is replaced by references to the archive. Unless a commit
// needs the follower, the backlog also keeps within the bulk budgets of both disks.
//
// Belongs to the shard's loop.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/backoff.h"
#include "base/lazy_deque.h"
#include "base/types.h"
#include "consensus/peer/archive_link.h"
#include "consensus/peer/copy_budget.h"
#include "consensus/peer/outbox_source.h"
#include "consensus/peer/peer_link.h"
#include "consensus/raft/raft_counters.h"
#include "consensus/raft/raft_message.h"
#include "env/clock.h"
#include "env/executor.h"
#include "log/bulk_budget.h"
#include "log/entry.h"
#include "log/growth_credit.h"

namespace cairn::consensus {

class PeerOutbox : public std::enable_shared_from_this<PeerOutbox> {
 public:
  // All dependencies outlive the outbox or its Close.
  struct Dependencies {
    OutboxSource* source;
    PeerLink* link;
    ArchiveLink* archive;  // null: no references are sent
    CopyBudget* budget;
    RaftCounters* counters;
    const env::Clock* clock;
    env::Executor* loop;
    log::BulkBudget* bulk = nullptr;  // null: the backlog never waits for a disk's other work
  };
  struct Options {
    NodeId to;
    GroupId group;
    Term term;
    int64_t heartbeat_ms = 0;
    // The copy rate applies to the entries before this one: the entry that added a standby.
    Index throttled_before = {};
  };

  PeerOutbox(Dependencies dependencies, Options options)
      : dependencies_(dependencies), options_(options) {}

  // The core's messages. `urgency` is that of a heartbeat; entries are always urgent.
  // The follower gets at most one heartbeat in `delay_ms`.
  void Push(const AppendEntries& range, Urgency urgency, int64_t delay_ms = 0);
  void Push(InstallSnapshot snapshot);
  // Sends the commit index, unless entries will carry it.
  void AnnounceCommit();
  // The follower has answered in this term. `match` is the core's match index after that answer.
  void OnResult(const AppendEntriesResult& result, Index match);

  // True if the follower has acknowledged `last`, the end of the log, and has answered since Wake.
  bool MayQuiesceAt(Index last) const;
  // Sends a Quiesce, unless that was the last message. Requires MayQuiesceAt.
  void Quiesce(Urgency urgency);
  bool quiesced() const { return quiesced_; }
  bool IsQuiescedAt(Index last) const { return quiesced_ && match_ == last; }
  // The follower may have changed. It gets a heartbeat if it was quiesced.
  void Wake();
  // The follower misses its leader, and gets a heartbeat.
  void Remind() {
    if (cursor_) SendHeartbeat(Urgency::kSoon);
  }
  bool answered_since_wake() const { return answered_since_wake_; }
  // The follower's node is silent, and gets no heartbeats for a while.
  void Park() { AbandonWindow(); }
  // True if the follower cannot use a newer commit index before it has acknowledged more. The
  // caller then announces the commit after the next answer, if notice_deferred() still holds.
  bool DeferCommitNotice();
  bool notice_deferred() const { return notice_deferred_; }

  // Returns the budget; nothing is sent or read any more.
  void Close();

  bool has_answered() const { return has_answered_; }
  // The last entries went as a reference to the archive.
  bool refers() const { return refers_; }
  // How long the follower has left messages unanswered; 0: it owes no answer.
  int64_t SilentMs() const { return asked_ms_ ? NowMs() - *asked_ms_ : 0; }
  // The same, but since the last Wake at most.
  int64_t SilentSinceWakeMs() const { return std::min(SilentMs(), NowMs() - woken_ms_); }
  // The times of the last answer and the last message; 0 before the first.
  int64_t answered_ms() const { return answered_ms_; }
  int64_t sent_ms() const { return sent_ms_.value_or(0); }

 private:
  // The entries after `sent` and up to `wanted` are still to be sent.
  struct Cursor {
    Index sent;
    Index wanted;
    Offset next_offset = {};  // of the entry after `sent`, or a lower one
  };
  struct Unacknowledged {
    Index last;
    size_t bytes;
  };

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  bool IsInLog(Index index) const;
  void MoveCursor(const AppendEntries& range);
  void AdvanceTo(Index index);
  void DropCursor();
  void AbandonWindow();
  void PauseIfFruitless();

  bool MaySendEntries() const;
  void Pump();
  // The index after the last one that the next message may have.
  Index NextLimit() const;
  std::optional<std::vector<log::Entry>> NextInMemory() const;
  // These return false when the outbox has to wait.
  bool SendNext();
  bool SendBacklog();
  bool SendEntries(std::vector<log::Entry> entries, bool may_wait = false);
  bool Send(const Message& message, Urgency urgency);
  void SendHeartbeat(Urgency urgency);

  bool IsThrottled() const { return cursor_->sent + 1 < options_.throttled_before; }
  // The end of what references may name now; 0: the next entries are sent directly.
  Offset ReferableEnd() const;
  void Read(Offset referable_end);
  void ChargeRead(size_t entries, uint64_t cold_bytes);
  void SendReference(std::vector<log::Entry> entries, Offset referable_end);
  void OnReferenceResult(ReferenceResult result, Index last, uint64_t generation);

  void LeaveQueue();
  void WakeAfter(int64_t delay_ms);
  void WaitForRoom();

  const Dependencies dependencies_;
  const Options options_;
  std::optional<Cursor> cursor_;  // absent until the core names a range
  uint64_t generation_ = 0;       // changes when the cursor jumps; earlier reads are then dropped
  std::optional<InstallSnapshot> snapshot_;  // waits for the link
  Index match_;
  bool probing_ = false;  // the follower has not accepted a message since its last rejection
  bool has_answered_ = false;
  bool answered_since_wake_ = false;
  bool quiesced_ = false;
  bool notice_deferred_ = false;
  Index sent_commit_;
  bool refers_ = false;
  std::optional<int64_t> asked_ms_;  // of the first message since the last answer
  std::optional<int64_t> sent_ms_;   // of the last message at this cursor
  int64_t answered_ms_ = 0;
  int64_t woken_ms_ = 0;
  uint64_t messages_ = 0;  // that the link has taken

  base::LazyDeque<Unacknowledged> window_;  // reserved in the budget
  std::vector<log::Entry> held_;            // the next message, waiting for the window
  bool queued_ = false;                     // in the budget's queue
  bool reading_ = false;
  log::GrowthCredit read_credit_;
  bool sleeping_ = false;  // a timer calls Pump
  // A follower that loses its backlog again and again gets it after growing pauses.
  std::optional<Index> lost_at_;
  base::Backoff pauses_ms_{500, 8'000};
  int64_t paused_until_ms_ = 0;

  bool referring_ = false;  // the last backlog went as a reference
  bool reference_pending_ = false;
  int64_t direct_until_ms_ = 0;

  bool blocked_ = false;       // the link refused the last message
  bool notice_asked_ = false;  // the link calls back
  bool closed_ = false;
};

}  // namespace cairn::consensus

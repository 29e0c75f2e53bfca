// RaftReplica: one replica of a Raft group. It drives the core, and performs the core's actions on
// the log, the stable store and the links to the other nodes.
//
// Unmarked functions run on the shard's loop. One queue keeps the contract of the core's actions
// (raft_core.h): actions after a vote or a configuration wait until the stable store has it.
// Entries go through the group commit, and messages to followers through outboxes.
//
// After a disk fault the state of the file is unknown. The core hands leadership over and closes.
// The group is then reopened from the disk's real content, after a pause that doubles up to a
// limit. A full disk under a sole voter is no fault: nothing was stored, and the core begins again
// when there is space. Nor is it under a replica that the group needs for its majority, which stays
// and retries. replica_phase.h lists the phases. At the end of an active phase, LetGo answers all
// waiting callers.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/backoff.h"
#include "base/lazy_deque.h"
#include "base/mutex.h"
#include "consensus/peer/node_heartbeats.h"
#include "consensus/peer/outbox_source.h"
#include "consensus/peer/peer_link.h"
#include "consensus/raft/append_times.h"
#include "consensus/raft/attempt_queue.h"
#include "consensus/raft/election_reasons.h"
#include "consensus/raft/follower_backlog.h"
#include "consensus/raft/group_commit.h"
#include "consensus/raft/quiescence.h"
#include "consensus/raft/raft_core.h"
#include "consensus/raft/raft_counters.h"
#include "consensus/raft/replica.h"
#include "consensus/raft/replica_phase.h"
#include "consensus/raft/replica_status.h"
#include "consensus/raft/slow_disk_watch.h"
#include "consensus/raft/space_shortage.h"
#include "consensus/raft/stable_store.h"
#include "consensus/raft/write_traces.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
#include "env/random.h"
#include "log/log.h"

namespace cairn::consensus {

class ArchiveLink;
class CopyBudget;
class PeerOutbox;

class RaftReplica final : public Replica,
                          public GroupCommit::Source,
                          public OutboxSource,
                          public ShardHeartbeats::Listener,
                          public std::enable_shared_from_this<RaftReplica> {
 public:
  struct Dependencies {
    env::FileSystem* fs;
    env::Clock* clock;
    env::Random* random;
    env::Executor* loop;
    env::Executor* reader;  // blocking reads of old entries for followers
    env::Executor* opener;  // opens and closes logs, which takes long
    GroupCommit* group_commit;
    StableStore* stable;
    PeerLink* peers;
    CopyBudget* copies;
    ArchiveLink* archive;  // null: followers get no references to the archive
    RaftCounters* counters;
    // Called on the loop with the cause when the replica closes and will be reopened. May be empty.
    std::function<void(GroupId group, const absl::Status& why)> on_closed = {};
    telemetry::Tracer* tracer = nullptr;    // null: nothing is traced
    ShardHeartbeats* heartbeats = nullptr;  // null: the group never quiesces
    // For the entries that a follower has received and not written. Null: there is no limit.
    base::MemoryPool* unwritten_memory = nullptr;
    // Those of the shard, which require `heartbeats`. Null: the replica never waits for its turn.
    AttemptQueue* elections = nullptr;
    AttemptQueue* transfers = nullptr;
  };
  struct Options {
    GroupId group;
    NodeId self;
    RaftTimeouts timeouts;
    uint64_t max_inflight_bytes = 32 << 20;         // on their way to one follower
    uint64_t keep_free_bytes = kReservedFreeBytes;  // as LogWork
    bool quiesces = true;
  };

  // Takes over an open log and the state that LoadCoreState found. `owner` must live until Stop is
  // done. The replica takes part from Start on.
  RaftReplica(Dependencies dependencies, Options options, std::unique_ptr<log::Log> log,
              CoreState state, Owner& owner);
  ~RaftReplica() override;

  void Start();

  // ---- Replica ----
  absl::Status Propose(std::span<log::Entry> batches) override;
  absl::Status CheckProposable(size_t batches) const override;
  Offset next_offset() const override { return next_offset_; }
  bool recovered_alone() const override { return recovered_alone_.load(std::memory_order_relaxed); }
  std::shared_ptr<const log::Log> log() const override;
  void ReadBarrier(absl::AnyInvocable<void(absl::Status)> done) override;
  absl::Status CheckCommitKnown() const override;
  void RunOnLog(LogOperation operation, absl::AnyInvocable<void(absl::Status)> done) override;
  void Stop(LogOperation last, absl::AnyInvocable<void(absl::Status)> done) override;
  void DropWaiting() override;

  // ---- the group ----
  void Receive(NodeId from, Message message);
  // As RaftCore::ChangeConfiguration and Transfer. The decision log gets the `reason`.
  absl::Status ChangeConfiguration(const Configuration& to);
  absl::Status Transfer(NodeId to, std::string_view reason = "an operator has asked for it");
  // A Transfer that waits for a place in the shard's queue. A later call replaces one that still
  // waits. It reports no error, so call it again while it is due. `reason` is a literal.
  void TransferInTurn(NodeId to, std::string_view reason);
  void CancelWaitingTransfer();
  // Appends an entry without content. Status then tells which members have synced it, until
  // EndSyncProof, or until the members or the leader change. Errors: as RaftCore::ProposeBarrier.
  absl::Status BeginSyncProof();
  void EndSyncProof() { proof_entry_.reset(); }
  // kUnknown on any node but the leader.
  FollowerSync SyncOf(NodeId node) const;
  // Stands for election at once if there is no leader. A new group's preferred leader calls it.
  void Campaign();
  // Checks the log for damage. A damaged replica neither votes nor leads, unless it is the only
  // voter. Call it periodically, and after a repair.
  void CheckDamage();
  // No other replica has the damaged entries, so this one stays active until the damage is gone.
  void TolerateDamage();
  // As RaftCore::AcceptLoss. It lasts until the replica closes.
  void AcceptLoss(LastEntry best);
  // Starts the core again from a changed stable store. Errors: UNAVAILABLE while it writes.
  void Reload(absl::AnyInvocable<void(absl::Status)> done);
  // Tells a leader which nodes have full or failing disks. It rejects writes while these keep it
  // from committing. Call it several times a second.
  void NoteFullDisks(const std::set<NodeId>& full);
  // If this is a leader whose Status cannot change before its next event, it returns true, and
  // calls `on_wake` once at that event. `on_wake` must not call the replica.
  bool WatchSleep(std::function<void()> on_wake);
  // True while this leader has no timer.
  bool sleeps() const { return quiescence_.sleeps(); }
  // Entries up to this index are committed, and final on this disk.
  Index committed_here() const { return std::min(commit_index_, persisted_); }
  // The same, with what earlier runs knew. Readers do not see those entries yet.
  Index known_committed() const { return std::min(std::max(commit_index_, noted_), persisted_); }
  // True while the log is shorter than what this node once promised to the group.
  bool awaits_forgotten_entries() const { return stored_last_ < forgot_up_to_; }
  ReplicaStatus Status() const;
  // Status() for a caller whose ReadBarrier has just succeeded. It has the members even while a
  // sole voter waits for disk space.
  ReplicaStatus ConfirmedStatus() const { return waits_alone_ ? status_when_full_ : Status(); }
  // Any thread.
  bool is_leader() const { return is_leader_.load(std::memory_order_acquire); }
  NodeId leader() const { return NodeId(leader_.load(std::memory_order_acquire)); }
  Term published_term() const { return Term(term_.load(std::memory_order_acquire)); }
  // True if it leads and an entry of its term is committed, so it has all committed entries.
  bool serves() const { return serves_.load(std::memory_order_acquire); }
  // True if it serves, or would if the disks had space, and knows all committed entries.
  bool serves_reads() const {
    return may_read_.load(std::memory_order_acquire) ||
           waits_alone_.load(std::memory_order_acquire);
  }
  // The disk failed, and the log is not open again yet.
  bool closed() const { return closed_.load(std::memory_order_acquire); }
  // True if a leader has told the commit index in this run, and this replica has reached it.
  bool knows_end() const { return end_heard_.load(std::memory_order_acquire); }
  // As RaftCore::awaits_lost_entries.
  bool awaits_lost_entries() const { return awaits_lost_entries_.load(std::memory_order_acquire); }
  // As CoreState::went_back. It then awaits lost entries, and ignores all messages.
  bool went_back() const { return went_back_.load(std::memory_order_acquire); }
  // As RaftCore::conflict, while that leader is heard.
  std::optional<HistoryConflict> conflict() const;
  NodeId self() const { return options_.self; }
  GroupId group() const { return options_.group; }
  const DecisionLog& decisions() const { return dependencies_.counters->decisions; }

  // ---- GroupCommit::Source ----
  LogWork TakePending() override;
  std::shared_ptr<log::Log> writable_log() override { return log_; }
  void OnPersisted(const LogWork& work, const absl::Status& status) override;
  void OnLogFailed(const absl::Status& why) override;

  // ---- OutboxSource ----
  std::optional<std::vector<log::Entry>> EntriesInMemory(Index from, Index limit,
                                                         size_t max_bytes) override;
  void ReadEntries(Index from, Index limit, size_t max_bytes, ReadCallback done) override;
  void OnSend(NodeId to, std::span<log::Entry> entries) override;
  bool LeadsIn(Term term) const override;
  Term TermAt(Index index) const override;
  Index commit_index() const override;
  bool IsNeededForMajority(NodeId node) const override;
  uint64_t BytesAfter(Index index) const override;

  // ---- ShardHeartbeats::Listener ----
  void OnPeerChanged(NodeId peer) override;
  void OnPeerSilent(NodeId peer) override;
  void OnPeerAbsent(NodeId peer) override;
  void OnPeerBack(NodeId peer) override;
  void OnPeerExpectsHeartbeats(NodeId peer) override;

 private:
  struct EntryEnd {
    Index index;
    Offset end;
  };
  // The last offer of leadership to a follower.
  struct Offer {
    // A leader rejects writes during a transfer, so it does not repeat a failed one sooner.
    base::Backoff pauses_ms{10'000, 300'000};
    int64_t until_ms = 0;
  };
  // An election or a transfer that has a place in an AttemptQueue, or waits for one.
  struct Attempt {
    AttemptQueue::Ticket ticket = 0;  // 0: there is none
    bool has_begun = false;
    int64_t since_ms = 0;  // of its beginning, or else of its wait
  };
  struct PlannedTransfer {
    NodeId to;
    Term term;
    std::string_view reason;
  };
  struct ProofEntry {
    Term term;
    Index index;
    int64_t appended_ms;
  };

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  absl::Status NotLeader() const;

  void StartCore(const CoreState& state);
  // Whether everything on this disk is committed, because no other replica votes.
  bool VotesAlone(const Configuration& configuration) const;
  void PublishConflict();
  // Tells the core of a leader whose offsets contradict this log.
  void CheckOffsets(NodeId from, const Message& message);
  // Runs after every event of the core. Takes the core's actions, notes their immediate effects,
  // performs the actions that may run now, and sets the timer. `reasons` explains them.
  void Drain(const std::optional<ElectionReasons>& reasons = std::nullopt);
  // Call it before the core gets an event. Returns nullopt unless decisions are logged.
  template <typename... Event>
  std::optional<ElectionReasons> ReasonsFor(const Event&... event) const {
    if (!decisions().enabled()) return std::nullopt;
    return ElectionReasons(decisions(), options_.group, *core_, event...);
  }
  // Debug checks of what holds between two events.
  void CheckInvariants() const;
  // Begins a transfer in the core. With 0, the core chooses the successor.
  absl::Status BeginTransfer(NodeId to, std::string_view reason);
  void NoteStored(StoreEntries& store);
  void Perform();
  bool NeedsStableWrite(const Action& action) const;
  void WriteStable(const Action& held);
  void PerformOne(Action& action);
  void Store(StoreEntries store, bool is_backlog);
  void Reset(const ResetLog& reset);
  void Send(SendMessage send);
  void OnStateChanged(const StateChanged& change);
  void OnCoreClosed(const CoreClosed& closed);
  void FinishRead(const ReadReady& ready);
  void ScheduleDisk();
  void AdvanceCommit(Index index);
  void PublishCommitted();
  void PublishLater();
  bool HasCaughtUp(Index published) const;
  // The offset after the log's entry at `index`, or nullopt if only the disk knows it.
  std::optional<Offset> KnownEndOf(Index index) const;
  // Reads that offset from the disk, and then publishes the commit.
  void ReadEndOf(Index index);
  void SetInflightLimit(const std::vector<log::Entry>& entries);
  void TellFollowersOfCommit();
  PeerOutbox& OutboxOf(NodeId node);
  void CloseOutboxes();
  FollowerStatus StatusOf(NodeId node, Index match) const;
  std::optional<SyncProof> CurrentProof() const;
  NodeId BestSuccessor() const;

  // ---- raft_replica_attempts.cc ----
  // False if the core's next Tick would begin an election that has no place yet.
  bool AdmitElection();
  void OnElectionAdmitted();
  bool ElectionNeedsItsPlace() const;
  void EndElection();
  void OnTransferAdmitted();
  void BeginPlannedTransfer();
  bool TransferNeedsItsPlace() const;
  void EndTransfer();
  // Frees the places that are no longer needed. Returns when the timer is due instead of `due_ms`.
  int64_t ReviewAttempts(int64_t due_ms);

  // ---- raft_replica_backlog.cc ----
  void StoreOrDelay(StoreEntries store);
  // Stores what is due by then, and sets a timer for the rest.
  void StoreBacklog(int64_t due_ns);

  // ---- raft_replica_slow_disk.cc ----
  // May begin a transfer in the core.
  void WatchOwnDisk();
  // The voters that could take over now, and whose disks would do better than this late one.
  std::vector<NodeId> BetterSuccessors(int64_t late_ms) const;
  SlowDiskWatch::Wait DiskWait() const;
  // Tells the core since when its disk counts as stalled. Call it before Tick and Receive.
  void CreditDisk();
  void FollowBeforeTermIsStored();

  // ---- raft_replica_quiescence.cc ----
  // The phase, the role or the members have changed, which quiesced peers must learn.
  void NoteChange();
  void SendWake(NodeId peer);
  void StopRelyingOn(NodeId peer);
  bool HearsNodeOf(NodeId peer) const;
  // Quiesces the follower with the same message, if nothing else is pending.
  void AnnounceCommitTo(NodeId node, PeerOutbox& outbox);
  // When the follower's node fell silent, if the follower has not answered since.
  std::optional<int64_t> AbsentSinceMs(NodeId node, const PeerOutbox& outbox) const;
  // As PeerOutbox::SilentMs, but the silence of the node counts even if no answer is owed.
  int64_t SilentMs(NodeId node, const PeerOutbox& outbox) const;
  // True if an idle leader need not send this follower heartbeats.
  bool IsAtRest(NodeId node, const PeerOutbox& outbox) const;
  bool HearsMajority() const;
  // Quiesces each follower that is ready. True if the leader needs no timer until its next event.
  bool QuiesceAsLeader();
  void WakeAsLeader();
  void WakeOutbox(NodeId node);
  // On a follower that trusts its leader, from the time at which that node was last heard.
  void RunElectionTimer();
  void ReceiveQuiesce(NodeId from, const Quiesce& quiesce);

  // ---- raft_replica_timer.cc ----
  int64_t TimerGridMs() const;
  int64_t RoundUpDeadline(int64_t due_ms) const;
  void ArmTimer();
  void OnTimer();
  int64_t ElectionTimeoutMs() const;
  // Tells the core of a follower when the leader's node was last heard.
  void CreditNodeHeartbeats();
  // Tells the core of a leader when the nodes of a majority were last heard.
  void CreditFollowers();
  // The shortest time between two heartbeats to a follower that is slow to answer.
  int64_t HeartbeatPauseMs(NodeId node, const PeerOutbox& outbox) const;
  // When an idle leader may send its next heartbeat; 0 for any other replica.
  int64_t NextHeartbeatMs() const;
  // Lets the shard measure the delay to each peer whose answer is overdue.
  void MeasureDelays();
  // As ShardHeartbeats::DelayMs.
  int64_t DelayMs(NodeId peer) const;
  // The delay within which a majority of the voters can answer.
  int64_t QuorumDelayMs() const;

  // ---- raft_replica_space.cc ----
  uint64_t FreeBytesNeededFor(const std::vector<log::Entry>& entries) const;
  // Keeps work that found no space for a retry, if the group needs this replica for its majority.
  bool Hold(const LogWork& work, const absl::Status& status);
  bool CommitsWithoutThisDisk(Index leader_commit) const;
  // Closes the replica if the group no longer needs it. `leader_commit` is of an AppendEntries.
  void OnMessageWhileHeld(std::optional<Index> leader_commit);
  void AbandonProposals();
  void AllowEarlyReads();

  bool MayUseLog() const;
  void Enter(ReplicaPhase phase);
  // The core takes proposals, messages and time.
  bool Runs() const { return phase_ == ReplicaPhase::kRuns; }
  // True while the core's writes are performed.
  bool Writes() const { return core_ != nullptr && phase_ != ReplicaPhase::kStepsAside; }
  void LetGo(ReplicaPhase phase, const absl::Status& why);
  void OnDiskError(const absl::Status& status);
  bool HasSpace() const;
  void WaitForSpace();
  void RestartCore(absl::AnyInvocable<void(absl::Status)> done);
  void Close(const absl::Status& why);
  void ScheduleReopen();
  void Reopen();
  void Reopened(absl::StatusOr<std::unique_ptr<log::Log>> log, absl::StatusOr<CoreState> state,
                const absl::StatusOr<std::vector<log::Entry>>& batches);
  void TellUncommitted(const std::vector<log::Entry>& batches);
  void FinishStop();

  const Dependencies dependencies_;
  const Options options_;
  Owner& owner_;
  std::shared_ptr<log::Log> log_;  // shared: readers keep the one they use
  mutable base::Mutex mutex_;
  std::shared_ptr<const log::Log> published_ CAIRN_GUARDED_BY(mutex_);
  std::optional<HistoryConflict> conflict_ CAIRN_GUARDED_BY(mutex_);

  CoreState initial_;
  ReplicaPhase phase_ = ReplicaPhase::kNew;
  std::unique_ptr<RaftCore> core_;
  bool passive_ = false;  // the core is passive
  bool tolerates_damage_ = false;
  base::LazyDeque<Action> outputs_;  // the core's actions, not performed yet
  // Of the answer to the message that is being received; nullopt: it gets none.
  std::optional<Urgency> answer_urgency_ = Urgency::kNow;
  bool stable_write_ = false;  // the first of them waits for the stable store
  int64_t stable_write_began_ms_ = 0;
  uint64_t epoch_ = 0;  // counts the cores; results for an earlier core are ignored
  env::Executor::TimerId timer_ = 0;
  int64_t timer_ms_ = INT64_MAX;  // when it fires
  Quiescence quiescence_;
  int failed_elections_ = 0;  // in a row, including the current one
  bool timer_was_late_ = false;
  Attempt election_;
  int elections_in_a_row_ = 0;  // with pre-votes, since a leader was last known
  // The last term whose election has a winner or was given up. A later one may await votes.
  Term decided_term_ = initial_.term;
  Attempt transfer_;
  PlannedTransfer planned_transfer_;

  // The next offset after the core's log and the batches of the current proposal.
  Offset next_offset_;
  base::LazyDeque<EntryEnd> ends_;    // of the newest entries, from the committed one on
  std::optional<EntryEnd> read_end_;  // of an older entry, read from the disk
  bool reads_end_ = false;
  base::LazyDeque<log::Entry> unwritten_;  // entries not known to be durable
  WriteTraces traces_;

  // The last index that was handed to the disk.
  Index stored_last_;
  Index persisted_;
  LogWork pending_;
  bool scheduled_ = false;
  // pending writes, with the index where each truncates
  base::LazyDeque<std::optional<Index>> taken_;
  bool resetting_ = false;
  SpaceShortage space_;  // pending_ is the work that it holds
  FollowerBacklog backlog_;
  SlowDiskWatch slow_disk_;

  Index commit_index_;
  Index leader_commit_;  // in the last message of a leader
  Index noted_;          // the stable store was told that it is committed
  Index forgot_up_to_;
  Offset high_watermark_;
  bool has_published_ = false;
  bool caught_up_ = false;  // the owner was told
  Term catch_up_term_;
  Index catch_up_to_;  // the commit index in the first message of that term
  std::atomic<bool> is_leader_{false};
  std::atomic<int32_t> leader_{0};
  std::atomic<int32_t> term_{0};
  std::atomic<bool> serves_{false};
  std::atomic<bool> may_read_{false};  // as RaftCore::may_read, and published
  std::atomic<bool> closed_{false};
  std::atomic<bool> awaits_lost_entries_{initial_.AwaitsLostEntries(options_.self)};
  std::atomic<bool> recovered_alone_{initial_.recovered_alone};
  std::atomic<bool> went_back_{initial_.went_back};
  std::atomic<bool> waits_alone_{false};
  ReplicaStatus status_when_full_;  // valid while waits_alone_
  // True once a leader has told the end of the log in this run. All earlier commits are then
  // readable here.
  std::atomic<bool> end_heard_{false};

  // Ordered by node, so that every run sends in the same order.
  std::map<NodeId, std::shared_ptr<PeerOutbox>> outboxes_;
  std::map<NodeId, Offer> offers_;  // in this term
  std::optional<ProofEntry> proof_entry_;
  AppendTimes append_times_;
  bool commit_notice_ = false;  // a task that tells followers of the commit is posted
  bool publishes_later_ = false;

  uint64_t next_read_ = 1;
  struct PendingRead {
    absl::AnyInvocable<void(absl::Status)> done;
    std::optional<Index> index;  // proven; waits until it is committed here
  };
  std::map<uint64_t, PendingRead> reads_;

  absl::Status fault_;    // the disk's error; OK while the replica runs
  absl::Status failure_;  // the error for producers while nothing can be proposed
  int64_t reopen_pause_ms_ = 0;
  // True while the log is read for a new core or reopened. log_ may then differ from the disk.
  bool reopening_ = false;
  LogOperation last_operation_;
  absl::AnyInvocable<void(absl::Status)> stopped_;
};

}  // namespace cairn::consensus

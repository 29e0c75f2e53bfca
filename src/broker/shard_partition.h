// ShardPartition: a partition on its shard. It checks producers' batches, proposes them to the
// replica, answers when they are committed, and wakes the readers at the tail.
//
// The public functions (Partition) are thread-safe. Private functions run on the shard's loop
// unless they are marked. Lives in a shared_ptr, because streams outlive a deleted topic.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/backoff.h"
#include "base/lazy_deque.h"
#include "base/mutex.h"
#include "base/shared_pool.h"
#include "broker/append_chains.h"
#include "broker/batch_rules.h"
#include "broker/node_counters.h"
#include "broker/partition.h"
#include "broker/producer_snapshot.h"
#include "broker/producer_states.h"
#include "broker/schema_checks.h"
#include "broker/topic.h"
#include "broker/waiting_readers.h"
#include "consensus/raft/replica.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
#include "log/growth_credit.h"
#include "telemetry/duties.h"
#include "telemetry/tracer.h"

namespace cairn::broker {

class ShardPartition final : public Partition,
                             public consensus::Replica::Owner,
                             public std::enable_shared_from_this<ShardPartition> {
 public:
  struct Dependencies {
    env::FileSystem* fs;
    env::Clock* clock;
    env::Executor* loop;
    NodeCounters* counters;
    uint64_t max_inflight_bytes;
    uint64_t producer_state_bytes = UINT64_MAX;  // of the node; see ProducerStates::Expire
    // Gets the new leader, or 0, on the loop. May be empty.
    std::function<void(NodeId leader)> on_leader = {};
    telemetry::Tracer* tracer = nullptr;  // null: nothing is traced
    Offset deleted_before = {};           // see DeleteBefore
    // May reject a new batch, on the loop. May be empty.
    std::function<absl::Status(const log::Batch& batch)> admit_append = {};
    // Divides max_inflight_bytes among named senders. May be null.
    base::SharedPool* write_shares = nullptr;
    // For a topic that validates schema IDs.
    const SchemaAuthoritySlot* schemas = nullptr;
    std::string topic = {};
    PartitionId partition = {};
    GroupId group = {};
    Offset gap_end = {};  // as consensus::CoreState's
    // May reject a new batch while a recovery leaves the partition one voter. May be empty.
    std::function<absl::Status()> admit_on_one_disk = {};
    // Called on the loop when a whole segment exceeds the topic's size limit. May be empty.
    std::function<void()> on_excess = {};
  };

  // `producers` holds the states from the replica's log. Its batches count as committed only when
  // the replica says so. Set the replica before any other call.
  ShardPartition(Dependencies dependencies, TopicSettings settings, LoadedProducers producers);
  void SetReplica(std::shared_ptr<consensus::Replica> replica);

  void Produce(log::Batch batch, std::optional<Offset> expected_offset,
               ProduceCallback done) override;
  void PostBehindAnswers(absl::AnyInvocable<void()> task) override {
    dependencies_.loop->Post(std::move(task));
  }
  Offset log_start() const override;
  Offset high_watermark() const override;
  absl::StatusOr<FetchResult> ReadNow(Offset from, size_t max_bytes, ReadSource source) override;
  RecordWait AwaitRecords(Offset from, Ready ready) override;
  absl::StatusOr<Offset> Find(LogPlace place) const override;
  void AwaitPlace(LogPlace place, EndIs end, Ready ready) override;
  RecordWait AwaitPause(int64_t pause_ns, Ready ready) override;
  void CountConsumed(uint64_t records, uint64_t bytes) override;

  // ---- transactions; any thread. The functions above serve uncommitted records. ----

  LogEnds ends() const override;
  absl::StatusOr<FetchResult> ReadNow(Offset from, size_t max_bytes, ReadSource source,
                                      Isolation isolation);
  RecordWait AwaitRecords(Offset from, Isolation isolation, Ready ready);
  // Unlike ends().last_stable, this may be before the start of the log, and stops at damage that
  // may hide a marker.
  Offset decided_end() const;
  // Has the aborted transactions before the decided_end() of an earlier call. Call it before
  // reading the log.
  log::SharedAborted aborted() const;
  std::optional<OpenTransaction> oldest_transaction() const;
  bool has_transactions() const { return has_transactions_.load(std::memory_order_relaxed); }
  struct Producers {
    std::vector<ProducerStates::Position> positions;
    std::vector<OpenTransaction> open;
    std::vector<Offset> last_markers;    // sorted
    std::vector<int64_t> transactional;  // the producers that have written a marker
  };
  // `done` runs on the loop.
  void DescribeProducers(absl::AnyInvocable<void(Producers)> done);
  // No replica has an aborted record before `offset` any more.
  void ForgetAbortedBefore(Offset offset);

  // ---- after an accepted loss (docs/adr/0063); any thread ----

  // True until the gap is committed. Meanwhile the partition has no known end, and rejects writes.
  bool awaits_gap() const { return high_watermark() < dependencies_.gap_end; }
  // Appends the gap and these markers, if this replica leads and has not done so. `done` runs on
  // the loop, and gets the offset of the next record. Errors: as consensus::Replica::Propose.
  void AppendGap(std::vector<log::Batch> markers,
                 absl::AnyInvocable<void(absl::StatusOr<Offset>)> done);
  // Unlike the high watermark, it includes what the last run has saved. On the loop.
  Offset committed_end() const { return std::max(high_watermark(), states_end_); }
  // The transactions that are open at the end of the log, committed or not. On the loop.
  std::vector<TransactionStates::Producer> OpenAtEnd() const { return transactions_.OpenAtEnd(); }

  // Of RecordWait.
  void Cancel(uint64_t wait);

  // OK, or the reason why the partition refuses new work. Any thread.
  absl::Status CheckOpen() const;

  // Any thread.
  const PartitionCounters& counters() const { return counters_; }
  void ChangeSettings(TopicSettings changed);
  bool is_compacted() const { return compacted_.load(std::memory_order_relaxed); }
  // Sets FetchResult::deletions_before. Until the compactor sets it, it is the high watermark.
  void SetDeletionsBefore(Offset offset) { deletions_before_.store(offset.value()); }
  // Refuses reads before `offset`, even of records that have not arrived yet. The disk drops those
  // records soon. An offset below an earlier one changes nothing. Any thread.
  void DeleteBefore(Offset offset);
  Offset deleted_before() const { return Offset(deleted_before_.load(std::memory_order_acquire)); }
  // Begins a roll that is due, and the removal of deleted records. `done` gets the offset before
  // which `policy` lets further records expire, or 0 if none does. It runs on the loop. Any thread.
  void ChooseExpired(const log::RetentionPolicy& policy, absl::AnyInvocable<void(Offset)> done);
  // Removes the committed records before `offset`, and rolls the log if `policy` asks for that. The
  // caller has confirmed the policy after it chose the offset (docs/adr/0062). Any thread.
  void TrimBefore(Offset offset, const log::RetentionPolicy& policy);
  // Answers all accepted requests, refuses new ones with `reason`, and closes the log. `done` then
  // runs on the loop. Call it once, from any thread.
  void Stop(absl::Status reason, absl::AnyInvocable<void(absl::Status)> done);

  // Answers the producers of uncommitted batches with `why`. The batches may still be stored. Any
  // thread.
  void GiveUpWaiting(const absl::Status& why);

  // As consensus::Replica::DropWaiting.
  void DropWaiting();

  void OnCommitted(Offset high_watermark) override;
  void OnAppended(std::span<const log::Entry> batches) override;
  void OnTruncated(Offset from) override;
  void OnAbandoned(const absl::Status& error) override;
  BeforeReset OnReset(Offset start, const std::string& state) override;
  // The committed producer states, including batches that retention has removed.
  std::string SnapshotState() override;
  void OnLeader(NodeId leader) override;

 private:
  // The target of the removal of old records, and the job that works towards it.
  struct Trim {
    Offset expired_before;  // confirmed; deleted_before() is the other part of the target
    Offset roll_before;     // for Log::SealBefore; 0: no roll is due
    Offset attempted_before;
    bool is_running = false;
    bool has_timer = false;
    int64_t not_before_ns = 0;  // unless more records have expired
    base::Backoff retry_ns{1'000'000'000, 8'000'000'000};
    int64_t size_limit_bytes = -1;  // -1: none
    uint64_t size_check_bytes = 0;  // committed between two checks of that limit
    uint64_t unchecked_bytes = 0;
  };

  // The result of the proof that this node leads. Empty until the answer arrives.
  using Proof = std::shared_ptr<std::optional<absl::Status>>;
  // An unanswered request: an error, or the result to send once `until` is committed.
  struct Waiter {
    Offset until;
    absl::StatusOr<ProduceResult> result;
    uint64_t bytes = 0;             // taken from the node's budget
    base::SharedPool::Lease share;  // of these, if the sender has a name
    uint32_t records = 0;
    int64_t start_ns = 0;
    // Set while this node proves that it leads. Shared with the read barrier.
    Proof proof;
    ProduceCallback done;
  };

  struct Request {
    log::Batch batch;
    std::optional<Offset> expected_offset;
    Waiter waiter;
    bool needs_append_time = false;  // the batch gets its timestamp with its offset
    Proof schemas = nullptr;         // the registry's verdict; null: none is needed
  };

  // Batches that are proposed in one call, and go to the disks together.
  struct Wave {
    Offset next;            // the offset after its batches
    bool has_room = false;  // the replica takes all gathered requests
    std::vector<log::Entry> batches;
  };

  // Admits the batch of a request (batch_rules.h). Any thread.
  absl::Status CheckRequest(Request& request, int64_t now_ms);
  absl::Status CheckSchemas(std::vector<SchemaUse> uses, Request& request);
  BatchRules batch_rules() const;  // any thread
  TopicSettings settings() const;  // any thread
  void ApplySegmentLimits();
  // The readable range of the log.
  FetchResult Bounds(Isolation isolation = Isolation::kUncommitted) const;
  absl::Status OffsetOutOfRange(Offset asked) const;
  void GatherArrived();
  // Gathers the held requests whose verdicts are known. With an error, all others fail.
  void ReleaseHeld(const absl::Status& give_up);
  void PlaceGathered();
  void PlaceSoon();
  void PlaceOrReject(Request& request, Wave& wave);
  absl::StatusOr<Offset> Place(Request& request, Wave& wave);
  // Builds the marker that the request asks for. If none is needed, returns the offset that must be
  // committed before the answer.
  std::optional<Offset> PrepareMarker(log::Batch& request, Offset next) const;
  // OK unless the batch has the sequence of one at `stored` that belongs to an earlier transaction.
  absl::Status CheckSameTransaction(const log::Batch& batch, Offset stored) const;
  void PublishTransactions();
  // Adopts the state of `reset_` if the log was replaced, and drops it otherwise.
  void FinishReset();
  // Where committed reads end.
  Offset stable_end() const;
  // Call it before aborted(): an uncertain transaction may become an aborted one.
  std::vector<OpenTransaction> uncertain() const;
  void TraceWait(const base::TraceContext& trace, int64_t start_ns) const;
  void Fail(Offset from, const absl::Status& error);
  void Answer();
  void Count(const Waiter& waiter, int64_t now_ns);
  // Sets the result's entries and pause.
  absl::Status ReadFiles(const log::Log& log, size_t max_bytes, log::FirstEntry first,
                         FetchResult& result);
  void EndReadersLater();
  void AwaitKnownEnd(Ready ready);

  // ---- in shard_recovery.cc ----
  absl::Status CheckGapCommitted() const;  // any thread
  absl::Status CheckRecovered(const log::Batch& batch) const;
  // Adds the remedy to the error of a producer whose earlier batches may be lost.
  absl::Status WithLossHint(absl::Status error) const;
  absl::StatusOr<Offset> ProposeGap(std::vector<log::Batch> markers);

  // ---- in shard_retention.cc ----
  void RequestRoll(log::RetentionPolicy policy);
  // Starts a job if the log has not reached the target, and none is running.
  void ContinueTrim();
  void ContinueTrimAfter(int64_t pause_ns);
  void StartTrim(Offset before);
  void OnTrimmed(const absl::Status& status);
  void WatchSizeLimit(const TopicSettings& settings);
  void CheckSizeWhenDue();

  // ---- in shard_producer_upkeep.cc ----
  consensus::Replica::LogOperation SnapshotProducers(Offset end);
  // The same, for a snapshot that only shortens the next start. Errors: also RESOURCE_EXHAUSTED
  // while the disk is full.
  consensus::Replica::LogOperation SnapshotProducersUnlessFull(Offset end);
  void SaveProducers();
  void SaveProducersAfter(int64_t delay_ns);
  void SaveProducersWhenDue();
  void ExpireProducers();
  void CountProducerBytes(size_t bytes);

  const Dependencies dependencies_;
  std::shared_ptr<consensus::Replica> replica_;
  std::atomic<uint64_t> high_watermark_{0};
  // These change before high_watermark_.
  std::atomic<uint64_t> unstable_from_{UINT64_MAX};
  std::atomic<uint64_t> damaged_from_{UINT64_MAX};
  std::atomic<uint64_t> readable_end_{UINT64_MAX};
  std::atomic<bool> has_transactions_{false};
  std::atomic<uint64_t> deleted_before_{0};
  std::atomic<uint64_t> deletions_before_{UINT64_MAX};
  std::atomic<bool> compacted_;
  std::atomic<bool> may_lack_records_;
  PartitionCounters counters_;

  mutable base::Mutex mutex_;
  BatchRules batch_rules_ CAIRN_GUARDED_BY(mutex_);
  TopicSettings settings_ CAIRN_GUARDED_BY(mutex_);
  absl::Status closed_ CAIRN_GUARDED_BY(mutex_);  // why new work is refused; OK while open
  log::SharedAborted aborted_ CAIRN_GUARDED_BY(mutex_);
  std::vector<OpenTransaction> uncertain_ CAIRN_GUARDED_BY(mutex_);
  std::optional<OpenTransaction> oldest_transaction_ CAIRN_GUARDED_BY(mutex_);

  base::Mutex arrived_mutex_;
  std::vector<Request> arrived_ CAIRN_GUARDED_BY(arrived_mutex_);  // in the order of the calls
  bool gathers_soon_ CAIRN_GUARDED_BY(arrived_mutex_) = false;     // GatherArrived is posted

  ProducerStates states_;
  TransactionStates transactions_;
  AppendChains chains_;
  // The leader's state, while the log is being replaced by one that begins at `start`.
  struct PendingReset {
    Offset start;
    LoadedProducers producers;
  };
  std::unique_ptr<PendingReset> reset_;
  base::LazyDeque<log::EntryHeader> uncommitted_;  // in states_, but may be truncated
  Offset states_end_;              // states_ was loaded with the batches before this offset
  Offset snapshot_end_;            // producers.snapshot covers the batches before this offset
  Offset counted_offset_;          // batches from here on are new, for the counters
  std::vector<Request> gathered_;  // not proposed yet, in the order of the calls
  base::LazyDeque<Request> held_;  // follow those; the first waits for the schema registry
  uint64_t gathered_bytes_ = 0;
  bool placing_soon_ = false;        // PlaceGathered is posted
  base::LazyDeque<Offset> waves_;    // the end offset of each uncommitted wave
  base::LazyDeque<Waiter> waiters_;  // in the order of the calls
  bool answering_ = false;
  WaitingReaders readers_;
  WaitingReaders committed_readers_;  // with ids of readers_
  WaitingReaders paused_readers_;     // likewise
  base::Mutex read_credit_mutex_;
  log::GrowthCredit read_credit_ CAIRN_GUARDED_BY(read_credit_mutex_);
  NodeId leader_;                // from the last OnLeader; 0: no leader
  uint64_t leader_changes_ = 0;  // calls of OnLeader
  uint64_t bytes_since_snapshot_ = 0;
  size_t snapshot_bytes_ = 0;  // of the last one
  bool snapshot_planned_ = false;
  size_t counted_producer_bytes_ = 0;  // in the node's counters
  Trim trim_;
  telemetry::DutyItem trim_duty_;
  telemetry::DutyItem snapshot_duty_;
};

}  // namespace cairn::broker

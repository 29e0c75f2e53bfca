// ShardPartition: a partition as its shard owns it: checks what producers send, hands it to the
// replica, answers when it is committed, wakes the readers at the tail.
//
// The public half (Partition) is thread-safe; everything private runs on the shard's loop, but for
// what is marked. Lives in a shared_ptr because streams outlive a deleted topic.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/lazy_deque.h"
#include "base/mutex.h"
#include "broker/node_counters.h"
#include "broker/partition.h"
#include "broker/producer_snapshot.h"
#include "broker/producer_states.h"
#include "broker/topic.h"
#include "broker/waiting_readers.h"
#include "consensus/raft/replica.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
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
    // Told who leads, on the loop; 0 for nobody. May be empty.
    std::function<void(NodeId leader)> on_leader = {};
    telemetry::Tracer* tracer = nullptr;  // null: nothing is traced
    Offset deleted_before = {};           // as of DeleteBefore
  };

  // `producers` are those of the replica's log, of which nothing is committed that the replica does
  // not say is. The replica is set before anything else is called.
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
  void CountConsumed(uint64_t records, uint64_t bytes) override;

  // Of RecordWait.
  void Cancel(uint64_t wait);

  // Why the partition refuses new work. Any thread.
  absl::Status CheckOpen() const;

  // Any thread.
  const PartitionCounters& counters() const { return counters_; }
  void ChangeSettings(TopicSettings changed);
  bool is_compacted() const { return compacted_.load(std::memory_order_relaxed); }
  // Of FetchResult. Until the compactor knows better, it is the high watermark.
  void SetDeletionsBefore(Offset offset) { deletions_before_.store(offset.value()); }
  // Refuses reads of the records before `offset`, whether they are here already or not; the
  // disk loses them soon. An offset before the last one changes nothing. Any thread.
  void DeleteBefore(Offset offset);
  Offset deleted_before() const { return Offset(deleted_before_.load(std::memory_order_acquire)); }
  // Deletes what the topic's retention lets go, and what was deleted. Any thread.
  void ApplyRetention();
  // The same by `policy`, of what is committed and before `below`.
  void ApplyRetention(const log::RetentionPolicy& policy, Offset below);
  // Answers everything that was accepted, refuses the rest with `reason`, closes the log; then
  // `done`, on the loop. Any thread; once.
  void Stop(absl::Status reason, absl::AnyInvocable<void(absl::Status)> done);

  // Answers producers whose batches are not committed with `why`. They may be stored all the same.
  // Any thread.
  void GiveUpWaiting(const absl::Status& why);

  // As consensus::Replica::DropWaiting.
  void DropWaiting();

  void OnCommitted(Offset high_watermark) override;
  void OnAppended(std::span<const log::Entry> batches) override;
  void OnTruncated(Offset from) override;
  void OnAbandoned(const absl::Status& error) override;
  BeforeReset OnReset(Offset start, const std::string& state) override;
  // The states of the producers, as far as they are committed: also of batches that retention has
  // removed.
  std::string SnapshotState() override;
  void OnLeader(NodeId leader) override;

 private:
  // Whether it is proven that this node leads: empty until the answer has come.
  using Proof = std::shared_ptr<std::optional<absl::Status>>;
  // A request that has not been answered: an error, or what to say once `until` is committed.
  struct Waiter {
    Offset until;
    absl::StatusOr<ProduceResult> result;
    uint64_t bytes = 0;  // taken from the node's budget
    uint32_t records = 0;
    int64_t start_ns = 0;
    // Set while it is being proven that this node leads; shared with the read barrier.
    Proof proof;
    ProduceCallback done;
  };

  struct Request {
    log::Batch batch;
    std::optional<Offset> expected_offset;
    Waiter waiter;
  };

  // What is proposed at once: it goes to the disks together.
  struct Wave {
    Offset next;            // behind its batches
    bool has_room = false;  // the replica takes all that was gathered
    std::vector<log::Entry> batches;
  };

  // Fills in the largest timestamp, if it is unknown. `has_offset`: the caller expects one. Any
  // thread.
  absl::Status CheckRequest(log::Batch& batch, bool has_offset, int64_t now_ms) const;
  TopicSettings settings() const;  // any thread
  // What can be read of the log.
  FetchResult Bounds() const;
  absl::Status OffsetOutOfRange(Offset asked) const;
  void TakeArrived();
  void PlaceGathered();
  void PlaceSoon();
  void Settle(Request& request, Wave& wave);
  absl::StatusOr<Offset> Place(Request& request, Wave& wave);
  void TraceWait(const base::TraceContext& trace, int64_t start_ns) const;
  void Fail(Offset from, const absl::Status& error);
  void Answer();
  void Count(const Waiter& waiter, int64_t now_ns);
  void EndReadersLater();
  consensus::Replica::LogOperation SnapshotProducers(Offset end) const;
  void LookForEnd(int looks, Ready ready);
  void MaybeSnapshotProducers(bool now);

  const Dependencies dependencies_;
  std::shared_ptr<consensus::Replica> replica_;
  std::atomic<uint64_t> high_watermark_{0};
  std::atomic<uint64_t> deleted_before_{0};
  std::atomic<uint64_t> deletions_before_{UINT64_MAX};
  std::atomic<bool> compacted_;
  PartitionCounters counters_;

  mutable base::Mutex mutex_;
  TopicSettings settings_ CAIRN_GUARDED_BY(mutex_);
  absl::Status closed_ CAIRN_GUARDED_BY(mutex_);  // why new work is refused; OK while open

  base::Mutex arrived_mutex_;
  std::vector<Request> arrived_ CAIRN_GUARDED_BY(arrived_mutex_);  // in the order of the calls
  bool taking_arrived_ CAIRN_GUARDED_BY(arrived_mutex_) = false;   // TakeArrived is posted

  ProducerStates states_;
  base::LazyDeque<log::EntryHeader> uncommitted_;  // in states_, not committed: may be taken back
  Offset states_end_;              // batches below came with states_, and are not noted again
  Offset snapshot_end_;            // of the batches that producers.snapshot covers
  Offset counted_offset_;          // batches from here on are new, for the counters
  std::vector<Request> gathered_;  // not proposed yet, in the order of the calls
  uint64_t gathered_bytes_ = 0;
  bool placing_soon_ = false;        // PlaceGathered is posted
  base::LazyDeque<Offset> waves_;    // where each that was proposed and is not committed ends
  base::LazyDeque<Waiter> waiters_;  // in the order of the calls
  bool answering_ = false;
  WaitingReaders readers_;
  NodeId leader_;                // as OnLeader told last; 0: nobody leads
  uint64_t leader_changes_ = 0;  // calls of OnLeader
  uint64_t bytes_since_snapshot_ = 0;
};

}  // namespace cairn::broker

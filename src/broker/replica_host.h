// ReplicaHost: the partition replicas of one node, and the shards that run them.
//
// The cluster above says which replicas there are to be; the host opens, closes and removes them,
// and brings them the messages of their groups.
//
// Threads: the table of replicas is thread-safe; everything about a replica is in its shard.
// Opening, closing and removing logs takes long and blocks: each group has an executor for it,
// which it shares with some others, so that the shards' disks go on meanwhile.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "base/backoff.h"
#include "base/memory_pool.h"
#include "base/mutex.h"
#include "base/shared_pool.h"
#include "broker/broker.h"
#include "broker/node_counters.h"
#include "broker/replica_store.h"
#include "broker/replica_table.h"
#include "broker/schema_checks.h"
#include "broker/shard_partition.h"
#include "consensus/peer/node_heartbeats.h"
#include "consensus/peer/peer_link.h"
#include "consensus/raft/attempt_queue.h"
#include "consensus/raft/group_commit.h"
#include "consensus/raft/raft_timeouts.h"
#include "consensus/raft/replica_status.h"
#include "consensus/raft/stable_store.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"
#include "env/random.h"
#include "log/index_cache.h"
#include "log/tail_cache.h"

namespace cairn::consensus {
class ArchiveLink;
class CopyBudget;
}  // namespace cairn::consensus

namespace cairn::broker {

// A replica that is to be on this node. When it could not be opened, `partition` and `replica` are
// null and `status` says why.
struct HostedReplica {
  ReplicaSpec spec;
  env::Executor* loop = nullptr;
  int64_t opened_ms = 0;  // on the monotonic clock
  absl::Status status;
  // When that is all that could be opened: it is damaged where the replica needs it to take part.
  // Shared with who repairs it.
  std::shared_ptr<log::Log> damaged_log;
  // Opened over damage: what the log said of producers may have gaps, so it is opened again when
  // the log is repaired.
  bool incomplete = false;
  // It is the only voter, and continues although its newest entries may be lost.
  bool continues_after_loss = false;
  std::shared_ptr<ShardPartition> partition;
  std::shared_ptr<consensus::RaftReplica> replica;

  // Whether its log is, also where that leaves the replica serving.
  bool damaged() const;

  // These require `replica`, and are as its functions.
  std::shared_ptr<const log::Log> log() const;
  NodeId leader() const;
  bool serves() const;
};

struct ReplicaReport {
  std::shared_ptr<const HostedReplica> hosted;
  consensus::ReplicaStatus status;
};

// Thread-safe but for what is marked. Destroy only after Stop.
class ReplicaHost {
 public:
  struct Dependencies {
    env::FileSystem* fs;
    env::Clock* clock;
    env::Random* random;
    std::vector<ShardExecutors> shards;
    // Where logs are opened, closed and removed; empty: on the first shard's disk.
    std::vector<env::Executor*> openers;
    consensus::StableStore* stable;
    log::Journal* journal;
    // Told on any thread that the journal cannot be used.
    std::function<void(const absl::Status& why)> on_journal_error;
    consensus::PeerLink* peers;
    consensus::CopyBudget* copies;
    consensus::ArchiveLink* archive;  // null: followers get no references to the archive
    // Told on a shard's loop when the leader of a group changed, as far as this node knows.
    std::function<void(GroupId group, NodeId leader)> on_leader;
    // Told on a shard's loop that a replica closed after a fault, and why.
    std::function<void(GroupId group, const absl::Status& why)> on_closed;
    telemetry::Tracer* tracer = nullptr;  // null: nothing is traced
    // Asked on a shard's loop before a leader appends a batch to a topic that is not internal.
    std::function<absl::Status(std::string_view topic, const log::Batch& batch)> admit_append = {};
    // The same, and only while a recovery leaves the partition one voter.
    std::function<absl::Status(GroupId group)> admit_on_one_disk = {};
    // Told on a shard's loop that a whole segment of a log exceeds its topic's size limit.
    std::function<void(GroupId group)> on_excess = {};
    std::shared_ptr<telemetry::DutyTable> duties = nullptr;
  };

  ReplicaHost(Dependencies dependencies, const BrokerOptions& options,
              consensus::RaftTimeouts timeouts);

  // Lists the replicas on disk, and replays and starts the journal. Blocking; before anything else.
  absl::StatusOr<std::vector<GroupId>> Load(const JournalRecovery& recovery);
  const std::vector<GroupId>& unremoved() const { return store_.unremoved(); }
  // Starts the journal again after a pause, if that has failed. Call it periodically; it does not
  // block.
  void RetryJournal();

  // Whether the group's replica is on disk. Blocking.
  bool Holds(GroupId group) const { return store_.Holds(group); }
  bool HoldsOtherTopic(GroupId group, std::string_view name, const base::Uuid& id) const {
    return store_.HoldsOtherTopic(group, name, id);
  }

  // Opens the replica, as node `self`, and takes part in its group. A replica that cannot be opened
  // is in the table with its error. Blocking; on the group's opener.
  void Open(const ReplicaSpec& spec, NodeId self);
  // Opens the log of a closed replica for `edit`, and closes it. Blocking; on the group's opener.
  // Errors: those of `edit`, and of ReplicaStore::Open.
  using LogEdit = absl::FunctionRef<absl::Status(log::Log&, const consensus::CoreState&)>;
  absl::Status EditLog(ReplicaSpec spec, LogEdit edit);
  // Takes the replica out of the table, answers what waits with `reason` and closes it; then
  // `done`, on the group's opener.
  void Close(GroupId group, const absl::Status& reason, absl::AnyInvocable<void()> done);
  // Forgets the replica on disk, which is closed. Blocking; on the group's opener.
  absl::Status Remove(GroupId group) { return store_.Remove(group); }
  // New settings of a topic reach its replica, if there is one; so does the offset before which its
  // records were deleted.
  void ChangeSettings(GroupId group, const TopicSettings& settings, Offset deleted_before);

  // As those of ReplicaTable.
  std::shared_ptr<const HostedReplica> Find(GroupId group) const { return replicas_.Find(group); }
  ReplicaList All() const { return replicas_.All(); }
  ReplicaList::Elements Troubled() const { return replicas_.Troubled(); }
  void VisitUnserved(ReplicaTable::Unserved kind, ReplicaTable::Visitor visit) const {
    replicas_.VisitUnserved(kind, visit);
  }
  uint64_t table_removals() const { return replicas_.removals(); }

  // Messages of peers; each shard wakes up once for all of them. Those of unknown groups are
  // dropped, and the peer repeats them. A NodeHeartbeat reaches every shard.
  void Deliver(std::vector<consensus::ReceivedMessage> messages);
  consensus::NodeHeartbeats& heartbeats() { return heartbeats_; }

  // The shard that runs (or would run) the group.
  const ShardExecutors& executors(GroupId group) const;
  // For the group of the controller, which lives beside the partitions.
  consensus::GroupCommit& group_commit(GroupId group);
  consensus::ShardHeartbeats* heartbeats(GroupId group) const { return ShardOf(group).heartbeats; }
  const std::vector<ShardExecutors>& shards() const { return dependencies_.shards; }
  uint64_t tail_cache_bytes() const;  // in use
  const log::IndexCache& index_cache() const { return *index_cache_; }
  const base::MemoryPool& replication_memory() const { return *replication_memory_; }
  const std::shared_ptr<base::SharedPool>& write_shares() const { return write_shares_; }
  // Where the group's log is opened, closed and removed.
  env::Executor& opener(GroupId group) const;
  SchemaAuthoritySlot& schemas() { return schemas_; }
  NodeCounters& counters() { return counters_; }

  // A write has found no space, and there is none now.
  bool disk_full() const;
  // Counters and states of all replicas.
  BrokerStats stats() const;
  // How each group is doing, as its shard sees it, in the order of the groups; a closed status for
  // a replica that could not be opened. Blocking for the shards' loops, which go on with other work
  // in between; not from a shard's thread.
  std::vector<ReplicaReport> Statuses() const;

  // The disk takes no writes: gives leadership away where another node can take it, and answers
  // producers that wait for the disk with `why`. Does not block.
  void GiveUpLeads(const absl::Status& why);
  // Gives leadership away where another node can take it, and waits a moment until it has.
  // Blocking; not from a shard's thread.
  void HandOver();
  // Closes every replica cleanly. Blocking; not from a shard's thread. Idempotent.
  void Stop(const absl::Status& reason);
  // How many replicas Stop has closed. Shared with a watchdog, which outlives the host.
  std::shared_ptr<const std::atomic<uint64_t>> stopped_replicas() const {
    return stopped_replicas_;
  }
  // As consensus::Replica::DropWaiting, of all replicas.
  void DropWaiting();
  // Waits until no executor has a task left that knows this host. Blocking; after Stop.
  void Drain();

 private:
  // Enough to keep a core busy while the elections wait for syncs (docs/adr/0097).
  static constexpr uint32_t kMaxElectionsPerShard = 128;
  // Fewer, because a partition takes no writes during its transfer.
  static constexpr uint32_t kMaxTransfersPerShard = 32;

  struct Shard {
    Shard(const Dependencies& d, const ShardExecutors& e, consensus::RaftCounters& counters,
          log::LogSyncer::Options syncing)
        : executors(e),
          group_commit(*d.fs, *d.clock, *e.loop, *e.disk, e.housekeepers, counters,
                       std::move(syncing)),
          elections(*e.loop, kMaxElectionsPerShard),
          transfers(*e.loop, kMaxTransfersPerShard) {}
    ShardExecutors executors;
    consensus::GroupCommit group_commit;
    consensus::AttemptQueue elections;
    consensus::AttemptQueue transfers;
    consensus::ShardHeartbeats* heartbeats = nullptr;
  };

  Shard& ShardOf(GroupId group) const;
  absl::Status CheckRoomFor(GroupId group) const;
  std::shared_ptr<HostedReplica> OpenNow(const ReplicaSpec& spec, NodeId self);
  void StartJournal();

  const Dependencies dependencies_;
  const std::vector<env::Executor*> openers_;  // never empty
  const BrokerOptions options_;
  const consensus::RaftTimeouts timeouts_;
  // Shared with the logs, which readers may keep.
  std::vector<std::shared_ptr<log::TailCache>> tail_caches_;
  const std::shared_ptr<log::IndexCache> index_cache_;          // likewise
  const std::shared_ptr<base::MemoryPool> replication_memory_;  // shared with its shares
  const std::shared_ptr<base::SharedPool> write_shares_ =
      base::SharedPool::New("bytes of writes in flight", options_.max_inflight_bytes);
  SchemaAuthoritySlot schemas_;
  NodeCounters counters_;
  ReplicaStore store_;
  consensus::NodeHeartbeats heartbeats_;
  std::vector<std::unique_ptr<Shard>> shards_;
  std::atomic<bool> stopping_{false};
  const std::shared_ptr<std::atomic<uint64_t>> stopped_replicas_ =
      std::make_shared<std::atomic<uint64_t>>(0);
  base::Backoff journal_pauses_ms_{1'000, 60'000};
  std::atomic<int64_t> journal_retry_ns_{INT64_MAX};

  ReplicaTable replicas_{counters_.raft.changed_groups, *counters_.raft.damage_finds};
  mutable base::Mutex mutex_;
  std::deque<std::weak_ptr<const HostedReplica>> closing_
      CAIRN_GUARDED_BY(mutex_);  // for DropWaiting
};

}  // namespace cairn::broker

#include "broker/replica_host.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "broker/producer_snapshot.h"
#include "broker/wait_group.h"
#include "consensus/raft/raft_replica.h"
#include "env/by_executor.h"
#include "env/files.h"
#include "env/scope.h"

namespace cairn::broker {
namespace {

// How long a stop waits for other nodes to take over this node's leads.
constexpr env::Polling kHandOverPolling{.interval_ns = 5'000'000, .timeout_ns = 1'000'000'000};
// Replicas that a loop is asked about in one task: some tens of microseconds.
constexpr size_t kStatusesAtOnce = 32;
// Each shard has its own tail cache and lock, unless that would be too small for a busy partition.
constexpr uint64_t kMinTailCacheBytes = 16 << 20;
// The journal takes at most an eighth of the free space.
constexpr uint64_t kJournalFreeDivisor = 8;

// Returns true when there is nothing left to wait for. On the replica's loop.
bool TryHandOver(consensus::RaftReplica& replica) {
  if (!replica.is_leader()) return true;
  // ABORTED means that a transfer is under way already. That transfer may still fail.
  const absl::Status begun = replica.Transfer(NodeId(), "the node is stopping");
  return !begun.ok() && !absl::IsAborted(begun);
}

// Waits until each executor has run the tasks that were posted before.
void PassThrough(const std::vector<env::Executor*>& executors) {
  WaitGroup running(executors.size());
  for (env::Executor* const one : executors) one->Post([&running] { running.Arrive(); });
  running.Wait();
}

}  // namespace

bool HostedReplica::damaged() const {
  return damaged_log != nullptr || (replica != nullptr && replica->log()->damaged());
}

std::shared_ptr<const log::Log> HostedReplica::log() const { return replica->log(); }
NodeId HostedReplica::leader() const { return replica->leader(); }
bool HostedReplica::serves() const { return replica->serves(); }

ReplicaHost::ReplicaHost(Dependencies dependencies, const BrokerOptions& options,
                         consensus::RaftTimeouts timeouts)
    : dependencies_(std::move(dependencies)),
      openers_(dependencies_.openers.empty()
                   ? std::vector<env::Executor*>{dependencies_.shards.front().disk}
                   : dependencies_.openers),
      options_(options),
      timeouts_(timeouts),
      index_cache_(std::make_shared<log::IndexCache>(options_.index_cache_bytes)),
      replication_memory_(base::MemoryPool::New(options_.replication_bytes)),
      store_(*dependencies_.fs, *dependencies_.clock, *dependencies_.stable,
             env::JoinPath(options_.data_dir, "topics"), dependencies_.journal, index_cache_,
             counters_.raft.damage_finds, counters_.raft.bulk_budget),
      heartbeats_(*dependencies_.clock, *dependencies_.peers, timeouts,
                  dependencies_.random->Next(), counters_.raft.cpu_delay) {
  counters_.raft.duties = dependencies_.duties;
  tail_caches_.resize(std::clamp<size_t>(options_.tail_cache_bytes / kMinTailCacheBytes, 1,
                                         dependencies_.shards.size()));
  for (auto& cache : tail_caches_)
    cache = std::make_shared<log::TailCache>(options_.tail_cache_bytes / tail_caches_.size());
  for (const ShardExecutors& e : dependencies_.shards) {
    shards_.push_back(std::make_unique<Shard>(
        dependencies_, e, counters_.raft,
        log::LogSyncer::Options{
            .journal = dependencies_.journal,
            .file = static_cast<uint32_t>(shards_.size()),
            .max_unsynced_stores = options_.max_unsynced_stores / dependencies_.shards.size(),
            .on_journal_error = dependencies_.on_journal_error}));
    shards_.back()->heartbeats = &heartbeats_.AddShard(*e.loop);
  }
}

absl::StatusOr<std::vector<GroupId>> ReplicaHost::Load(const JournalRecovery& recovery) {
  CAIRN_ASSIGN_OR_RETURN(auto groups, store_.Load(recovery));
  StartJournal();
  return groups;
}

void ReplicaHost::RetryJournal() {
  if (dependencies_.clock->MonotonicNs() < journal_retry_ns_) return;
  journal_retry_ns_ = INT64_MAX;
  // The controller's opener makes all changes of cairn.json.
  opener(GroupId()).Post([this] {
    if (!stopping_) StartJournal();
  });
}

void ReplicaHost::StartJournal() {
  const auto shards = static_cast<uint32_t>(shards_.size());
  const absl::Status started = dependencies_.journal->Start(
      options_.journal_bytes > 0 ? shards : 0, {.max_bytes = options_.journal_bytes / shards,
                                                .keep_free_bytes = consensus::kReservedFreeBytes,
                                                .free_divisor = kJournalFreeDivisor * shards});
  if (started.ok()) return;
  // A node must start on a full disk, too.
  dependencies_.on_journal_error(started);
  journal_retry_ns_ = dependencies_.clock->MonotonicNs() + journal_pauses_ms_.Next() * 1'000'000;
}

ReplicaHost::Shard& ReplicaHost::ShardOf(GroupId group) const {
  return *shards_[consensus::SpreadOf(group) % shards_.size()];
}

const ShardExecutors& ReplicaHost::executors(GroupId group) const {
  return ShardOf(group).executors;
}

env::Executor& ReplicaHost::opener(GroupId group) const {
  return *openers_[consensus::SpreadOf(group) % openers_.size()];
}

consensus::GroupCommit& ReplicaHost::group_commit(GroupId group) {
  return ShardOf(group).group_commit;
}

// The replicas of a large new topic would use up the floor.
absl::Status ReplicaHost::CheckRoomFor(GroupId group) const {
  const uint64_t usable_bytes =
      counters_.raft.reserve.UsableBytes(*dependencies_.fs, options_.data_dir);
  if (usable_bytes >= consensus::kReservedFromGroupsBytes || Holds(group)) return absl::OkStatus();
  return absl::ResourceExhaustedError("the disk is full, and has no space for a new replica");
}

std::shared_ptr<HostedReplica> ReplicaHost::OpenNow(const ReplicaSpec& spec, NodeId self) {
  Shard& shard = ShardOf(spec.group);
  auto hosted = std::make_shared<HostedReplica>();
  hosted->spec = spec;
  hosted->loop = shard.executors.loop;
  hosted->opened_ms = dependencies_.clock->MonotonicNs() / 1'000'000;
  hosted->status = spec.may_open;
  if (!hosted->status.ok()) return hosted;
  hosted->status = CheckRoomFor(spec.group);
  if (!hosted->status.ok()) {
    counters_.raft.no_space = true;
    return hosted;
  }
  log::RecoveryReport report;
  const size_t cache = consensus::SpreadOf(spec.group) % shards_.size() % tail_caches_.size();
  auto opened = store_.Open(spec, tail_caches_[cache], report);
  if (opened.ok() && opened->state.ok() && opened->state->lost_term != Term()) {
    hosted->continues_after_loss = !opened->state->AwaitsLostEntries(self);
    report.notes.push_back(base::StrCat("acknowledged records from offset ",
                                        opened->log->end_offset().value(),
                                        " on may be lost on this replica"));
  }
  options_.on_recovery(spec.topic.name, spec.partition, report);
  if (!opened.ok()) {
    hosted->status = opened.status();
    if (absl::IsResourceExhausted(hosted->status)) counters_.raft.no_space = true;
    return hosted;
  }
  if (!opened->state.ok()) {
    hosted->status = opened->state.status();
    hosted->damaged_log = std::move(opened->log);
    return hosted;
  }
  auto producers = LoadProducers(*dependencies_.fs, *opened->log, dependencies_.clock->WallMs());
  if (!producers.ok()) {
    hosted->status = producers.status();
    return hosted;
  }
  // Do this on the opener, in parallel with other logs, instead of between the shard's writes.
  opened->log->PrepareToWrite().IgnoreError();  // the first write tries again, and reports it
  hosted->incomplete = opened->log->damaged();
  ShardPartition::Dependencies partition;
  partition.fs = dependencies_.fs;
  partition.clock = dependencies_.clock;
  partition.loop = shard.executors.loop;
  partition.counters = &counters_;
  partition.max_inflight_bytes = options_.max_inflight_bytes;
  partition.producer_state_bytes = options_.producer_state_bytes;
  partition.write_shares = write_shares_.get();
  partition.schemas = &schemas_;
  partition.topic = spec.topic.name;
  partition.partition = spec.partition;
  partition.group = spec.group;
  partition.tracer = dependencies_.tracer;
  partition.deleted_before = spec.deleted_before;
  partition.gap_end = opened->state->gap_end;
  if (dependencies_.admit_on_one_disk && opened->state->recovered_alone) {
    partition.admit_on_one_disk = std::bind_front(dependencies_.admit_on_one_disk, spec.group);
  }
  if (dependencies_.admit_append && !IsInternal(spec.topic)) {
    partition.admit_append = std::bind_front(dependencies_.admit_append, spec.topic.name);
  }
  if (dependencies_.on_excess) {
    partition.on_excess = std::bind_front(dependencies_.on_excess, spec.group);
  }
  partition.on_leader = [on_leader = dependencies_.on_leader, group = spec.group](NodeId leader) {
    if (on_leader) on_leader(group, leader);
  };
  hosted->partition = std::make_shared<ShardPartition>(std::move(partition), spec.topic.settings,
                                                       *std::move(producers));
  consensus::RaftReplica::Dependencies replica{
      .fs = dependencies_.fs,
      .clock = dependencies_.clock,
      .random = dependencies_.random,
      .loop = shard.executors.loop,
      .reader = shard.executors.reader != nullptr ? shard.executors.reader : shard.executors.disk,
      .opener = &opener(spec.group),
      .group_commit = &shard.group_commit,
      .stable = dependencies_.stable,
      .peers = dependencies_.peers,
      .copies = dependencies_.copies,
      .archive = dependencies_.archive,
      .counters = &counters_.raft,
      .on_closed = dependencies_.on_closed,
      .tracer = dependencies_.tracer,
      .heartbeats = shard.heartbeats,
      .elections = &shard.elections,
      .transfers = &shard.transfers};
  // Consumers must join their groups and commit offsets while records are rejected.
  const bool is_internal = IsInternal(spec.topic);
  if (!is_internal) replica.unwritten_memory = replication_memory_.get();
  hosted->replica = std::make_shared<consensus::RaftReplica>(
      replica,
      consensus::RaftReplica::Options{.group = spec.group,
                                      .self = self,
                                      .timeouts = timeouts_,
                                      .keep_free_bytes = is_internal
                                                             ? consensus::kReservedFromGroupsBytes
                                                             : consensus::kReservedFreeBytes},
      std::move(opened->log), *std::move(opened->state), *hosted->partition);
  hosted->partition->SetReplica(hosted->replica);
  return hosted;
}

void ReplicaHost::Open(const ReplicaSpec& spec, NodeId self) {
  if (stopping_ || Find(spec.group) != nullptr) return;
  std::shared_ptr<HostedReplica> hosted = OpenNow(spec, self);
  replicas_.Set(spec.group, hosted);
  if (hosted->replica != nullptr) {
    counters_.raft.reserve.AddReplica();
    hosted->loop->Post([hosted] { hosted->replica->Start(); });
  }
}

absl::Status ReplicaHost::EditLog(ReplicaSpec spec, LogEdit edit) {
  spec.forced = {};
  log::RecoveryReport report;
  auto opened = store_.Open(spec, nullptr, report);
  options_.on_recovery(spec.topic.name, spec.partition, report);
  CAIRN_RETURN_IF_ERROR(opened.status());
  CAIRN_RETURN_IF_ERROR(opened->state.status());
  absl::Status edited = edit(*opened->log, *opened->state);
  edited.Update(opened->log->Close());
  return edited;
}

void ReplicaHost::Close(GroupId group, const absl::Status& reason,
                        absl::AnyInvocable<void()> done) {
  const std::shared_ptr<const HostedReplica> hosted = replicas_.Set(group, nullptr);
  if (hosted != nullptr) {
    const base::MutexLock lock(mutex_);
    while (!closing_.empty() && closing_.front().expired()) closing_.pop_front();
    closing_.emplace_back(hosted);
  }
  if (hosted != nullptr && hosted->replica != nullptr) counters_.raft.reserve.RemoveReplica();
  env::Executor& on = opener(group);
  if (hosted == nullptr || hosted->partition == nullptr) return on.Post(std::move(done));
  // A log that could not be closed cleanly is recovered when it is opened.
  hosted->partition->Stop(reason, [&on, hosted, done = std::move(done)](
                                      const absl::Status&) mutable { on.Post(std::move(done)); });
}

void ReplicaHost::ChangeSettings(GroupId group, const TopicSettings& settings,
                                 Offset deleted_before) {
  const auto hosted = Find(group);
  if (hosted == nullptr || hosted->partition == nullptr) return;
  hosted->partition->ChangeSettings(settings);
  hosted->partition->DeleteBefore(deleted_before);
}

void ReplicaHost::Deliver(std::vector<consensus::ReceivedMessage> messages) {
  struct Delivery {
    std::shared_ptr<consensus::RaftReplica> replica;  // null for a NodeHeartbeat or an Echo
    NodeId from;
    GroupId group;
    consensus::Message message;
  };
  std::vector<std::vector<Delivery>> by_shard(shards_.size());
  for (auto& [from, group, message] : messages) {
    if (std::holds_alternative<consensus::NodeHeartbeat>(message)) {
      heartbeats_.NoteArrival(from);
      for (auto& deliveries : by_shard) deliveries.push_back({nullptr, from, group, message});
    } else if (std::holds_alternative<consensus::Echo>(message)) {
      by_shard[consensus::SpreadOf(group) % shards_.size()].push_back(
          {nullptr, from, group, message});
    } else if (const auto hosted = Find(group); hosted != nullptr && hosted->replica != nullptr) {
      by_shard[consensus::SpreadOf(group) % shards_.size()].push_back(
          {hosted->replica, from, group, std::move(message)});
    } else {
      counters_.raft.decisions.Log(
          {group, "ignored a message", from, "this node has no open replica"});
    }
  }
  for (size_t i = 0; i < shards_.size(); ++i) {
    if (by_shard[i].empty()) continue;
    shards_[i]->executors.loop->Relay(
        [heartbeats = shards_[i]->heartbeats, deliveries = std::move(by_shard[i])]() mutable {
          // All messages of one read have the same sender.
          const Delivery& last = deliveries.back();
          if (last.group != GroupId(0)) heartbeats->NoteMessageFrom(last.from);
          for (Delivery& one : deliveries) {
            if (one.replica != nullptr) {
              one.replica->Receive(one.from, std::move(one.message));
            } else if (const auto* echo = std::get_if<consensus::Echo>(&one.message)) {
              heartbeats->Receive(one.from, one.group, *echo);
            } else {
              heartbeats->Receive(one.from, std::get<consensus::NodeHeartbeat>(one.message));
            }
          }
        });
  }
}

uint64_t ReplicaHost::tail_cache_bytes() const {
  uint64_t bytes = 0;
  for (const auto& cache : tail_caches_) bytes += cache->used_bytes();
  return bytes;
}

bool ReplicaHost::disk_full() const {
  if (!counters_.raft.no_space) return false;
  const consensus::DiskReserve& reserve = counters_.raft.reserve;
  const uint64_t needed_bytes = reserve.NeededBytes(dependencies_.clock->MonotonicNs() / 1'000'000);
  return reserve.UsableBytes(*dependencies_.fs, options_.data_dir) < needed_bytes;
}

BrokerStats ReplicaHost::stats() const {
  BrokerStats stats;
  stats.disk_full = disk_full();
  for (const auto& shard : shards_) stats.commit_groups += shard->group_commit.groups();
  stats.partitions = All().size();
  for (const auto& hosted : Troubled()) {
    if (!hosted->status.ok()) ++stats.failed_partitions;
  }
  return stats;
}

std::vector<ReplicaReport> ReplicaHost::Statuses() const {
  std::vector<ReplicaReport> reports;
  for (const auto& hosted : All()) reports.push_back({.hosted = hosted, .status = {}});
  env::ByExecutor<ReplicaReport*> by_loop;
  for (ReplicaReport& report : reports) {
    if (report.hosted->replica != nullptr) by_loop[report.hosted->loop].push_back(&report);
  }
  WaitGroup asked(0);
  for (const auto& [loop, asks] : by_loop) {
    for (size_t i = 0; i < asks.size(); i += kStatusesAtOnce) {
      asked.Add(1);
      const std::span some = std::span(asks).subspan(i, std::min(kStatusesAtOnce, asks.size() - i));
      loop->Post([some, &asked] {
        for (ReplicaReport* report : some) report->status = report->hosted->replica->Status();
        asked.Arrive();
      });
    }
  }
  asked.Wait();
  return reports;
}

// ---- background, stop ----

void ReplicaHost::GiveUpLeads(const absl::Status& why) {
  for (const auto& hosted : All()) {
    if (hosted->replica == nullptr) continue;
    hosted->partition->GiveUpWaiting(why);
    if (!hosted->replica->is_leader()) continue;
    // Refused when no replica can take over. The caller tries again.
    hosted->loop->Post(
        [hosted] { hosted->replica->Transfer(NodeId(), "its disk has failed").IgnoreError(); });
  }
}

void ReplicaHost::HandOver() {
  std::vector<std::shared_ptr<const HostedReplica>> led;
  for (const auto& hosted : All()) {
    if (hosted->replica != nullptr && hosted->replica->is_leader()) led.push_back(hosted);
  }
  if (led.empty()) return;
  WaitGroup running(led.size());
  for (const auto& hosted : led) {
    hosted->loop->Post([hosted, &running] {
      env::WaitUntil(
          *hosted->loop, kHandOverPolling, [hosted] { return TryHandOver(*hosted->replica); },
          [&running](bool /*moved*/) { running.Arrive(); });
    });
  }
  running.Wait();
}

void ReplicaHost::DropWaiting() {
  for (const auto& shard : shards_) shard->group_commit.DropWaiting();
  const ReplicaList open = All();
  ReplicaList::Elements replicas(open.begin(), open.end());
  {
    const base::MutexLock lock(mutex_);
    for (const auto& closing : closing_) {
      if (auto hosted = closing.lock()) replicas.push_back(std::move(hosted));
    }
  }
  for (const auto& hosted : replicas) {
    if (hosted->partition != nullptr) hosted->partition->DropWaiting();
  }
}

void ReplicaHost::Drain() {
  std::vector<env::Executor*> loops;
  std::vector<env::Executor*> disks = {&dependencies_.stable->executor()};
  std::vector<env::Executor*> readers;
  for (const auto& shard : shards_) {
    loops.push_back(shard->executors.loop);
    disks.push_back(shard->executors.disk);
    for (env::Executor* housekeeper : shard->executors.housekeepers) disks.push_back(housekeeper);
    if (shard->executors.reader != nullptr) readers.push_back(shard->executors.reader);
  }
  // The order follows the tasks: each executor posts to the next.
  PassThrough(readers);
  PassThrough(disks);
  PassThrough(loops);
  PassThrough(openers_);
  PassThrough(loops);
}

void ReplicaHost::Stop(const absl::Status& reason) {
  if (stopping_.exchange(true)) return;
  // Wait for the openers first, so that no new replica appears.
  PassThrough(openers_);
  const auto all = All();
  WaitGroup running(all.size() + shards_.size());
  for (const auto& hosted : all) {
    if (hosted->partition == nullptr) {
      running.Arrive();
    } else {
      // A log that could not be closed cleanly is recovered by the next start.
      hosted->partition->Stop(reason, [this, &running](const absl::Status&) {
        ++*stopped_replicas_;
        running.Arrive();
      });
    }
  }
  for (auto& shard : shards_) {
    shard->executors.loop->Post([&running, &shard = *shard] {
      shard.heartbeats->Stop();
      shard.group_commit.Stop([&running] { running.Arrive(); });
    });
  }
  running.Wait();
}

}  // namespace cairn::broker

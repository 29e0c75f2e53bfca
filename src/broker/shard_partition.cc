// ShardPartition: settings and shutdown. shard_produce.cc has the write path, shard_reads.cc the
// read path, and shard_retention.cc the removal of old records.
#include "broker/shard_partition.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "broker/compaction_settings.h"
#include "broker/producer_snapshot.h"
#include "env/ownership.h"

namespace cairn::broker {
namespace {

constexpr int64_t kLimitsRetryNs = 1'000'000'000;

// Drops the texts, which BatchRules and segment_ms have taken in.
TopicSettings WithoutKept(TopicSettings settings, GroupId group) {
  settings.segment_ms = RollAfterMs(settings, group);
  settings.kept.clear();
  return settings;
}

std::string PartitionSubject(const ShardPartition::Dependencies& of) {
  return base::StrCat("partition ", of.topic, "/", of.partition.value());
}

}  // namespace

ShardPartition::ShardPartition(Dependencies dependencies, TopicSettings settings,
                               LoadedProducers producers)
    : dependencies_(std::move(dependencies)),
      deleted_before_(dependencies_.deleted_before.value()),
      compacted_(IsCompacted(settings)),
      may_lack_records_(MayLackRecords(settings)),
      batch_rules_(BatchRulesOf(settings)),
      settings_(WithoutKept(std::move(settings), dependencies_.group)),
      states_(std::move(producers.states)),
      transactions_(std::move(producers.transactions)),
      states_end_(producers.end),
      snapshot_end_(producers.end),
      counted_offset_(producers.end),
      trim_duty_(dependencies_.counters->raft.duties, telemetry::Duty::kRetention,
                 PartitionSubject(dependencies_)),
      snapshot_duty_(dependencies_.counters->raft.duties, telemetry::Duty::kSnapshots,
                     "the producers of " + PartitionSubject(dependencies_)) {
  WatchSizeLimit(this->settings());
  for (const log::EntryHeader& header : producers.batches) {
    states_.Note(header);
    uncommitted_.push_back(header);
    counted_offset_ = header.end_offset();
  }
  if (dependencies_.gap_end != Offset()) states_.NoteMissingBatches();
  PublishTransactions();
}

void ShardPartition::SetReplica(std::shared_ptr<consensus::Replica> replica) {
  replica_ = std::move(replica);
  high_watermark_.store(replica_->log()->start_offset().value(), std::memory_order_release);
}

TopicSettings ShardPartition::settings() const {
  base::MutexLock lock(mutex_);
  return settings_;
}

BatchRules ShardPartition::batch_rules() const {
  base::MutexLock lock(mutex_);
  return batch_rules_;
}

absl::Status ShardPartition::CheckOpen() const {
  base::MutexLock lock(mutex_);
  return closed_;
}

Offset ShardPartition::log_start() const {
  return std::max(replica_->log()->start_offset(), deleted_before());
}

Offset ShardPartition::high_watermark() const {
  return Offset(high_watermark_.load(std::memory_order_acquire));
}

std::string ShardPartition::SnapshotState() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  return EncodeProducerSnapshot(states_, transactions_, std::max(high_watermark(), states_end_));
}

// The leader's state lacks the transactions before its log. So the old log keeps its own state
// until the disk has replaced it, which may never happen.
consensus::Replica::Owner::BeforeReset ShardPartition::OnReset(Offset start,
                                                               const std::string& state) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  auto snapshot = DecodeProducerSnapshot(state);
  absl::Status status = snapshot.status();
  if (status.ok() && snapshot->end < start) {
    status = absl::DataLossError("the producer state ends before the log begins");
  }
  if (!status.ok()) {
    return [status] { return status; };
  }

  reset_ = std::make_unique<PendingReset>(start, *std::move(snapshot));
  return [fs = dependencies_.fs, directory = replica_->log()->options().directory, start, state] {
    return WriteSnapshotForReset(*fs, directory, start, state);
  };
}

// The replica reports no entry and no commit while the disk works on a reset.
void ShardPartition::FinishReset() {
  if (reset_ == nullptr) return;
  const auto reset = std::exchange(reset_, nullptr);
  ++bytes_since_snapshot_;  // The file may have the leader's state.
  if (replica_->log()->start_offset() < reset->start) return;

  states_ = std::move(reset->producers.states);
  transactions_ = std::move(reset->producers.transactions);
  states_end_ = reset->producers.end;
  snapshot_end_ = reset->start;
  uncommitted_.clear();
  PublishTransactions();
}

void ShardPartition::OnLeader(NodeId leader) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  leader_ = leader;
  ++leader_changes_;
  dependencies_.counters->leader_changes.fetch_add(1, std::memory_order_release);
  if (leader.value() == 0 && !(readers_.empty() && committed_readers_.empty())) EndReadersLater();
  if (dependencies_.on_leader) dependencies_.on_leader(leader);
}

void ShardPartition::ChangeSettings(TopicSettings changed) {
  const BatchRules rules = BatchRulesOf(changed);
  const TopicSettings settings = WithoutKept(std::move(changed), dependencies_.group);
  {
    base::MutexLock lock(mutex_);
    batch_rules_ = rules;
    if (settings_ == settings) return;
    settings_ = settings;
    compacted_ = IsCompacted(settings);
    may_lack_records_ = MayLackRecords(settings);
  }
  dependencies_.loop->Post([self = shared_from_this(), settings] {
    // Records that a failing disk has kept must not be removed by settings that no longer apply.
    self->trim_.expired_before = Offset();
    self->WatchSizeLimit(settings);
    self->ApplySegmentLimits();
  });
}

// A closed log rejects the change, and is opened again with its old limits.
void ShardPartition::ApplySegmentLimits() {
  if (!CheckOpen().ok()) return;
  const TopicSettings now = settings();
  replica_->RunOnLog(
      [bytes = static_cast<uint64_t>(now.segment_bytes), ms = now.segment_ms](log::Log& log) {
        log.SetLimits(bytes, ms);
        return absl::OkStatus();
      },
      [self = shared_from_this()](const absl::Status& status) {
        if (status.ok()) return;
        self->dependencies_.loop->PostAfter(kLimitsRetryNs, [weak = std::weak_ptr(self)] {
          if (const auto partition = weak.lock()) partition->ApplySegmentLimits();
        });
      });
}

void ShardPartition::DropWaiting() {
  std::vector<Request> arrived;
  {
    const base::MutexLock lock(arrived_mutex_);
    arrived.swap(arrived_);
  }
  const auto gathered = std::exchange(gathered_, {});
  const auto held = std::exchange(held_, {});
  const auto waiters = std::exchange(waiters_, {});
  readers_.Drop();
  committed_readers_.Drop();
  paused_readers_.Drop();
  replica_->DropWaiting();
}

void ShardPartition::Stop(absl::Status reason, absl::AnyInvocable<void(absl::Status)> done) {
  {
    base::MutexLock lock(mutex_);
    closed_ = reason;
  }
  dependencies_.loop->Post([self = shared_from_this(), reason = std::move(reason),
                            done = std::move(done)]() mutable {
    self->readers_.NotifyUpTo(self->readers_.NewId(), reason);
    self->committed_readers_.NotifyUpTo(self->readers_.NewId(), reason);
    self->paused_readers_.NotifyUpTo(self->readers_.NewId(), reason);
    self->ReleaseHeld(reason);
    self->PlaceGathered();
    self->CountProducerBytes(0);
    self->trim_duty_.Cancel();
    self->snapshot_duty_.Cancel();
    const bool saves = self->bytes_since_snapshot_ > 0 && self->transactions_.complete();
    self->replica_->Stop(
        saves ? self->SnapshotProducersUnlessFull(self->committed_end()) : nullptr,
        [self, done = std::move(done)](absl::Status status) mutable { done(std::move(status)); });
  });
}

}  // namespace cairn::broker

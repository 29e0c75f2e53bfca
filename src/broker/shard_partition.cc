// ShardPartition: settings, retention and shutdown. shard_produce.cc has the write
// path, and shard_reads.cc the read path.
#include "broker/shard_partition.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "broker/compaction_settings.h"
#include "broker/producer_snapshot.h"
#include "env/ownership.h"

namespace cairn::broker {
namespace {

// Drops the texts, which BatchRules and segment_ms have taken in.
TopicSettings WithoutKept(TopicSettings settings, GroupId group) {
  settings.segment_ms = RollAfterMs(settings, group);
  settings.kept.clear();
  return settings;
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
      counted_offset_(producers.end) {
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

// Until the disk has reset the log, readers see the old log up to the old high watermark.
// OnCommitted then reports the new one.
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
  states_ = std::move(snapshot->states);
  transactions_ = std::move(snapshot->transactions);
  publish_at_ = start;
  states_end_ = snapshot->end;
  snapshot_end_ = snapshot->end;
  uncommitted_.clear();
  return [fs = dependencies_.fs, directory = replica_->log()->options().directory, state] {
    return WriteProducerSnapshot(*fs, directory, state);
  };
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
    self->replica_->RunOnLog(
        [settings](log::Log& log) {
          log.SetLimits(static_cast<uint64_t>(settings.segment_bytes), settings.segment_ms);
          return absl::OkStatus();
        },
        [](const absl::Status&) {});
  });
}

void ShardPartition::DeleteBefore(Offset offset) {
  uint64_t before = deleted_before_.load(std::memory_order_relaxed);
  while (before < offset.value() &&
         !deleted_before_.compare_exchange_weak(before, offset.value())) {
  }
  if (before < offset.value()) RemoveDeleted();
}

// A committed deletion needs no confirmation.
void ShardPartition::RemoveDeleted() {
  ApplyRetention({.deleted_before = deleted_before()}, Offset(UINT64_MAX));
}

void ShardPartition::ChooseExpired(const log::RetentionPolicy& policy,
                                   absl::AnyInvocable<void(Offset)> done) {
  dependencies_.loop->Post([self = shared_from_this(), policy, then = std::move(done)]() mutable {
    if (!self->CheckOpen().ok()) return then(Offset());
    self->ExpireProducers();
    const Offset first = self->replica_->log()->first().offset;
    if (self->has_transactions()) self->ForgetAbortedBefore(first);
    if (self->deleted_before() > first) self->RemoveDeleted();
    const auto chosen = std::make_shared<Offset>();  // by the log's writer
    self->replica_->RunOnLog(
        [policy, chosen, limit = self->high_watermark()](log::Log& log) {
          CAIRN_RETURN_IF_ERROR(log.ApplyRetention(policy, Offset()));  // only rolls
          if (const Offset start = log.RetentionStart(policy, limit); start > log.start_offset())
            *chosen = start;
          return absl::OkStatus();
        },
        // After a failure nothing is chosen, and the next pass tries again.
        [chosen, answer = std::move(then)](const absl::Status&) mutable { answer(*chosen); });
  });
}

void ShardPartition::ApplyRetention(const log::RetentionPolicy& policy, Offset below) {
  dependencies_.loop->Post([self = shared_from_this(), policy, below] {
    if (!self->CheckOpen().ok()) return;
    const Offset limit = std::min(below, self->high_watermark());
    // The producer states depend on the batches after the snapshot. Retention removes those only
    // after a newer snapshot.
    auto more = std::make_shared<bool>(false);
    self->replica_->RunOnLog(
        [policy, limit, more, covered = std::min(limit, self->snapshot_end_)](log::Log& log) {
          CAIRN_RETURN_IF_ERROR(log.ApplyRetention(policy, covered));
          *more = log.RetentionStart(policy, limit) > log.start_offset();
          return absl::OkStatus();
        },
        // After a failure the log is unchanged, or has failed and the replica notices. The next
        // round tries again.
        [self, policy, limit, more](const absl::Status&) {
          if (!*more || !self->CheckOpen().ok()) return;
          self->SaveProducers();
          self->replica_->RunOnLog(
              [policy, limit](log::Log& log) { return log.ApplyRetention(policy, limit); },
              [](const absl::Status&) {});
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
  replica_->DropWaiting();
}

void ShardPartition::Stop(absl::Status reason, absl::AnyInvocable<void(absl::Status)> done) {
  {
    base::MutexLock lock(mutex_);
    closed_ = reason;
  }
  dependencies_.loop->Post([self = shared_from_this(), reason = std::move(reason),
                            done = std::move(done)]() mutable {
    self->readers_.TellUpTo(self->readers_.NewId(), reason);
    self->committed_readers_.TellUpTo(self->readers_.NewId(), reason);
    self->ReleaseHeld(reason);
    self->PlaceGathered();
    self->CountProducerBytes(0);
    const bool saves = self->bytes_since_snapshot_ > 0 && self->transactions_.complete();
    self->replica_->Stop(
        saves ? self->SnapshotProducers(std::max(self->high_watermark(), self->states_end_))
              : nullptr,
        [self, done = std::move(done)](absl::Status status) mutable { done(std::move(status)); });
  });
}

}  // namespace cairn::broker

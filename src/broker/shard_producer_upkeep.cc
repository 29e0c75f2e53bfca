// ShardPartition: when the producer states are saved, and how much memory they keep. On the loop.
#include <algorithm>
#include <utility>

#include "broker/shard_partition.h"

namespace cairn::broker {
namespace {

// A restart after a kill reads the log from the last snapshot on. So there is one after this many
// bytes, and after this time for a log that has grown by more than a snapshot costs.
constexpr uint64_t kSnapshotIntervalBytes = 64 << 20;
constexpr int64_t kSnapshotDelayNs = 10'000'000'000;
constexpr uint64_t kLeastSnapshotGainBytes = 256 << 10;
constexpr uint64_t kSnapshotGainFactor = 8;
// A snapshot takes two syncs, which compete with writes. So a node's partitions take turns.
constexpr int64_t kSnapshotTurnNs = 200'000'000;

// Reserves the node's first free turn from `earliest_ns` on.
int64_t ReserveSnapshotTurn(std::atomic<int64_t>& next_ns, int64_t earliest_ns) {
  int64_t free_ns = next_ns.load();
  while (
      !next_ns.compare_exchange_weak(free_ns, std::max(free_ns, earliest_ns) + kSnapshotTurnNs)) {
  }
  return std::max(free_ns, earliest_ns);
}

}  // namespace

// Returns an operation that saves the producer states at `end`, the high watermark, beside the log.
consensus::Replica::LogOperation ShardPartition::SnapshotProducers(Offset end) {
  std::string snapshot = EncodeProducerSnapshot(states_, transactions_, end);
  snapshot_bytes_ = snapshot.size();
  return [fs = dependencies_.fs, end, encoded = std::move(snapshot)](log::Log& log) {
    // A reset has come first, and has stored a later state.
    if (log.start_offset() > end) return absl::OkStatus();
    return WriteProducerSnapshot(*fs, log.options().directory, encoded);
  };
}

consensus::Replica::LogOperation ShardPartition::SnapshotProducersUnlessFull(Offset end) {
  return [fs = dependencies_.fs, &reserve = dependencies_.counters->raft.reserve,
          save = SnapshotProducers(end)](log::Log& log) mutable {
    const bool is_full = reserve.IsFull(*fs, log.options().directory);
    return is_full ? absl::ResourceExhaustedError("the disk is full") : save(log);
  };
}

void ShardPartition::SaveProducers() {
  if (bytes_since_snapshot_ == 0 || !transactions_.complete()) return snapshot_duty_.Cancel();
  bytes_since_snapshot_ = 0;
  const Offset end = committed_end();

  snapshot_duty_.MarkDue();
  auto done = [self = shared_from_this(), end](const absl::Status& status) {
    if (status.ok()) {
      self->snapshot_end_ = std::max(self->snapshot_end_, end);
      return self->snapshot_duty_.Report(status);
    }

    ++self->bytes_since_snapshot_;
    // A full disk is a problem of its own, and later records cause another attempt.
    const bool is_given_up = absl::IsResourceExhausted(status) || !self->CheckOpen().ok();
    if (is_given_up) return self->snapshot_duty_.Cancel();
    self->snapshot_duty_.Report(status);
    if (!self->snapshot_planned_) self->SaveProducersAfter(kSnapshotDelayNs);
  };
  replica_->RunOnLog(SnapshotProducersUnlessFull(end), std::move(done));
}

void ShardPartition::SaveProducersWhenDue() {
  if (bytes_since_snapshot_ >= kSnapshotIntervalBytes) return SaveProducers();
  const uint64_t least_bytes =
      std::max(kLeastSnapshotGainBytes, kSnapshotGainFactor * snapshot_bytes_);
  if (bytes_since_snapshot_ < least_bytes || snapshot_planned_) return;

  const int64_t now_ns = dependencies_.clock->MonotonicNs();
  const int64_t turn_ns =
      ReserveSnapshotTurn(dependencies_.counters->next_snapshot_ns, now_ns + kSnapshotDelayNs);
  SaveProducersAfter(turn_ns - now_ns);
}

void ShardPartition::SaveProducersAfter(int64_t delay_ns) {
  snapshot_planned_ = true;
  dependencies_.loop->PostAfter(delay_ns, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr || !self->CheckOpen().ok()) return;
    self->snapshot_planned_ = false;
    self->SaveProducers();
  });
}

void ShardPartition::ExpireProducers() {
  const bool is_short =
      dependencies_.counters->producer_state_bytes.load() > dependencies_.producer_state_bytes;
  states_.Expire(dependencies_.clock->MonotonicNs() / 1'000'000,
                 is_short ? ProducerStates::Memory::kShort : ProducerStates::Memory::kAmple);
  CountProducerBytes(states_.memory_bytes());
}

void ShardPartition::CountProducerBytes(size_t bytes) {
  // The difference wraps around when it is negative.
  dependencies_.counters->producer_state_bytes += bytes - counted_producer_bytes_;
  counted_producer_bytes_ = bytes;
}

}  // namespace cairn::broker

// ShardPartition: transaction markers, and what other threads see of the partition's transactions.
#include <algorithm>
#include <limits>
#include <utility>

#include "base/error_info.h"
#include "base/strings.h"
#include "broker/shard_partition.h"
#include "env/ownership.h"
#include "log/transaction_marker.h"

namespace cairn::broker {

std::optional<Offset> ShardPartition::PrepareMarker(log::Batch& request, Offset next) const {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  const TransactionStates::Producer producer = transactions_.Appended(request.producer_id);
  log::TransactionMarker marker{.commit = request.transaction.role == log::TransactionRole::kCommit,
                                .coordinator_epoch = request.transaction.coordinator_epoch,
                                .number = request.transaction.number};
  int16_t epoch = request.producer_epoch;

  if (request.transaction.role == log::TransactionRole::kAbortHanging) {
    const bool is_still_open =
        producer.open && producer.open->first == Offset(static_cast<uint64_t>(marker.number));
    if (!is_still_open) return next;
    marker.number = producer.last ? producer.last->number : 0;
    epoch = producer.open->epoch;
    if (epoch < std::numeric_limits<int16_t>::max()) ++epoch;
  } else if (producer.last && producer.last->number >= marker.number) {
    return producer.last->offset + 1;
  }
  if (batch_rules().is_mirror) return next;  // Its offsets belong to its source.
  if (producer.open) marker.first_offset = producer.open->first;

  // The marker looks like the producer's last batch: it fences older epochs, and its sequence is
  // the one before the producer's next.
  int32_t sequence = std::numeric_limits<int32_t>::max();
  if (const auto last = states_.PositionOf(request.producer_id); last && last->epoch >= epoch) {
    epoch = last->epoch;
    sequence = last->last_sequence;
  }

  const int64_t id = request.producer_id;
  request = log::MakeMarkerBatch(marker, dependencies_.clock->WallMs());
  request.producer_id = id;
  request.producer_epoch = epoch;
  request.base_sequence = sequence;
  return std::nullopt;
}

// kafkajs gives the sequence of a failed batch to the next one, also after an abort. If the failed
// batch was stored, the next one is no retry of it.
absl::Status ShardPartition::CheckSameTransaction(const log::Batch& batch, Offset stored) const {
  if (batch.transaction.role == log::TransactionRole::kNone) return absl::OkStatus();
  const auto marker = transactions_.Appended(batch.producer_id).last;
  const bool is_of_earlier_transaction =
      marker && stored <= marker->offset && marker->number < batch.transaction.number;
  if (!is_of_earlier_transaction) return absl::OkStatus();

  return base::MakeError(
      absl::StatusCode::kFailedPrecondition,
      base::StrCat("producer ", batch.producer_id, " has used sequence ", batch.base_sequence,
                   " in an earlier transaction; abort, and initialize the producer again"),
      base::reason::kOutOfOrderSequence, {{"sequence", base::StrCat(batch.base_sequence)}});
}

// The aborted transactions come first: a reader takes them after the end that it reads to.
void ShardPartition::PublishTransactions() {
  {
    const base::MutexLock lock(mutex_);
    aborted_ = transactions_.aborted();
    uncertain_ = transactions_.uncertain();
    oldest_transaction_ = transactions_.oldest();
  }

  has_transactions_.store(transactions_.used());
  damaged_from_.store(transactions_.damaged_from().value_or(Offset(UINT64_MAX)).value());
  unstable_from_.store(transactions_.unstable_from().value_or(Offset(UINT64_MAX)).value());
}

std::vector<OpenTransaction> ShardPartition::uncertain() const {
  if (damaged_from_.load() == UINT64_MAX) return {};
  const base::MutexLock lock(mutex_);
  return uncertain_;
}

Offset ShardPartition::decided_end() const {
  const Offset stable = stable_end();
  return std::min(stable, Offset(damaged_from_.load()));
}

Offset ShardPartition::stable_end() const {
  // The high watermark is read first, because it changes last.
  const Offset committed = high_watermark();
  return std::min(committed, Offset(unstable_from_.load()));
}

LogEnds ShardPartition::ends() const {
  const Offset start = log_start();
  const Offset stable = std::max(stable_end(), start);
  return {.high_watermark = std::max(high_watermark(), stable),
          .last_stable = stable,
          .readable = std::clamp(Offset(readable_end_.load()), start, stable)};
}

log::SharedAborted ShardPartition::aborted() const {
  if (!has_transactions_.load()) return nullptr;
  const base::MutexLock lock(mutex_);
  return aborted_;
}

std::optional<OpenTransaction> ShardPartition::oldest_transaction() const {
  const base::MutexLock lock(mutex_);
  return oldest_transaction_;
}

void ShardPartition::DescribeProducers(absl::AnyInvocable<void(Producers)> done) {
  dependencies_.loop->Post([self = shared_from_this(), then = std::move(done)]() mutable {
    Producers all{.positions = self->states_.Positions(),
                  .open = self->transactions_.open(),
                  .last_markers = self->transactions_.last_markers()};
    for (const ProducerStates::Position& position : all.positions) {
      if (self->transactions_.Appended(position.producer).last) {
        all.transactional.push_back(position.producer);
      }
    }
    then(std::move(all));
  });
}

void ShardPartition::ForgetAbortedBefore(Offset offset) {
  dependencies_.loop->Post([self = shared_from_this(), offset] {
    const bool has_dropped = self->transactions_.DropAbortedBefore(offset);
    if (has_dropped) self->PublishTransactions();
  });
}

}  // namespace cairn::broker

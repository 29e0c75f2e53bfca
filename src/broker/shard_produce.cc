// ShardPartition's write path, from the producer's call to the answer. Produce runs on any thread
// and makes the checks that need no order. The rest runs on the shard's loop.
#include <algorithm>
#include <utility>

#include "base/debug_check.h"
#include "base/error_info.h"
#include "base/outcome.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/shard_partition.h"
#include "env/ownership.h"
#include "env/scope.h"

namespace cairn::broker {
namespace {

// While this many waves are on their way to the disks, new requests wait and form the next wave. A
// Raft step, a message to each follower and a round of the disks cost as much for one small request
// as for many. With two waves, the disks have the next wave when they finish one. Requests to an
// idle partition never wait, nor do requests that fill a wave.
constexpr size_t kWavesUnderWay = 2;
constexpr uint64_t kWaveBytes = 64 << 10;
constexpr size_t kWaveRequests = 1024;

}  // namespace

absl::Status ShardPartition::CheckRequest(Request& request, int64_t now_ms) {
  // No limit of the topic or the node may keep a transaction open.
  if (request.batch.transaction.is_marker()) return CheckOpen();

  const BatchRules rules = batch_rules();
  log::Batch& batch = request.batch;
  // A clock that may be wrong must not refuse producers.
  const bool clock_is_right = dependencies_.clock->ExpiryMs().has_value();
  std::optional<SchemaUseCollector> schemas;
  if (rules.schemas.any() && !batch.is_copy) schemas.emplace(rules.schemas);
  CAIRN_RETURN_IF_ERROR(AdmitBatch(rules, request.expected_offset.has_value(),
                                   clock_is_right ? std::optional(now_ms) : std::nullopt, batch,
                                   schemas ? &*schemas : nullptr));
  request.needs_append_time = rules.append_time;

  const uint64_t inflight = dependencies_.counters->inflight_bytes.load(std::memory_order_relaxed);
  if (inflight + batch.records.size() > dependencies_.max_inflight_bytes) {
    return base::MakeError(
        absl::StatusCode::kResourceExhausted,
        base::StrCat("the broker has ", inflight, " bytes of requests in flight, and its limit is ",
                     dependencies_.max_inflight_bytes, "; try again later"),
        base::reason::kOverloaded);
  }

  if (dependencies_.write_shares != nullptr && !batch.sender.name.empty()) {
    CAIRN_ASSIGN_OR_RETURN(request.waiter.share,
                           dependencies_.write_shares->Take(batch.sender, batch.records.size()));
  }

  if (schemas) {
    CAIRN_ASSIGN_OR_RETURN(std::vector<SchemaUse> uses, std::move(*schemas).Finish());
    CAIRN_RETURN_IF_ERROR(CheckSchemas(std::move(uses), request));
  }
  return CheckOpen();
}

absl::Status ShardPartition::CheckSchemas(std::vector<SchemaUse> uses, Request& request) {
  const auto registry = dependencies_.schemas != nullptr ? dependencies_.schemas->Get() : nullptr;
  if (registry == nullptr) {
    return base::MakeError(absl::StatusCode::kUnavailable,
                           "the node's schema registry is not running; try again",
                           base::reason::kNotLeader);
  }
  std::erase_if(uses,
                [&](const SchemaUse& use) { return registry->Allows(dependencies_.topic, use); });
  if (uses.empty()) return absl::OkStatus();

  request.schemas = std::make_shared<std::optional<absl::Status>>();
  const auto resume = [weak = weak_from_this(), verdict = request.schemas](absl::Status status) {
    *verdict = std::move(status);
    if (const auto self = weak.lock()) self->GatherArrived();
  };
  registry->Confirm(dependencies_.topic, std::move(uses), env::On(*dependencies_.loop, resume));
  return absl::OkStatus();
}

void ShardPartition::ReleaseHeld(const absl::Status& give_up) {
  for (; !held_.empty(); held_.pop_front()) {
    Request& request = held_.front();
    if (request.schemas != nullptr && request.waiter.result.ok()) {
      if (!request.schemas->has_value() && give_up.ok()) return;
      if (absl::Status verdict = request.schemas->value_or(give_up); !verdict.ok()) {
        request.waiter.result = std::move(verdict);
      }
    }
    gathered_bytes_ += request.waiter.bytes;
    gathered_.push_back(std::move(request));
  }
}

void ShardPartition::Produce(log::Batch batch, std::optional<Offset> expected_offset,
                             ProduceCallback done) {
  Request request;
  request.batch = std::move(batch);
  request.expected_offset = expected_offset;
  Waiter& waiter = request.waiter;
  waiter.done = std::move(done);
  waiter.start_ns = dependencies_.clock->MonotonicNs();
  waiter.records = request.batch.record_count;
  const int64_t now_ms = dependencies_.clock->WallMs();
  // The caller's thread checks the batch, so that the shard does only the work that needs order. An
  // error still passes through the shard, so that answers keep the order of the calls.
  if (absl::Status status = CheckRequest(request, now_ms); !status.ok()) {
    waiter.result = std::move(status);
  } else {
    waiter.bytes = request.batch.records.size();
    dependencies_.counters->inflight_bytes.fetch_add(waiter.bytes, std::memory_order_relaxed);
    waiter.result = ProduceResult{Offset(), now_ms, false};
  }

  {
    const base::MutexLock lock(arrived_mutex_);
    arrived_.push_back(std::move(request));
    // Requests that arrive before the loop takes them are proposed together.
    if (gathers_soon_) return;
    gathers_soon_ = true;
  }
  dependencies_.loop->Relay([self = shared_from_this()] { self->GatherArrived(); });
}

void ShardPartition::GatherArrived() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  std::vector<Request> arrived;
  {
    const base::MutexLock lock(arrived_mutex_);
    gathers_soon_ = false;
    arrived.swap(arrived_);
  }

  for (Request& request : arrived) {
    if (request.schemas != nullptr || !held_.empty()) {
      held_.push_back(std::move(request));
      continue;
    }
    gathered_bytes_ += request.waiter.bytes;
    gathered_.push_back(std::move(request));
  }

  if (!held_.empty()) ReleaseHeld(CheckOpen());
  const bool disks_are_busy = waves_.size() >= kWavesUnderWay;
  const bool fills_wave = gathered_bytes_ >= kWaveBytes || gathered_.size() >= kWaveRequests;
  if (disks_are_busy && !fills_wave) return;
  PlaceGathered();
}

// It is called from within the replica, which accepts no proposal at that time.
void ShardPartition::PlaceSoon() {
  if (placing_soon_) return;
  placing_soon_ = true;
  dependencies_.loop->Post([self = shared_from_this()] {
    self->placing_soon_ = false;
    self->PlaceGathered();
  });
}

void ShardPartition::PlaceGathered() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (gathered_.empty()) return;

  gathered_bytes_ = 0;
  const Offset first = replica_->next_offset();
  Wave wave{.next = first, .has_room = replica_->CheckProposable(gathered_.size()).ok()};
  std::vector<Proof> proofs;
  std::vector<Request> requests = std::exchange(gathered_, {});
  for (Request& request : requests) {
    PlaceOrReject(request, wave);
    if (request.waiter.proof != nullptr) proofs.push_back(request.waiter.proof);
    waiters_.push_back(std::move(request.waiter));
  }

  if (!wave.batches.empty()) {
    if (const absl::Status proposed = replica_->Propose(wave.batches); !proposed.ok()) {
      OnTruncated(first);
      Fail(first, proposed);
    } else {
      waves_.push_back(wave.next);
    }
  }

  // A refusal is final. A deposed leader may refuse a batch because it lacks the one before, which
  // the new leader has. So this node proves that it leads before it refuses.
  for (const Proof& proof : proofs) {
    replica_->ReadBarrier([self = shared_from_this(), proof](absl::Status status) {
      *proof = std::move(status);
      self->Answer();
    });
  }
  Answer();
}

void ShardPartition::PlaceOrReject(Request& request, Wave& wave) {
  Waiter& waiter = request.waiter;
  if (!waiter.result.ok()) return;
  const log::ChainPosition position = request.batch.chain;
  const auto until = Place(request, wave);
  if (until.ok()) {
    chains_.Note(position, waiter.start_ns);
    waiter.until = *until;
    return;
  }

  waiter.result = WithLossHint(until.status());
  const bool is_transient =
      absl::IsUnavailable(until.status()) || absl::IsResourceExhausted(until.status());
  if (!is_transient || base::HasReason(until.status(), base::reason::kQuotaExceeded)) {
    waiter.proof = std::make_shared<std::optional<absl::Status>>();
  }
}

// Gives the batch a new offset, or finds the offset of its first try. Returns the offset that must
// be committed before the answer.
absl::StatusOr<Offset> ShardPartition::Place(Request& request, Wave& wave) {
  auto& [batch, expected_offset, waiter, needs_append_time, schemas] = request;
  CAIRN_RETURN_IF_ERROR(CheckOpen());
  // Check leadership before sequences and offsets. A follower may know too little of them, and its
  // entries may be replaced while the request waits.
  if (!wave.has_room) {
    CAIRN_RETURN_IF_ERROR(replica_->CheckProposable(wave.batches.size() + 1));
  }
  CAIRN_RETURN_IF_ERROR(chains_.Check(batch.chain));
  CAIRN_RETURN_IF_ERROR(CheckRecovered(batch));

  if (batch.transaction.is_marker()) {
    if (const auto until = PrepareMarker(batch, wave.next)) return *until;
  } else if (batch.producer_id != log::kNoProducerId) {
    using Transaction = ProducerStates::Transaction;
    const bool is_open = batch.transaction.role != log::TransactionRole::kNone &&
                         transactions_.Appended(batch.producer_id).open.has_value();
    CAIRN_ASSIGN_OR_RETURN(const auto stored,
                           states_.Check(batch, is_open ? Transaction::kOpen : Transaction::kNone));
    if (stored) {
      CAIRN_RETURN_IF_ERROR(CheckSameTransaction(batch, stored->base_offset));
      waiter.result->base_offset = stored->base_offset;
      waiter.result->duplicate = true;
      return stored->end_offset;
    }
    CAIRN_RETURN_IF_ERROR(transactions_.Check(batch));
  }

  if (expected_offset && *expected_offset != wave.next) {
    return base::MakeError(absl::StatusCode::kFailedPrecondition,
                           base::StrCat("the next offset is ", wave.next.value(),
                                        ", not the expected ", expected_offset->value()),
                           base::reason::kUnexpectedOffset,
                           {{"actual_offset", base::StrCat(wave.next.value())},
                            {"expected_offset", base::StrCat(expected_offset->value())}});
  }

  // A retry of a stored batch has its answer by now, and no quota may keep a transaction open.
  if (dependencies_.admit_append && !batch.transaction.is_marker()) {
    CAIRN_RETURN_IF_ERROR(dependencies_.admit_append(batch));
  }
  if (needs_append_time) {
    // The clock is read here, so that timestamps have the order of the offsets.
    waiter.result->timestamp_ms = dependencies_.clock->WallMs();
    batch.base_timestamp_ms = waiter.result->timestamp_ms;
    batch.max_timestamp_ms = waiter.result->timestamp_ms;
  }

  if (batch.trace.sampled) TraceWait(batch.trace, waiter.start_ns);
  // The replica fills in the index and the term.
  wave.batches.push_back(log::MakeBatchEntry(std::move(batch), Index(), Term(), wave.next));
  const log::EntryHeader& header = wave.batches.back().header;
  states_.Note(header);
  transactions_.Note(wave.batches.back(), waiter.result->timestamp_ms);
  uncommitted_.push_back(header);
  waiter.result->base_offset = header.base_offset;
  wave.next = header.end_offset();
  return wave.next;
}

// Traces the time in the shard's queue, from the call until the batch has its offset.
void ShardPartition::TraceWait(const base::TraceContext& trace, int64_t start_ns) const {
  if (dependencies_.tracer == nullptr) return;
  dependencies_.tracer->End({.name = "batch wait",
                             .context = dependencies_.tracer->ChildOf(trace),
                             .parent = trace.span_id,
                             .start_ns = start_ns,
                             .end_ns = dependencies_.clock->MonotonicNs()});
}

// Answers the committed requests at the front of the queue, in the order of the calls.
void ShardPartition::Answer() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  // In a call from a callback, the outer loop continues.
  if (answering_) return;
  answering_ = true;

  const Offset committed = high_watermark();
  const int64_t now_ns = waiters_.empty() ? 0 : dependencies_.clock->MonotonicNs();
  while (!waiters_.empty()) {
    const Waiter& next = waiters_.front();
    const bool awaits_commit = next.result.ok() && next.until > committed;
    const bool awaits_proof = next.proof != nullptr && !next.proof->has_value();
    if (awaits_commit || awaits_proof) break;

    Waiter waiter = std::move(waiters_.front());
    waiters_.pop_front();
    if (waiter.proof != nullptr && !(*waiter.proof)->ok()) waiter.result = **waiter.proof;
    dependencies_.counters->inflight_bytes.fetch_sub(waiter.bytes, std::memory_order_relaxed);
    waiter.share.reset();
    Count(waiter, now_ns);

    CAIRN_DCHECK(!waiter.result.ok() || waiter.result->base_offset <= committed,
                 "only a committed batch is acknowledged");
    waiter.done(std::move(waiter.result));
  }
  answering_ = false;
}

void ShardPartition::Count(const Waiter& waiter, int64_t now_ns) {
  if (!waiter.result.ok()) return;
  dependencies_.counters->produce_ns.Observe(now_ns - waiter.start_ns);
  if (waiter.result->duplicate) return;
  counters_.produced_records.Add(waiter.records);
  counters_.produced_bytes.Add(waiter.bytes);
}

void ShardPartition::OnCommitted(Offset high_watermark) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  CAIRN_DCHECK(high_watermark >= this->high_watermark(), "the high watermark only rises");
  NodeCounters& counters = *dependencies_.counters;
  FinishReset();

  bool publishes = false;
  while (!uncommitted_.empty() && uncommitted_.front().end_offset() <= high_watermark) {
    const log::EntryHeader& header = uncommitted_.front();
    bytes_since_snapshot_ += log::kEntryHeaderBytes + header.body_bytes;
    trim_.unchecked_bytes += log::kEntryHeaderBytes + header.body_bytes;
    if (header.base_offset >= counted_offset_) {
      counters.records_appended.fetch_add(header.records_left(), std::memory_order_relaxed);
      counters.bytes_appended.fetch_add(header.body_bytes, std::memory_order_relaxed);
    }
    if (header.base_offset >= states_end_) {
      states_.Commit(header);
      const bool has_changed = transactions_.Commit(header);
      if (has_changed) publishes = true;
    }
    uncommitted_.pop_front();
  }

  if (publishes) PublishTransactions();
  if (transactions_.used()) readable_end_.store(transactions_.readable_end().value());
  high_watermark_.store(high_watermark.value(), std::memory_order_release);
  while (!waves_.empty() && waves_.front() <= high_watermark) waves_.pop_front();
  if (waves_.size() < kWavesUnderWay && !gathered_.empty()) PlaceSoon();

  Answer();
  readers_.Wake(high_watermark);
  committed_readers_.Wake(stable_end());
  SaveProducersWhenDue();
  CheckSizeWhenDue();
}

void ShardPartition::OnAppended(std::span<const log::Entry> batches) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  FinishReset();
  for (const log::Entry& entry : batches) {
    if (entry.header.kind != log::EntryKind::kBatch) continue;
    if (entry.header.base_offset >= states_end_) {
      states_.Note(entry.header);
      if (entry.header.transactional()) transactions_.Note(entry, dependencies_.clock->WallMs());
    }
    uncommitted_.push_back(entry.header);
  }
}

void ShardPartition::OnTruncated(Offset from) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  chains_.Clear();
  transactions_.Truncate(from);
  while (!uncommitted_.empty() && uncommitted_.back().base_offset >= from) {
    states_.Forget(uncommitted_.back());
    uncommitted_.pop_back();
  }
}

void ShardPartition::OnAbandoned(const absl::Status& error) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  waves_.clear();
  if (!gathered_.empty()) PlaceSoon();
  Fail(high_watermark(), base::WithUnknownOutcome(error));
  Answer();
}

void ShardPartition::GiveUpWaiting(const absl::Status& why) {
  dependencies_.loop->Post([self = shared_from_this(), error = base::WithUnknownOutcome(why)] {
    self->ReleaseHeld(error);
    self->gathered_bytes_ = 0;

    std::vector<Request> requests = std::exchange(self->gathered_, {});
    for (Request& request : requests) {
      if (request.waiter.result.ok()) request.waiter.result = error;
      self->waiters_.push_back(std::move(request.waiter));
    }

    self->Fail(self->high_watermark(), error);
    self->Answer();
  });
}

// Requests that wait for more than `from` to be committed get `error`.
void ShardPartition::Fail(Offset from, const absl::Status& error) {
  chains_.Clear();
  for (Waiter& waiter : waiters_) {
    if (waiter.result.ok() && waiter.until > from) waiter.result = error;
  }
}

}  // namespace cairn::broker

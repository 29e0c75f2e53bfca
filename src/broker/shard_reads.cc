// ShardPartition's read path. The functions of Partition run on any thread, the others on the
// shard's loop.
#include <algorithm>
#include <utility>

#include "base/debug_check.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "broker/shard_partition.h"
#include "env/ownership.h"
#include "env/scope.h"
#include "log/bulk_step.h"

namespace cairn::broker {
namespace {

// An election takes about a second. The wait stays below three seconds, because clients treat a
// longer stream as a working connection and would retry forever.
constexpr env::Polling kEndPolling{.interval_ns = 20'000'000, .timeout_ns = 2'000'000'000};

// How long a reader at the tail waits on a replica that hears no leader: a few elections. Clients
// must take this wait for a working connection, so that they keep following a partition without a
// leader.
constexpr int64_t kLeaderlessReadNs = 4'000'000'000;

// Ends `entries` before the first batch of an uncertain transaction. Errors: DATA_LOSS if that
// leaves none.
absl::Status StopAtUncertain(const std::vector<OpenTransaction>& uncertain,
                             const std::string& directory, std::vector<log::Entry>& entries) {
  for (const OpenTransaction& transaction : uncertain) {
    const auto batch = std::ranges::find_if(entries, [&](const log::Entry& entry) {
      return entry.header.producer_id == transaction.producer &&
             entry.header.base_offset >= transaction.first &&
             entry.header.base_offset < transaction.end;
    });

    if (batch == entries.begin() && batch != entries.end()) {
      return log::DamageError({.file = directory,
                               .first_offset = batch->header.base_offset,
                               .end_offset = batch->header.end_offset(),
                               .what = "later damage hides whether this transaction committed"});
    }
    entries.erase(batch, entries.end());
  }
  return absl::OkStatus();
}

}  // namespace

FetchResult ShardPartition::Bounds(Isolation isolation) const {
  FetchResult bounds;
  bounds.log_start = log_start();
  // The high watermark may lag behind the log's start: the disk has just reset the log and
  // OnCommitted is still to come, or this replica lacks deleted records, which are committed.
  const Offset end = isolation == Isolation::kCommitted ? stable_end() : high_watermark();
  bounds.high_watermark = std::max(end, bounds.log_start);
  return bounds;
}

absl::Status ShardPartition::OffsetOutOfRange(Offset asked) const {
  const FetchResult bounds = Bounds();
  return OutOfLog(asked, bounds.log_start, bounds.high_watermark);
}

absl::StatusOr<FetchResult> ShardPartition::ReadNow(Offset from, size_t max_bytes,
                                                    ReadSource source) {
  return ReadNow(from, max_bytes, source, Isolation::kUncommitted);
}

absl::StatusOr<FetchResult> ShardPartition::ReadNow(Offset from, size_t max_bytes,
                                                    ReadSource source, Isolation isolation) {
  CAIRN_RETURN_IF_ERROR(CheckOpen());
  const auto log = replica_->log();
  FetchResult result = Bounds(isolation);
  result.from = from;

  const bool is_beyond_end = from > std::max(result.high_watermark, high_watermark());
  if (is_beyond_end || from < result.log_start) {
    // A reader that has seen lost records must keep its position, which the gap will cover.
    if (from > result.high_watermark) CAIRN_RETURN_IF_ERROR(CheckGapCommitted());
    return OffsetOutOfRange(from);
  }
  if (from >= result.high_watermark) return result;

  const std::vector<OpenTransaction> undecided = uncertain();
  const log::SharedAborted hidden = isolation == Isolation::kCommitted ? aborted() : nullptr;
  auto cached = log->ReadCached(from, result.high_watermark, max_bytes);
  if (cached.has_value() && !cached->empty()) {
    result.entries = *std::move(cached);
  } else if (source == ReadSource::kMemory) {
    result.needs_disk = true;
    return result;
  } else {
    const bool is_strict = source == ReadSource::kDiskIfFits;
    const absl::Status read = ReadFiles(
        *log, max_bytes, is_strict ? log::FirstEntry::kIfFits : log::FirstEntry::kAlways, result);
    result.too_large = is_strict && absl::IsResourceExhausted(read);
    if (result.too_large) return result;
    // Retention has removed the records meanwhile.
    if (absl::IsOutOfRange(read)) return OffsetOutOfRange(from);
    CAIRN_RETURN_IF_ERROR(read);
  }

  CAIRN_DCHECK(
      result.entries.empty() || result.entries.back().header.base_offset < result.high_watermark,
      "readers see only committed records");
  if (isolation == Isolation::kCommitted) {
    CAIRN_RETURN_IF_ERROR(StopAtUncertain(undecided, log->options().directory, result.entries));
    log::HideAborted(result.entries, hidden);
  }

  if (result.entries.empty()) result.from = result.high_watermark;
  // Load this after the read, because a pass may have begun meanwhile.
  if (may_lack_records_.load(std::memory_order_relaxed)) {
    result.deletions_before = std::min(Offset(deletions_before_.load()), result.high_watermark);
  }
  return result;
}

absl::Status ShardPartition::ReadFiles(const log::Log& log, size_t max_bytes, log::FirstEntry first,
                                       FetchResult& result) {
  const log::BulkStep step(log);
  const size_t step_bytes = step.Limit(max_bytes);
  auto entries = log.Read(result.from, result.high_watermark, step_bytes, first);
  const bool exceeds_step = step_bytes < max_bytes && absl::IsResourceExhausted(entries.status());
  if (exceeds_step) entries = log.Read(result.from, result.high_watermark, max_bytes, first);
  CAIRN_ASSIGN_OR_RETURN(result.entries, std::move(entries));

  const uint64_t cold_bytes = step.cold_bytes();
  if (cold_bytes == 0 || result.entries.empty()) return absl::OkStatus();
  const base::MutexLock lock(read_credit_mutex_);
  result.pause_ns = step.Charge(
      read_credit_.UncoveredBytes({.log_end = high_watermark().value(),
                                   .count = result.entries.back().header.end_offset() - result.from,
                                   .bytes = cold_bytes},
                                  step.now_ns()));
  return absl::OkStatus();
}

RecordWait ShardPartition::AwaitPause(int64_t pause_ns, Ready ready) {
  const WaitingReaders::Id id = readers_.NewId();
  dependencies_.loop->Post(
      [self = shared_from_this(), pause_ns, id, then = std::move(ready)]() mutable {
        if (absl::Status status = self->CheckOpen(); !status.ok()) return then(std::move(status));
        self->paused_readers_.Add(id, Offset(), std::move(then));
        self->dependencies_.loop->PostAfter(pause_ns, [weak = std::weak_ptr(self), id] {
          if (const auto alive = weak.lock()) alive->paused_readers_.Notify(id, absl::OkStatus());
        });
      });
  return {shared_from_this(), id};
}

void ShardPartition::CountConsumed(uint64_t records, uint64_t bytes) {
  counters_.consumed_records.Add(records);
  counters_.consumed_bytes.Add(bytes);
}

RecordWait ShardPartition::AwaitRecords(Offset from, Ready ready) {
  return AwaitRecords(from, Isolation::kUncommitted, std::move(ready));
}

RecordWait ShardPartition::AwaitRecords(Offset from, Isolation isolation, Ready ready) {
  const WaitingReaders::Id id = readers_.NewId();
  dependencies_.loop->Relay([self = shared_from_this(), from, id,
                             committed = isolation == Isolation::kCommitted,
                             ready = std::move(ready)]() mutable {
    const Offset end = committed ? self->stable_end() : self->high_watermark();
    if (absl::Status status = self->CheckOpen(); !status.ok()) {
      ready(std::move(status));
    } else if (end > from || from < self->log_start()) {
      ready(absl::OkStatus());
    } else {
      WaitingReaders& readers = committed ? self->committed_readers_ : self->readers_;
      readers.Add(id, from, std::move(ready));
      if (self->leader_.value() == 0) self->EndReadersLater();
    }
  });
  return {shared_from_this(), id};
}

void ShardPartition::Cancel(uint64_t wait) {
  dependencies_.loop->Relay([self = shared_from_this(), wait] {
    const absl::Status cancelled = absl::CancelledError("the wait was cancelled");
    self->readers_.Notify(wait, cancelled);
    self->committed_readers_.Notify(wait, cancelled);
    self->paused_readers_.Notify(wait, cancelled);
  });
}

// If this replica still has no leader by then, the readers that wait now are sent to another
// replica. The log may be continuing there.
void ShardPartition::EndReadersLater() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  dependencies_.loop->PostAfter(kLeaderlessReadNs, [weak = weak_from_this(),
                                                    last = readers_.NewId(),
                                                    changes = leader_changes_] {
    const auto self = weak.lock();
    if (self == nullptr || self->leader_changes_ != changes) return;

    const absl::Status stale = base::MakeError(
        absl::StatusCode::kUnavailable,
        "this replica has no contact with a partition leader and may be stale; try another node",
        base::reason::kNotLeader);
    self->readers_.NotifyUpTo(last, stale);
    self->committed_readers_.NotifyUpTo(last, stale);
  });
}

absl::StatusOr<Offset> ShardPartition::Find(LogPlace place) const {
  switch (place.kind) {
    case LogPlace::Kind::kStart:
      return log_start();
    case LogPlace::Kind::kEnd:
      CAIRN_RETURN_IF_ERROR(CheckOpen());
      CAIRN_RETURN_IF_ERROR(replica_->CheckCommitKnown());
      CAIRN_RETURN_IF_ERROR(CheckGapCommitted());
      return high_watermark();
    case LogPlace::Kind::kOffset:
      return place.offset;
    case LogPlace::Kind::kTime:
      break;
  }

  CAIRN_RETURN_IF_ERROR(CheckOpen());
  CAIRN_ASSIGN_OR_RETURN(const Offset found,
                         replica_->log()->OffsetForTimestamp(place.timestamp_ms, high_watermark()));
  return std::max(found, log_start());
}

void ShardPartition::AwaitPlace(LogPlace /*place*/, EndIs end, Ready ready) {
  const bool is_satisfied =
      end == EndIs::kAny || (end == EndIs::kKnown && Find(LogPlace::End()).ok());
  if (is_satisfied) return ready(absl::OkStatus());

  dependencies_.loop->Post([self = shared_from_this(), end, ready = std::move(ready)]() mutable {
    if (end == EndIs::kKnown) return self->AwaitKnownEnd(std::move(ready));
    if (absl::Status status = self->CheckOpen(); !status.ok()) return ready(std::move(status));
    if (!self->awaits_gap()) return self->replica_->ReadBarrier(std::move(ready));
    self->replica_->ReadBarrier([self, then = std::move(ready)](const absl::Status& leads) mutable {
      then(leads.ok() ? self->CheckGapCommitted() : leads);
    });
  });
}

void ShardPartition::AwaitKnownEnd(Ready ready) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  const auto self = shared_from_this();
  env::WaitUntil(
      *dependencies_.loop, kEndPolling,
      [self] { return self->Find(LogPlace::End()).ok() || !self->CheckOpen().ok(); },
      [self, then = std::move(ready)](bool /*known*/) mutable {
        then(self->Find(LogPlace::End()).status());
      });
}

}  // namespace cairn::broker

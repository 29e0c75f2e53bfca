// Partition::Read: one read, from its place in the log to its records.
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/functional/function_ref.h"
#include "base/error_info.h"
#include "base/mutex.h"
#include "base/status_macros.h"
#include "broker/partition.h"
#include "log/entry_run.h"
#include "log/transaction_marker.h"

namespace cairn::broker {
namespace {

// Retention may trim the disk while the archive is asked for the log's start. The search is then
// repeated, up to this many times.
constexpr int kMaxPlaceSearches = 4;

// This is the largest number of offsets that a batch may span.
constexpr uint64_t kMaxEndGapRecords = 1 << 20;

// A log that was restored or mirrored may end in offsets without records.
log::Entry EndGap(Offset from, Offset end) {
  const auto count = static_cast<uint32_t>(std::min(end - from, kMaxEndGapRecords));
  return log::TransactionGap(
      {.index = Index(1), .base_offset = end - count, .record_count = count});
}

}  // namespace

// A read has one step under way at a time, and that step keeps it alive. Cancel may be called from
// any thread.
class PartitionRead : public std::enable_shared_from_this<PartitionRead> {
 public:
  PartitionRead(Partition& partition, LogPlace where, size_t max_bytes, ReadUntil until,
                env::Workers& workers, Partition::ReadDone done)
      : partition_(partition),
        where_(where),
        max_bytes_(max_bytes),
        until_(std::move(until)),
        workers_(workers),
        done_(std::move(done)) {}

  void Start() {
    if (where_.kind != LogPlace::Kind::kOffset) {
      return partition_.AwaitPlace(where_, until_.end, ThenAttempt());
    }
    if (until_.end == EndIs::kAny && max_bytes_ > 0) return AttemptSoon();
    partition_.AwaitPlace(LogPlace::End(), until_.end, ThenAttempt());
  }

  void Cancel() {
    RecordWait wait;
    {
      const base::MutexLock lock(mutex_);
      cancelled_ = true;
      wait = std::move(wait_);
    }
    wait.Cancel();
  }

 private:
  bool IsCancelled() {
    const base::MutexLock lock(mutex_);
    return cancelled_;
  }

  Partition::Ready ThenAttempt() {
    return [self = shared_from_this()](absl::Status status) {
      if (!status.ok()) return self->Finish(std::move(status));
      self->AttemptSoon();
    };
  }

  void AttemptSoon() {
    const bool queued = workers_.Submit([self = shared_from_this()] { self->Attempt(); });
    if (!queued) Finish(TooManyReads());
  }

  // ---- on a worker ----

  void Attempt() {
    if (IsCancelled()) return Finish(absl::CancelledError("the read was cancelled"));

    // Check this before the read, so that the read meets the end that a leader has confirmed.
    const bool end_is_open = until_.at_end == ReadUntil::AtEnd::kConfirm && !end_confirmed_ &&
                             !partition_.Find(LogPlace::End()).ok();

    auto place = FindPlace();
    if (absl::IsUnavailable(place.status())) {
      ++place_searches_;
      if (place_searches_ < kMaxPlaceSearches) {
        return partition_.AwaitPlace(where_, EndIs::kAny, ThenAttempt());
      }
    }
    if (!place.ok()) return Finish(std::move(place));

    const Offset from = place->from;
    const bool waits = until_.at_end == ReadUntil::AtEnd::kWait;
    where_ = LogPlace::At(from);
    if (max_bytes_ > 0 && waits && from > place->high_watermark) return AwaitRecords(from);

    // A read at the end of the log needs no admission, unless it finds records after all.
    const bool is_gated = until_.gate != nullptr &&
                          (max_bytes_ == 0 || found_records_ || from < place->high_watermark);
    const std::optional<size_t> admitted = is_gated ? until_.gate->Admit(max_bytes_) : max_bytes_;
    if (!admitted) return AwaitAdmission();
    if (max_bytes_ == 0) return Finish(std::move(place));

    auto read = partition_.ReadWithin(
        from, *admitted, is_gated ? until_.gate->batch_limit() : SIZE_MAX, ReadSource::kDisk);
    if (is_gated && read.ok() && read->too_large) return AwaitAdmission();
    found_records_ = read.ok() && !read->entries.empty();
    if (until_.gate != nullptr) {
      if (found_records_ && !is_gated) return AttemptSoon();
      if (!found_records_) until_.gate->Release();
    }

    const bool has_only_gaps = read.ok() && !ShowGaps(from, *read);
    if (has_only_gaps) return AttemptSoon();

    const bool at_end = read.ok() && read->entries.empty();
    // The read always waits for records that are in the archive or on another node.
    if (at_end && (waits || read->from < read->high_watermark)) return AwaitRecords(read->from);
    // The offset may come from another node, which was ahead of this one.
    const bool is_beyond_end = absl::IsOutOfRange(read.status()) && from > place->high_watermark;
    if (until_.at_end == ReadUntil::AtEnd::kConfirm && is_beyond_end && !end_proven_) {
      end_proven_ = true;
      end_confirmed_ = true;
      return partition_.AwaitPlace(LogPlace::End(), EndIs::kProven, ThenAttempt());
    }
    if (end_is_open && (at_end || absl::IsOutOfRange(read.status()))) {
      end_confirmed_ = true;
      return partition_.AwaitPlace(LogPlace::End(), EndIs::kKnown, ThenAttempt());
    }
    if (read.ok() && read->pause_ns > 0) return FinishAfterPause(*std::move(read));
    Finish(std::move(read));
  }

  // The records are valid however the pause ends.
  void FinishAfterPause(FetchResult read) {
    paused_read_ = std::move(read);
    until_.on_wait = nullptr;  // This is no wait for records.
    Await([this] {
      return partition_.AwaitPause(
          paused_read_.pause_ns, [self = shared_from_this()](const absl::Status& /*ended*/) {
            const auto finish = [self] { self->Finish(std::move(self->paused_read_)); };
            if (!self->workers_.Submit(finish)) self->Finish(TooManyReads());
          });
    });
  }

  // Gives markers and aborted batches the form that the caller wants. Returns false if there was
  // nothing else, so that the read continues after them.
  bool ShowGaps(Offset from, FetchResult& read) {
    std::vector<log::Entry>& entries = read.entries;
    if (until_.gaps != ReadUntil::Gaps::kSkipped) {
      if (entries.empty() && read.from > from) {
        entries.push_back(EndGap(from, read.from));
        read.from = from;
      }
      if (until_.gaps == ReadUntil::Gaps::kAsRead) return true;
      for (log::Entry& entry : entries) {
        if (entry.header.is_marker()) entry = log::TransactionGap(entry.header);
      }
      return true;
    }

    if (entries.empty()) return true;
    const Offset end = entries.back().header.end_offset();
    std::erase_if(entries, [](const log::Entry& entry) {
      return entry.header.is_marker() || entry.header.is_transaction_gap();
    });
    if (!entries.empty()) {
      read.from = skipped_from_.value_or(read.from);
      return true;
    }

    if (!skipped_from_) skipped_from_ = from;
    where_ = LogPlace::At(end);
    return false;
  }

  // Returns a result without entries.
  absl::StatusOr<FetchResult> FindPlace() const {
    FetchResult place{.from = where_.offset};

    if (where_.kind == LogPlace::Kind::kStart || where_.kind == LogPlace::Kind::kTime) {
      CAIRN_ASSIGN_OR_RETURN(place.log_start, partition_.Find(LogPlace::Start()));
      place.from = place.log_start;
    } else if (max_bytes_ == 0) {
      place.log_start = partition_.log_start();
    }
    if (where_.kind == LogPlace::Kind::kTime) {
      CAIRN_ASSIGN_OR_RETURN(place.from, partition_.Find(where_));
    }

    place.high_watermark = partition_.high_watermark();
    if (where_.kind == LogPlace::Kind::kEnd) place.from = place.high_watermark;
    return place;
  }

  void AwaitAdmission() {
    Await([this] { return until_.gate->AwaitAdmission(ThenAttempt()); });
  }

  void AwaitRecords(Offset from) {
    if (until_.gate != nullptr) until_.gate->Release();
    Await([&] { return partition_.AwaitRecords(from, ThenAttempt()); });
  }

  void Await(absl::FunctionRef<RecordWait()> begin) {
    auto on_wait = std::exchange(until_.on_wait, nullptr);
    if (on_wait) on_wait();

    uint64_t number = 0;
    {
      const base::MutexLock lock(mutex_);
      ++waits_;
      number = waits_;
    }
    // From here on, another worker may run the next step.
    RecordWait wait = begin();
    {
      const base::MutexLock lock(mutex_);
      if (!cancelled_) {
        if (number == waits_) wait_ = std::move(wait);
        return;
      }
    }
    wait.Cancel();
  }

  void Finish(absl::StatusOr<FetchResult> result) {
    until_.on_wait = nullptr;
    auto done = std::exchange(done_, nullptr);
    done(std::move(result));
  }

  Partition& partition_;
  LogPlace where_;  // It becomes an offset once it is found.
  const size_t max_bytes_;
  ReadUntil until_;
  env::Workers& workers_;
  Partition::ReadDone done_;
  int place_searches_ = 0;
  // The offset at which the read began, if it has skipped batches.
  std::optional<Offset> skipped_from_;
  FetchResult paused_read_;
  bool end_confirmed_ = false;
  bool end_proven_ = false;
  bool found_records_ = false;  // It describes the last step.

  base::Mutex mutex_;
  bool cancelled_ CAIRN_GUARDED_BY(mutex_) = false;
  uint64_t waits_ CAIRN_GUARDED_BY(mutex_) = 0;
  RecordWait wait_ CAIRN_GUARDED_BY(mutex_);  // This is the latest wait.
};

absl::Status TooManyReads() {
  return base::MakeError(absl::StatusCode::kResourceExhausted,
                         "the disk read queue is full; try again later", base::reason::kOverloaded);
}

void Reading::Cancel() const {
  if (const auto read = read_.lock()) read->Cancel();
}

absl::StatusOr<FetchResult> Partition::ReadWithin(Offset from, size_t max_bytes, size_t batch_limit,
                                                  ReadSource source) {
  if (batch_limit == SIZE_MAX) return ReadNow(from, max_bytes, source);

  if (source == ReadSource::kDisk) source = ReadSource::kDiskIfFits;
  CAIRN_ASSIGN_OR_RETURN(FetchResult read, ReadNow(from, max_bytes, source));
  if (read.too_large && max_bytes < batch_limit) {
    CAIRN_ASSIGN_OR_RETURN(read, ReadNow(from, batch_limit, source));
    if (!read.entries.empty()) read.entries.resize(1);
  }

  if (!read.entries.empty() && read.entries.front().size_bytes() > batch_limit) {
    read.entries.clear();
    read.too_large = true;
  }
  return read;
}

Reading Partition::Read(LogPlace where, size_t max_bytes, ReadUntil until, env::Workers& workers,
                        ReadDone done) {
  const auto read = std::make_shared<PartitionRead>(*this, where, max_bytes, std::move(until),
                                                    workers, std::move(done));
  read->Start();
  return Reading(read);
}

}  // namespace cairn::broker

#include "groups/share/job_reader.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/node/node.h"
#include "env/scope.h"

namespace cairn::groups {
namespace {

// Batches are kept for one such period while the pool is less than half full.
constexpr int64_t kKeptBatchesNs = 250'000'000;
// Preloaded batches stay for this many further periods.
constexpr int kPreloadPeriods = 12;
// All batches stay for this many while the pool is less than a quarter full.
constexpr int kMaxKeptPeriods = 40;
constexpr size_t kFirstJobReadBytes = 8 << 10;
constexpr size_t kJobReadGrowth = 4;

int64_t EndOffsetOf(const log::Entry& entry) {
  return static_cast<int64_t>(entry.header.end_offset().value());
}

// Returns 0 if the error has no such offset.
int64_t OffsetIn(const absl::Status& error, const std::string& key) {
  auto info = base::GetErrorInfo(error);
  int64_t offset = 0;
  const bool has_offset = info && absl::SimpleAtoi(info->metadata[key], &offset);
  return has_offset ? offset : 0;
}

}  // namespace

int64_t LocalStartIn(const absl::Status& error) { return OffsetIn(error, "local_start"); }

absl::StatusOr<std::shared_ptr<broker::Partition>> OpenSharePartition(const cluster::Node& node,
                                                                      const SharePartition& id,
                                                                      broker::Isolation isolation,
                                                                      ReadsFor reader) {
  const auto has_id = [&] {
    const auto view = node.metadata();
    const cluster::Topic* const topic = view->metadata.FindTopic(id.topic);
    return topic != nullptr && topic->id == id.topic_id;
  };

  const bool had_id = has_id();
  const auto from = reader == ReadsFor::kWorkers ? cluster::ReadsFrom::kLeader
                                                 : cluster::ReadsFrom::kLeaderForNode;
  auto log = node.FindPartition(id.topic, PartitionId(id.partition), from, isolation);
  const bool kept_id = log.ok() && had_id && has_id();
  if (!log.ok() || kept_id) return log;
  return base::MakeError(absl::StatusCode::kNotFound,
                         base::StrCat("topic ", id.topic, " was deleted"),
                         base::reason::kUnknownTopic);
}

absl::StatusOr<log::RecordView> OpenedBatch::Parse(size_t index) const {
  log::RecordView record;
  log::RecordsReader reader(records[index].bytes, entry.header.base_timestamp_ms);
  CAIRN_RETURN_IF_ERROR(reader.Next(record).status());
  return record;
}

JobReader::JobReader(std::shared_ptr<broker::Partition> log, base::MemoryPool& memory,
                     env::Executor& executor, Options options)
    : log_(std::move(log)), memory_(memory), executor_(executor), options_(options) {}

absl::StatusOr<JobReader::Found> JobReader::Find(int64_t offset) {
  if (!Knows(offset)) return Found();
  if (offset < removed_) return Found{Found::Kind::kRemoved, removed_};

  for (auto entry = std::ranges::upper_bound(entries_, offset, {}, EndOffsetOf);
       entry != entries_.end(); ++entry) {
    if (entry->header.hollow()) continue;
    const auto base_offset = static_cast<int64_t>(entry->header.base_offset.value());
    if (offset < base_offset) return Found{Found::Kind::kNoRecords, base_offset};

    CAIRN_RETURN_IF_ERROR(Open(*entry));
    const auto& records = opened_->records;
    const auto record = std::ranges::lower_bound(records, offset, {}, &OpenedBatch::Record::offset);
    if (record == records.end()) continue;
    if (record->offset > offset) return Found{Found::Kind::kNoRecords, record->offset};
    return Found{Found::Kind::kRecord, offset + 1, opened_,
                 static_cast<size_t>(record - records.begin())};
  }
  return Found{Found::Kind::kNoRecords, end_};
}

absl::Status JobReader::Open(const log::Entry& entry) {
  if (opened_ != nullptr && opened_->entry.header == entry.header) return absl::OkStatus();

  const auto batch = std::make_shared<OpenedBatch>();
  batch->entry = entry;
  CAIRN_ASSIGN_OR_RETURN(const std::string_view plain,
                         log::UncompressedRecords(batch->entry, batch->scratch));
  constexpr std::string_view kInBothNames = "eliver-";
  batch->may_have_delays =
      memmem(plain.data(), plain.size(), kInBothNames.data(), kInBothNames.size()) != nullptr;

  batch->records.reserve(entry.header.records_left());
  log::RecordsReader reader(plain, entry.header.base_timestamp_ms);
  for (log::RecordView record;;) {
    CAIRN_ASSIGN_OR_RETURN(const bool more,
                           reader.NextValue(record.key, record.value, record.timestamp_ms));
    if (!more) break;
    const Offset offset = entry.header.base_offset + reader.offset_delta();
    batch->records.push_back({static_cast<int64_t>(offset.value()), reader.bytes()});
  }

  opened_ = batch;
  opened_memory_ =
      memory_.Overdraw(batch->scratch.size() + batch->records.size() * sizeof(OpenedBatch::Record));
  return absl::OkStatus();
}

void JobReader::Load(int64_t offset, Loaded done) {
  if (const auto running = pending_.lock()) {
    return running->waiters.push_back({offset, std::move(done)});
  }

  const auto pending = std::make_shared<PendingRead>();
  pending_ = pending;
  pending->waiters.push_back({offset, std::move(done)});
  pending->timer = executor_.PostAfter(options_.timeout_ns, [self = shared_from_this(), pending] {
    pending->reading.Cancel();
    self->OnRead(*pending, absl::DeadlineExceededError("the read of the records timed out"));
  });

  // Workers of other nodes may have taken the offsets in between.
  const bool skips_ahead = offset > read_end_ && kept_periods_ == 0 && !entries_.empty();
  const bool is_sequential = read_end_ >= 0 && (offset == read_end_ || skips_ahead);
  if (is_sequential) {
    read_bytes_ *= kJobReadGrowth;
  } else {
    read_bytes_ = entries_.empty() ? 0 : read_bytes_ / 2;
  }
  read_bytes_ = std::min(std::max(read_bytes_, kFirstJobReadBytes), options_.read_bytes);

  const auto workers = std::make_shared<env::ExecutorWorkers>(executor_);
  pending->reading =
      log_->Read(broker::LogPlace::At(Offset(static_cast<uint64_t>(offset))), read_bytes_,
                 {.end = broker::EndIs::kKnown,
                  .at_end = broker::ReadUntil::AtEnd::kWait,
                  .gaps = broker::ReadUntil::Gaps::kEmptyBatches},
                 *workers,
                 env::On(executor_, [weak_self = weak_from_this(), weak = pending_, workers,
                                     kept = log_](absl::StatusOr<broker::FetchResult> read) {
                   const auto self = weak_self.lock();
                   const auto awaited = weak.lock();
                   if (self == nullptr || awaited == nullptr) return;
                   self->executor_.Cancel(awaited->timer);
                   self->OnRead(*awaited, std::move(read));
                 }));
}

void JobReader::Preload(int64_t offset, Loaded done) {
  Loaded keep = [this, then = std::move(done)](const absl::Status& status) mutable {
    promised_periods_ = kPreloadPeriods;
    then(status);
  };
  if (Knows(offset)) return keep(absl::OkStatus());
  Load(offset, std::move(keep));
}

void JobReader::OnRead(PendingRead& pending, absl::StatusOr<broker::FetchResult> read) {
  std::vector<Waiter> waiters = std::exchange(pending.waiters, {});
  if (waiters.empty()) return;  // They have timed out.

  pending_.reset();
  const absl::Status status = Keep(waiters.front().offset, std::move(read));
  for (Waiter& waiter : waiters) {
    if (!status.ok() || Knows(waiter.offset)) {
      waiter.done(status);
    } else {
      Load(waiter.offset, std::move(waiter.done));
    }
  }
  ForgetLater();
}

void JobReader::ForgetLater() {
  if (memory_.used_bytes() > memory_.limit_bytes() / 2) return Forget();
  if (forgets_soon_) return;

  forgets_soon_ = true;
  executor_.PostAfter(kKeptBatchesNs, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    self->forgets_soon_ = false;
    const bool keeps = self->CountPeriodAndKeep();
    if (keeps) return self->ForgetLater();
    self->Forget();
  });
}

bool JobReader::CountPeriodAndKeep() {
  ++kept_periods_;
  const bool is_promised = promised_periods_ > 0;
  --promised_periods_;
  if (is_promised) return true;

  const bool has_spare_memory = memory_.used_bytes() < memory_.limit_bytes() / 4;
  return !entries_.empty() && kept_periods_ < kMaxKeptPeriods && has_spare_memory &&
         std::cmp_less_equal(log_->log_start().value(), first_);
}

absl::Status JobReader::Keep(int64_t from, absl::StatusOr<broker::FetchResult> read) {
  if (!read.ok()) {
    removed_ = absl::IsOutOfRange(read.status()) ? OffsetIn(read.status(), "log_start") : 0;
    if (from < removed_) return absl::OkStatus();
    if (!absl::IsOutOfRange(read.status())) return read.status();
  }
  const bool has_records =
      read.ok() && !read->entries.empty() && EndOffsetOf(read->entries.back()) > from;
  if (!has_records) {
    return absl::UnavailableError("the partition's leader does not have the records yet");
  }

  entries_ = std::move(read->entries);
  first_ = from;
  end_ = EndOffsetOf(entries_.back());
  read_end_ = end_;
  kept_periods_ = 0;
  entries_memory_ = memory_.Overdraw(log::MemoryOf(entries_));
  return absl::OkStatus();
}

void JobReader::Forget() {
  entries_ = std::vector<log::Entry>();
  removed_ = 0;
  first_ = 0;
  end_ = 0;
  promised_periods_ = 0;
  opened_ = nullptr;
  entries_memory_.Release();
  opened_memory_.Release();
}

}  // namespace cairn::groups

#include "groups/share/grant_reading.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/crc32c.h"
#include "groups/share/delivery_time.h"
#include "kafka/record_batch.h"
#include "log/portable_frames.h"

namespace cairn::groups {
namespace {

// Smaller batches are copied, so that a response does not keep a whole read alive for them.
constexpr size_t kSharedBatchBytes = 4096;

// How many offsets after its grants one response looks at. It keeps a call below
// kafka::kMaxElements.
constexpr int64_t kMaxLookAhead = 10'000;

// A job in an unreachable archive is offered again after this long.
constexpr int64_t kUnreachableDelayMs = 5'000;
// So is a job with an unreadable time that cannot fail yet.
constexpr int64_t kUnreadableDelayMs = 60'000;

// The due time is 0 for a record without one. Nullopt: its header is unreadable.
std::optional<LongestWait> WaitOf(const OpenedBatch& batch, size_t index) {
  if (!batch.may_have_delays) return LongestWait();

  std::optional<int64_t> time_ms = 0;
  const log::RecordView record = batch.Parse(index).value_or(log::RecordView());
  for (const log::HeaderView& header : record.headers) {
    if (header.name != kDeliverAtHeader && header.name != kCapitalDeliverAtHeader) continue;
    time_ms = header.value ? ParseDeliveryTime(*header.value) : 0;
  }

  if (!time_ms) return std::nullopt;
  return LongestWait{.age_ms = record.timestamp_ms < 0 ? 0 : *time_ms - record.timestamp_ms,
                     .due_ms = *time_ms};
}

// An uncompressed batch with some records of `whole`, as compaction would leave them.
log::Entry ExcerptOf(const log::Entry& whole, const std::vector<std::string_view>& records,
                     size_t bytes) {
  std::string body;
  body.reserve(bytes);
  for (const std::string_view record : records) body += record;

  log::EntryHeader header = whole.header;
  header.attributes = static_cast<uint16_t>(header.attributes - static_cast<int>(header.codec()));
  header.removed = header.record_count - static_cast<uint32_t>(records.size());
  header.body_bytes = static_cast<uint32_t>(body.size());
  header.body_crc = base::Crc32c(body);
  return {.header = header, .buffer = std::make_shared<const std::string>(std::move(body))};
}

class GrantReading : public std::enable_shared_from_this<GrantReading> {
 public:
  GrantReading(GrantsToRead wanted, base::MemoryPool& memory,
               absl::AnyInvocable<void(ReadGrants)> done)
      : wanted_(std::move(wanted)), memory_(memory), done_(std::move(done)) {}

  // Each grant shrinks from its front.
  void Continue() {
    for (; next_ < wanted_.grants.size(); ++next_) {
      ShareGrant& grant = wanted_.grants[next_];
      JobReader& reader = *wanted_.readers.at(grant.partition);
      absl::Status& status = result_.partitions[grant.partition].status;
      const int64_t unreachable_end =
          std::min(wanted_.unreachable_below[grant.partition], grant.end);
      if (grant.first < unreachable_end) {
        Skip(ReadNote::Type::kNotDue, unreachable_end, grant, kUnreachableDelayMs);
      }

      while (grant.first < grant.end && status.ok() && !is_full_) {
        const auto found = reader.Find(grant.first);
        if (found.ok() && found->kind == Kind::kNotLoaded) {
          if (!is_late_ && !result_.late.contains(grant.partition))
            return Await(reader, grant, status);
          result_.late.try_emplace(grant.partition, grant.first);
          break;
        }
        status = found.status();
        if (found.ok()) ProcessFound(*found, grant);
      }

      if (grant.first < grant.end) {
        Skip(ReadNote::Type::kUnsent, grant.end, grant);
      } else {
        LookAhead(reader, grant);
      }
    }

    if (timer_ && !is_late_) executor().Cancel(*timer_);
    EndBatch();
    std::erase_if(result_.partitions, [](const auto& entry) {
      const ShareResult::Partition& partition = entry.second;
      return partition.status.ok() && partition.acquired.empty();
    });

    auto done = std::exchange(done_, nullptr);
    done(std::move(result_));
  }

 private:
  using Kind = JobReader::Found::Kind;

  env::Executor& executor() const { return wanted_.readers.begin()->second->executor(); }

  void Await(JobReader& reader, const ShareGrant& grant, absl::Status& status) {
    if (!timer_) {
      timer_ = executor().PostAfter(wanted_.patience_ns, [self = shared_from_this()] {
        if (self->done_ == nullptr) return;
        self->is_late_ = true;
        self->Continue();
      });
    }
    reader.Load(grant.first,
                [self = shared_from_this(), grant, &status](const absl::Status& loaded) {
                  if (self->is_late_) return;
                  if (LocalStartIn(loaded) > 0) {
                    self->result_.late.try_emplace(grant.partition, grant.first);
                  } else {
                    status = loaded;
                  }
                  self->Continue();
                });
  }

  void Skip(ReadNote::Type type, int64_t end, ShareGrant& grant, int64_t delay_ms = 0) {
    result_.notes.push_back({grant.partition, wanted_.ticket, grant.first, end, type, delay_ms});
    grant.first = end;
  }

  // Spares the next workers the grants of gaps, and of jobs that are not due.
  void LookAhead(JobReader& reader, ShareGrant& grant) {
    // A note must not cover offsets that another worker of this ticket may deliver.
    constexpr int64_t kNoTicket = 0;
    const bool has_next =
        next_ + 1 < wanted_.grants.size() && wanted_.grants[next_ + 1].partition == grant.partition;

    for (; looked_ahead_ < kMaxLookAhead; ++looked_ahead_) {
      const auto found = reader.Find(grant.first);
      if (found.ok() && found->kind == Kind::kNoRecords) {
        ProcessFound(*found, grant);
        continue;
      }

      if (!found.ok() || found->kind != Kind::kRecord) return;
      // Continue only after a job that was not due, because the schedule may know these already.
      if (has_next || !has_postponed_) return;
      const LongestWait wait = WaitOf(*found->batch, found->index).value_or(LongestWait());
      if (!MaySchedule(wait) || OutlastsRetention(wait, grant.partition)) return;
      Postpone(wait, kNoTicket, grant);
    }
  }

  bool MaySchedule(const LongestWait& wait) const {
    return wanted_.schedules && wait.due_ms > wanted_.wall_ms &&
           wait.due_ms - wanted_.wall_ms <= kMaxScheduleMs;
  }

  bool OutlastsRetention(const LongestWait& wait, int32_t partition) const {
    if (!wanted_.fails_by_time || !MaySchedule(wait)) return false;
    const auto retention = wanted_.retention_ms.find(partition);
    return retention != wanted_.retention_ms.end() && wait.age_ms > retention->second;
  }

  // The first job of the grant waits instead, while the coordinator may not know the failure.
  void Fail(JobFailure failure, ShareGrant& grant) {
    Skip(ReadNote::Type::kNotDue, grant.first + 1, grant, kUnreadableDelayMs);
    if (wanted_.fails_by_time) result_.notes.back().failure.emplace(failure);
  }

  // Neighbours share a note.
  void Postpone(const LongestWait& wait, int64_t ticket, ShareGrant& grant) {
    std::vector<ReadNote>& notes = result_.notes;
    const bool extends_last_note = !notes.empty() && notes.back().due_ms &&
                                   notes.back().partition == grant.partition &&
                                   notes.back().ticket == ticket && notes.back().end == grant.first;
    if (!extends_last_note) {
      notes.push_back({grant.partition, ticket, grant.first, grant.first, ReadNote::Type::kNotDue,
                       INT64_MAX, std::vector<int64_t>(), wait});
    }

    ReadNote& note = notes.back();
    ++grant.first;
    note.end = grant.first;
    note.due_ms->push_back(wait.due_ms);
    note.delay_ms = std::min(note.delay_ms, wait.due_ms - wanted_.wall_ms);
    if (wait.age_ms > note.longest->age_ms) note.longest.emplace(wait);
    has_postponed_ = true;
  }

  void ProcessFound(const JobReader::Found& found, ShareGrant& grant) {
    if (found.kind == Kind::kRemoved) {
      // Other workers of this ticket may have got the records after the grant.
      Skip(ReadNote::Type::kUnsent, std::min(found.end, grant.end), grant);
      grant.first = found.end;
      return Skip(ReadNote::Type::kRemoved, found.end, grant);
    }
    if (found.kind == Kind::kNoRecords) return Skip(ReadNote::Type::kNoRecords, found.end, grant);

    const bool is_same_batch =
        batch_ != nullptr && partition_ == grant.partition &&
        batch_->entry.header.base_offset == found.batch->entry.header.base_offset;
    if (!is_same_batch) {
      EndBatch();
      is_full_ = result_.records > 0 && memory_.TakeSome(1, wanted_.user).empty();
      batch_ = found.batch;
      partition_ = grant.partition;
    }

    // A response has each batch once, so this continues with the first copy of one that was read
    // again.
    const auto& records = batch_->records;
    auto at = std::ranges::lower_bound(records, grant.first, {}, &OpenedBatch::Record::offset);
    if (at == records.end() || at->offset != grant.first) is_full_ = true;

    std::vector<ShareGrant>& acquired = result_.partitions[partition_].acquired;
    for (; !is_full_ && at != records.end() && at->offset == grant.first && at->offset < grant.end;
         ++at) {
      AddRecord(static_cast<size_t>(at - records.begin()), grant, acquired);
    }
  }

  void AddRecord(size_t index, ShareGrant& grant, std::vector<ShareGrant>& acquired) {
    const std::optional<LongestWait> readable_wait = WaitOf(*batch_, index);
    if (!readable_wait) return Fail(JobFailure::kUnreadableTime, grant);
    const LongestWait wait = *readable_wait;
    if (OutlastsRetention(wait, grant.partition)) {
      return Fail(JobFailure::kDueAfterRetention, grant);
    }
    if (MaySchedule(wait)) return Postpone(wait, wanted_.ticket, grant);
    if (wait.due_ms > wanted_.wall_ms) {
      return Skip(ReadNote::Type::kNotDue, grant.first + 1, grant, wait.due_ms - wanted_.wall_ms);
    }

    const std::string_view bytes = batch_->records[index].bytes;
    result_.too_large = result_.records == 0 && bytes.size() > wanted_.max_record_bytes;
    is_full_ = result_.too_large || result_.records >= wanted_.max_records ||
               (result_.records > 0 && !Fits(batch_bytes_ + bytes.size()));
    if (is_full_) return;

    batch_records_.push_back(bytes);
    batch_bytes_ += bytes.size();
    ++result_.records;

    const bool extends_last_grant = !acquired.empty() && acquired.back().end == grant.first &&
                                    acquired.back().deliveries == grant.deliveries;
    if (!extends_last_grant) acquired.push_back(grant);
    ++grant.first;
    acquired.back().end = grant.first;
  }

  bool Fits(size_t body_bytes) const {
    return result_.bytes + kafka::kBatchHeaderBytes + body_bytes <= wanted_.max_bytes;
  }

  void EndBatch() {
    if (batch_records_.empty()) return;

    const log::Entry& whole = batch_->entry;
    const bool is_mostly_acquired =
        batch_bytes_ >= kSharedBatchBytes && 2 * batch_records_.size() >= batch_->records.size();
    const bool has_room = Fits(whole.header.body_bytes) || whole.header.body_bytes <= batch_bytes_;
    const bool as_stored = !wanted_.only_acquired && is_mostly_acquired && has_room &&
                           log::HasPortableFrames(whole.header.codec(), whole.body());

    std::vector<log::Entry>& batches = result_.partitions[partition_].batches;
    log::Entry sent = as_stored ? whole : ExcerptOf(whole, batch_records_, batch_bytes_);
    if (batches.empty() || batches.back().buffer != sent.buffer) {
      const size_t held_bytes = result_.memory.size_bytes() + sent.buffer->size();
      result_.memory = memory_.Overdraw(held_bytes, wanted_.user);
    }

    result_.bytes += kafka::kBatchHeaderBytes + sent.header.body_bytes;
    wanted_.readers.at(partition_)
        ->log()
        .CountConsumed(batch_records_.size(), sent.header.body_bytes);
    batches.push_back(std::move(sent));
    batch_records_.clear();
    batch_bytes_ = 0;
  }

  GrantsToRead wanted_;
  base::MemoryPool& memory_;
  absl::AnyInvocable<void(ReadGrants)> done_;
  ReadGrants result_;
  size_t next_ = 0;  // This is the index of the current grant.
  bool is_full_ = false;
  std::optional<env::Executor::TimerId> timer_;
  bool is_late_ = false;
  bool has_postponed_ = false;
  int64_t looked_ahead_ = 0;

  // These describe the batch whose records are being added to the response.
  std::shared_ptr<const OpenedBatch> batch_;
  int32_t partition_ = 0;
  std::vector<std::string_view> batch_records_;
  size_t batch_bytes_ = 0;
};

}  // namespace

void ReadGrantedRecords(GrantsToRead wanted, base::MemoryPool& memory,
                        absl::AnyInvocable<void(ReadGrants)> done) {
  std::make_shared<GrantReading>(std::move(wanted), memory, std::move(done))->Continue();
}

}  // namespace cairn::groups

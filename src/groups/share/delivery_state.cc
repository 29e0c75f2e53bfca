#include "groups/share/delivery_state.h"

#include <algorithm>
#include <iterator>

#include "base/debug_check.h"
#include "base/json_bytes.h"

namespace cairn::groups {
namespace {

using DeliveryContext = DeliveryState::Context;

// A job is checked this often while the schedule is full, or two nodes disagree whether it is due.
constexpr int64_t kRecheckDelayMs = 60'000;
// After this many, even a delay of 1 ms exceeds every limit.
constexpr int kMaxDelayDoublings = 30;

void CountOutcome(const DeliveryContext& context, JobOutcome outcome, const JobRange& range) {
  context.outcomes[static_cast<size_t>(outcome)] += range.size();
}

int64_t BackOffMs(const DeliveryRules& rules, const JobRange& range) {
  const int64_t first_ms =
      rules.retry_delay_ms.value_or(range.holder->session == 0 ? cluster::kNativeRetryDelayMs : 0);
  return std::min(first_ms << std::clamp(range.deliveries - 1, 0, kMaxDelayDoublings),
                  std::max<int64_t>(first_ms, rules.max_retry_delay_ms));
}

bool DiscardsJobsOf(const DeliveryRules& rules, const LockHolder& worker) {
  return rules.discards == cluster::Discards::kAll ||
         (rules.discards == cluster::Discards::kOfKafkaWorkers && worker.session != 0);
}

// The range's holder is the worker at which the jobs fail.
void FailJobs(const DeliveryContext& context, JobFailure failure, JobRange& range) {
  range.is_discarded = !IsTimeFailure(failure) && DiscardsJobsOf(context.rules, *range.holder);
  range.state = range.is_discarded ? JobState::kFinished : JobState::kFailed;
  range.failure = failure;
  const bool is_exhausted = failure == JobFailure::kExhausted;
  CountOutcome(context, is_exhausted ? JobOutcome::kExhausted : JobOutcome::kRejected, range);
}

void RetryJobs(const DeliveryContext& context, int64_t delay_ms, JobRange& range) {
  if (range.deliveries >= context.rules.delivery_limit) {
    return FailJobs(context, JobFailure::kExhausted, range);
  }
  range.state = delay_ms > 0 ? JobState::kDelayed : JobState::kAvailable;
  range.delay_ms = static_cast<int32_t>(delay_ms);
  range.until_ms = context.now_ms + delay_ms;
}

void LockJobs(const DeliveryContext& context, DeliveryState::Fetch& fetch, JobRange& range) {
  CAIRN_DCHECK(range.deliveries < context.rules.delivery_limit,
               "no job is delivered beyond the limit");
  range.state = JobState::kAcquired;
  ++range.deliveries;
  range.until_ms = context.now_ms + context.rules.lock_ms;
  range.ticket = fetch.ticket;
  range.holder = fetch.holder;
  fetch.grants.push_back({.first = range.first, .end = range.end, .deliveries = range.deliveries});
}

bool HoldsJobs(const std::string& worker, const AckRange& ack, const JobRange& range) {
  return range.state == JobState::kAcquired && range.holder->worker == worker &&
         (ack.deliveries == 0 || ack.deliveries == range.deliveries);
}

void ApplyAck(const DeliveryContext& context, const AckRange& ack, JobRange& range) {
  switch (ack.type) {
    case AckType::kAccept:
      CountOutcome(context, JobOutcome::kAccepted, range);
      [[fallthrough]];
    case AckType::kGap:
      range.state = JobState::kFinished;
      return;
    case AckType::kRelease:
      if (ack.uncounted) {
        --range.deliveries;
        return RetryJobs(context, 0, range);
      }
      CountOutcome(context, JobOutcome::kReleased, range);
      return RetryJobs(context, ack.delay_ms >= 0 ? ack.delay_ms : BackOffMs(context.rules, range),
                       range);
    case AckType::kReject:
      return FailJobs(context, JobFailure::kRejected, range);
    case AckType::kRenew:
      range.until_ms = context.now_ms + context.rules.lock_ms;
      return;
  }
}

bool AwaitsDelivery(const JobRange& range) {
  return range.state == JobState::kAvailable || range.state == JobState::kDelayed;
}

bool IsGrantOf(const ReadNote& note, const JobRange& range) {
  return range.state == JobState::kAcquired && range.ticket == note.ticket;
}

// For a job outside the schedule. After a shortened delay, its header is read again.
int64_t DelayOf(const DeliveryContext& context, const ReadNote& note, const JobRange& range) {
  int64_t delay_ms = note.delay_ms;
  if (note.due_ms) {
    const auto first = note.due_ms->begin() + (range.first - note.first);
    delay_ms = *std::min_element(first, first + range.size()) - context.wall_ms;
    if (delay_ms <= 0) return std::min(note.delay_ms, kRecheckDelayMs);
    if (context.rules.max_unfinished > 1) return std::min(delay_ms, kRecheckDelayMs);
  }
  return std::min<int64_t>(delay_ms, cluster::kMaxShareDelayMs);
}

bool FinishIf(bool condition, JobRange& range) {
  if (condition) range.state = JobState::kFinished;
  return condition;
}

}  // namespace

// ---- transitions ----

void DeliveryState::Acquire(const Context& context, int64_t end, int64_t spread, Fetch& fetch) {
  while (fetch.wanted > 0 && first_available() < end) {
    const JobRange& lowest = ranges_.at(first_available());
    const int32_t deliveries_left = context.rules.delivery_limit - lowest.deliveries;
    if (deliveries_left == 1 && !fetch.grants.empty()) return;
    if (deliveries_left == 1) fetch.wanted = 1;

    Change({lowest.first, std::min({lowest.end, end, lowest.first + fetch.wanted})},
           [&](JobRange& range) {
             if (deliveries_left > 0) {
               LockJobs(context, fetch, range);
               fetch.wanted -= range.size();
             } else {  // The limit was lowered.
               range.holder = fetch.holder;
               FailJobs(context, JobFailure::kExhausted, range);
             }
             return true;
           });
  }

  AcquireScheduled(context, end, fetch);
  const int64_t size = std::min({fetch.wanted * spread, fetch.new_offsets - fetch.kept_for_due,
                                 end - next_, context.rules.max_unfinished - unfinished()});
  if (size <= 0) return;

  JobRange range{.first = next_, .end = next_ + size};
  LockJobs(context, fetch, range);
  fetch.wanted -= (size + spread - 1) / spread;
  fetch.new_offsets -= size;
  next_ = range.end;
  changes_.push_back({range.first, range.end});
  Insert(std::move(range));
}

void DeliveryState::AcquireScheduled(const Context& context, int64_t end, Fetch& fetch) {
  while (true) {
    const OffsetSpan due = schedule_.FirstDue(
        context.wall_ms, std::min({fetch.wanted, fetch.new_offsets, RoomForDue(context.rules)}));
    JobRange range{.first = due.first, .end = std::min(due.end, end)};
    if (range.size() <= 0) return;

    schedule_.Replace({range.first, range.end});
    LockJobs(context, fetch, range);
    fetch.wanted -= range.size();
    fetch.new_offsets -= range.size();
    changes_.push_back({range.first, range.end});
    Insert(std::move(range));
  }
}

int64_t DeliveryState::RoomForDue(const DeliveryRules& rules) const {
  // The jobs that a full schedule has left as ranges must not hold up those within it.
  const int64_t delayed = rules.max_unfinished > 1 ? count(JobState::kDelayed) : 0;
  return rules.max_unfinished - unfinished() + delayed;
}

bool DeliveryState::OffersLastDelivery(const DeliveryRules& rules, int64_t end) const {
  return first_available() < end &&
         ranges_.at(first_available()).deliveries + 1 == rules.delivery_limit;
}

bool DeliveryState::MayAcknowledge(const std::string& worker, const AckRange& ack,
                                   Attempt attempt) const {
  if (ack.type == AckType::kRelease && attempt == Attempt::kRepeated) return true;
  if (!schedule_.Within({ack.first, ack.end}).empty()) return false;

  auto at = ranges_.upper_bound(ack.first);
  if (at != ranges_.begin() && std::prev(at)->second.end > ack.first) --at;
  int64_t held = 0;
  for (; at != ranges_.end() && at->first < ack.end; ++at) {
    const JobRange& range = at->second;
    if (range.state == JobState::kFailed && ack.type == AckType::kReject) continue;
    if (!HoldsJobs(worker, ack, range)) return false;
    held += std::min(range.end, ack.end) - std::max(range.first, ack.first);
  }

  const bool finishes = ack.type != AckType::kRelease && ack.type != AckType::kRenew;
  return finishes || held == ack.end - ack.first;
}

kafka::ErrorCode DeliveryState::Acknowledge(const Context& context, const std::string& worker,
                                            std::span<const AckRange> acks, Attempt attempt) {
  int64_t floor = 0;
  for (const AckRange& ack : acks) {
    const bool is_valid_range = ack.first >= floor && ack.first < ack.end && ack.end <= next_;
    const bool is_valid_type = ack.type >= AckType::kGap && ack.type <= AckType::kRenew;
    if (!is_valid_range || !is_valid_type || ack.delay_ms > cluster::kMaxShareDelayMs) {
      return kafka::ErrorCode::kInvalidRequest;
    }
    floor = ack.end;
  }

  for (const AckRange& ack : acks) {
    const bool is_forbidden_renewal = ack.type == AckType::kRenew && !context.rules.allows_renewals;
    if (is_forbidden_renewal || !MayAcknowledge(worker, ack, attempt)) {
      return kafka::ErrorCode::kInvalidRecordState;
    }
  }

  for (const AckRange& ack : acks) {
    Change({ack.first, ack.end}, [&](JobRange& range) {
      if (!HoldsJobs(worker, ack, range)) return false;
      ApplyAck(context, ack, range);

      const bool is_single_failure = range.state == JobState::kFailed && range.size() == 1;
      if (ack.error && is_single_failure && context.max_error_bytes > 0) {
        range.error =
            std::make_shared<const std::string>(base::CutText(*ack.error, context.max_error_bytes));
      }
      return ack.type != AckType::kRenew;
    });
  }
  return kafka::ErrorCode::kNone;
}

// Schedules the granted and the undelivered offsets of the note, and corrects the scheduled ones.
void DeliveryState::Schedule(const Context& context, const ReadNote& note) {
  const auto due_of = [&note](int64_t offset) {
    return (*note.due_ms)[static_cast<size_t>(offset - note.first)];
  };

  int64_t room = context.schedule_room;
  std::vector<ScheduledJob> jobs = schedule_.Within({note.first, note.end});
  for (ScheduledJob& job : jobs) job.due_ms = due_of(job.offset);

  const auto add = [&](int64_t offset) {
    jobs.push_back({offset, due_of(offset)});
    --room;
  };

  Change({note.first, note.end}, [&](JobRange& range) {
    if (!IsGrantOf(note, range) || range.deliveries > 1 || range.size() > room) return false;

    // If this node's clock is ahead of the reader's, the job would be granted again at once.
    bool has_future = false;
    for (int64_t offset = range.first; offset < range.end; ++offset) {
      if (due_of(offset) > context.wall_ms) has_future = true;
    }
    if (!has_future) return false;

    for (int64_t offset = range.first; offset < range.end; ++offset) add(offset);
    range.state = JobState::kFinished;
    return true;
  });

  while (note.first <= next_ && next_ < note.end && room > 0) {
    add(next_);
    ++next_;
  }
  if (jobs.empty()) return;

  std::ranges::sort(jobs, {}, &ScheduledJob::offset);
  schedule_.Replace({note.first, note.end}, jobs);
  changes_.push_back({note.first, std::min(note.end, next_)});
}

int64_t DeliveryState::Apply(const Context& context, const ReadNote& note,
                             const base::OffsetSpans& gaps) {
  // With one lock, a job that is not due holds up the others, which keeps their order.
  if (note.due_ms && context.rules.max_unfinished > 1) Schedule(context, note);

  const bool has_no_records = note.type == ReadNote::Type::kNoRecords;
  Change({note.first, note.end}, [&](JobRange& range) {
    const bool is_granted = IsGrantOf(note, range);
    if (has_no_records) return FinishIf(is_granted || AwaitsDelivery(range), range);
    if (!is_granted) return false;

    --range.deliveries;
    // A job that would get no dead letter waits until it is near enough to be scheduled.
    const bool is_too_far =
        note.delay_ms > kMaxScheduleMs && !DiscardsJobsOf(context.rules, *range.holder);
    if (note.failure) {
      FailJobs(context, *note.failure, range);
    } else if (is_too_far) {
      FailJobs(context, JobFailure::kDelayTooLong, range);
    } else {
      RetryJobs(context, DelayOf(context, note, range), range);
    }
    return true;
  });

  const bool covers_next = note.first <= next_ && next_ < note.end;
  if (has_no_records && covers_next) {
    changes_.push_back({next_, note.end});
    next_ = note.end;
  }
  return note.type == ReadNote::Type::kRemoved ? Trim(note.end, gaps) : 0;
}

void DeliveryState::Unlock(const Context& context, absl::FunctionRef<bool(const JobRange&)> selects,
                           Delivery delivery) {
  std::vector<OffsetSpan> selected;
  for (const auto& [first, range] : ranges_) {
    if (range.state == JobState::kAcquired && selects(range)) {
      selected.push_back({first, range.end});
    }
  }

  for (const OffsetSpan span : selected) {
    Change(span, [&](JobRange& range) {
      if (delivery == Delivery::kIsUndone) --range.deliveries;
      if (delivery == Delivery::kCounts) CountOutcome(context, JobOutcome::kReleased, range);
      RetryJobs(context, 0, range);
      return true;
    });
  }
}

void DeliveryState::Expire(const Context& context) {
  while (due_ms() <= context.now_ms) {
    const JobRange& due = ranges_.at(timers_.begin()->second);
    Change({due.first, due.end}, [&](JobRange& range) {
      if (range.state == JobState::kDelayed) {
        range.state = JobState::kAvailable;
      } else {
        CountOutcome(context, JobOutcome::kExpired, range);
        RetryJobs(context, BackOffMs(context.rules, range), range);
      }
      return true;
    });
  }
}

void DeliveryState::RestartLocks(const Context& context) {
  Change({0, next_}, [&](JobRange& range) {
    if (range.state == JobState::kAcquired) range.until_ms = context.now_ms + context.rules.lock_ms;
    return false;
  });
}

int64_t DeliveryState::Trim(int64_t log_start, const base::OffsetSpans& gaps) {
  const int64_t scheduled = schedule_.size();
  if (schedule_.first_offset() < log_start) changes_.push_back({0, log_start});
  schedule_.Replace({0, log_start});
  int64_t lost = scheduled - schedule_.size() + base::CountOutside(gaps, {next_, log_start});

  // A grant may have reached into a gap before the read has failed.
  Change({0, log_start}, [&](JobRange& range) {
    if (AwaitsDelivery(range)) lost += base::CountOutside(gaps, {range.first, range.end});
    return FinishIf(AwaitsDelivery(range), range);
  });

  if (next_ < log_start) {
    changes_.push_back({next_, log_start});
    next_ = log_start;
  }
  return lost;
}

std::vector<JobRange> DeliveryState::Failed(int64_t max_records) const {
  std::vector<JobRange> failed;
  for (auto first = failed_.begin(); first != failed_.end() && max_records > 0; ++first) {
    JobRange& range = failed.emplace_back(ranges_.at(*first));
    range.end = range.first + std::min(range.size(), max_records);
    max_records -= range.size();
  }
  return failed;
}

size_t DeliveryState::ErrorBytesIfCut(size_t max_bytes) const {
  size_t bytes = 0;
  for (const int64_t first : failed_) {
    const JobRange& range = ranges_.at(first);
    if (range.error != nullptr) {
      bytes += kErrorFramingBytes + std::min(range.error->size(), max_bytes);
    }
  }
  return bytes;
}

void DeliveryState::ShortenErrors(size_t max_bytes, size_t& room) {
  for (const JobRange& failed : Failed(INT64_MAX)) {
    if (failed.error == nullptr) continue;
    const std::string_view cut = base::CutText(*failed.error, max_bytes);
    const bool fits = kErrorFramingBytes + cut.size() <= room;
    if (fits) room -= kErrorFramingBytes + cut.size();
    if (fits && cut.size() == failed.error->size()) continue;

    Change({failed.first, failed.end}, [&](JobRange& range) {
      range.error = fits ? std::make_shared<const std::string>(cut) : nullptr;
      return true;
    });
  }
}

int64_t DeliveryState::FinishFailed(OffsetSpan span) {
  const int64_t before = unfinished();
  Change(span, [](JobRange& range) { return FinishIf(range.state == JobState::kFailed, range); });
  return before - unfinished();
}

void DeliveryState::DiscardFailed() {
  for (const JobRange& failed : Failed(INT64_MAX)) {
    if (!IsTimeFailure(failed.failure)) discarded_ += FinishFailed({failed.first, failed.end});
  }
}

bool DeliveryState::Finish(const base::OffsetSpans& spans, int64_t schedule_room) {
  const int64_t former_next = next_;
  std::vector<ScheduledJob> skipped;
  bool fits = true;
  for (const OffsetSpan span : spans) {
    if (span.first < former_next) {
      Change(span, [](JobRange& range) { return FinishIf(true, range); });
      schedule_.Replace(span);
      changes_.push_back(span);
    }

    fits = span.first - next_ <= schedule_room - std::ssize(skipped);
    if (!fits) break;
    for (; next_ < span.first; ++next_) skipped.push_back({next_, 0});
    next_ = std::max(next_, span.end);
  }

  schedule_.Replace({former_next, next_}, skipped);
  changes_.push_back({former_next, next_});
  return fits;
}

base::OffsetSpans DeliveryState::Finished() const {
  base::OffsetSpans finished;
  int64_t at = start();
  const auto pass = [&](OffsetSpan unfinished_span) {
    for (const ScheduledJob& job : schedule_.Within({at, unfinished_span.first})) {
      AppendSpan({at, job.offset}, finished);
      at = job.offset + 1;
    }
    AppendSpan({at, unfinished_span.first}, finished);
    at = unfinished_span.end;
  };

  for (const auto& [first, range] : ranges_) pass({first, range.end});
  pass({next_, next_});
  return finished;
}

// ---- storage ----

std::vector<OffsetSpan> DeliveryState::PopChanges() {
  std::ranges::sort(changes_, {}, &OffsetSpan::first);
  std::vector<OffsetSpan> merged;
  for (const OffsetSpan span : changes_) AppendSpan(span, merged);
  changes_ = std::vector<OffsetSpan>();
  return merged;
}

void DeliveryState::Restore(int64_t next, std::span<const OffsetSpan> cleared,
                            std::vector<JobRange> ranges) {
  const auto clear = [](JobRange& range) {
    range.state = JobState::kFinished;
    return false;
  };

  next_ = next;
  for (const OffsetSpan span : cleared) {
    Change(span, clear);
    schedule_.Replace(span);
  }
  for (JobRange& range : ranges) {
    Change({range.first, range.end}, clear);
    Insert(std::move(range));
  }
}

void DeliveryState::RestoreScheduled(std::span<const ScheduledJob> jobs) {
  // Other jobs may lie between them, so each run of neighbours is merged on its own.
  constexpr int64_t kNearOffsets = 1024;
  while (!jobs.empty()) {
    size_t count = jobs.front().offset >= schedule_.end_offset() ? jobs.size() : 1;
    while (count < jobs.size() && jobs[count].offset - jobs[count - 1].offset <= kNearOffsets) {
      ++count;
    }

    const OffsetSpan span{jobs.front().offset, jobs[count - 1].offset + 1};
    std::vector<ScheduledJob> merged;
    std::ranges::set_union(jobs.first(count), schedule_.Within(span), std::back_inserter(merged),
                           {}, &ScheduledJob::offset, &ScheduledJob::offset);
    schedule_.Replace(span, merged);
    jobs = jobs.subspan(count);
  }
}

// ---- ranges ----

void DeliveryState::Change(OffsetSpan span, absl::FunctionRef<bool(JobRange&)> change) {
  SplitAt(span.first);
  SplitAt(span.end);
  for (auto at = ranges_.lower_bound(span.first); at != ranges_.end() && at->first < span.end;) {
    JobRange& range = at->second;
    RemoveFromIndexes(range);
    if (change(range)) changes_.push_back({range.first, range.end});
    if (range.state == JobState::kFinished) {
      if (range.is_discarded) discarded_ += range.size();
      at = ranges_.erase(at);
      continue;
    }
    if (range.state != JobState::kAcquired) range.holder = nullptr;
    AddToIndexes(range);
    ++at;
  }
}

void DeliveryState::SplitAt(int64_t offset) {
  const auto after = ranges_.lower_bound(offset);
  if (after == ranges_.begin() || std::prev(after)->second.end <= offset) return;

  JobRange& lower = std::prev(after)->second;
  RemoveFromIndexes(lower);
  JobRange upper = lower;
  upper.first = offset;
  lower.end = offset;
  AddToIndexes(lower);
  Insert(std::move(upper));
}

void DeliveryState::Insert(JobRange range) {
  AddToIndexes(range);
  const int64_t first = range.first;
  ranges_.emplace(first, std::move(range));
}

void DeliveryState::AddToIndexes(const JobRange& range) {
  if (range.error != nullptr) error_bytes_ += kErrorFramingBytes + range.error->size();
  counts_[static_cast<size_t>(range.state)] += range.size();

  if (range.state == JobState::kAvailable) {
    available_.insert(range.first);
    return;
  }
  if (range.state == JobState::kFailed) {
    failed_.insert(range.first);
    return;
  }

  timers_.emplace(range.until_ms, range.first);
  if (range.state != JobState::kAcquired) return;
  int64_t& held = holders_[*range.holder];
  if (held == 0) holder_name_bytes_ += range.holder->worker.size();
  held += range.size();
}

void DeliveryState::RemoveFromIndexes(const JobRange& range) {
  if (range.error != nullptr) error_bytes_ -= kErrorFramingBytes + range.error->size();
  counts_[static_cast<size_t>(range.state)] -= range.size();
  CAIRN_DCHECK(count(range.state) >= 0, "each job is counted in its state");

  if (range.state == JobState::kAvailable) {
    available_.erase(range.first);
    return;
  }
  if (range.state == JobState::kFailed) {
    failed_.erase(range.first);
    return;
  }

  timers_.erase({range.until_ms, range.first});
  if (range.state != JobState::kAcquired) return;
  const auto held = holders_.find(*range.holder);
  CAIRN_DCHECK(held != holders_.end(), "each locked job has a holder");
  held->second -= range.size();
  if (held->second > 0) return;
  holder_name_bytes_ -= range.holder->worker.size();
  holders_.erase(held);
}

}  // namespace cairn::groups

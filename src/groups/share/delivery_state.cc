#include "groups/share/delivery_state.h"

#include <algorithm>
#include <iterator>

#include "cluster/plan/share_settings.h"

namespace cairn::groups {
namespace {

using DeliveryContext = DeliveryState::Context;

// For workers of cairn's own API. Kafka clients expect no delay.
constexpr int32_t kNativeRetryDelayMs = 1'000;
// After this many, even a delay of 1 ms exceeds every limit.
constexpr int kMaxDelayDoublings = 30;

void CountOutcome(const DeliveryContext& context, JobOutcome outcome, const JobRange& range) {
  context.outcomes[static_cast<size_t>(outcome)] += range.size();
}

int64_t BackOffMs(const DeliveryRules& rules, const JobRange& range) {
  const int64_t first_ms =
      rules.retry_delay_ms.value_or(range.holder->session == 0 ? kNativeRetryDelayMs : 0);
  return std::min(first_ms << std::clamp(range.deliveries - 1, 0, kMaxDelayDoublings),
                  std::max<int64_t>(first_ms, rules.max_retry_delay_ms));
}

void FailJobs(const DeliveryContext& context, JobFailure failure, JobRange& range) {
  range.state = JobState::kFailed;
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

bool FinishIf(bool condition, JobRange& range) {
  if (condition) range.state = JobState::kFinished;
  return condition;
}

}  // namespace

// ---- transitions ----

void DeliveryState::Acquire(const Context& context, int64_t end, int64_t spread, Fetch& fetch) {
  while (fetch.wanted > 0 && first_available() < end) {
    const JobRange& lowest = ranges_.at(first_available());
    const int32_t left = context.rules.delivery_limit - lowest.deliveries;
    if (left == 1 && !fetch.grants.empty()) return;
    if (left == 1) fetch.wanted = 1;
    Change({lowest.first, std::min({lowest.end, end, lowest.first + fetch.wanted})},
           [&](JobRange& range) {
             if (left > 0) {
               LockJobs(context, fetch, range);
               fetch.wanted -= range.size();
             } else {  // the limit was lowered
               FailJobs(context, JobFailure::kExhausted, range);
             }
             return true;
           });
  }
  const int64_t size = std::min({fetch.wanted * spread, fetch.new_offsets, end - next_,
                                 context.rules.max_unfinished - unfinished()});
  if (size <= 0) return;
  JobRange range{.first = next_, .end = next_ + size};
  LockJobs(context, fetch, range);
  fetch.wanted -= (size + spread - 1) / spread;
  fetch.new_offsets -= size;
  next_ = range.end;
  changes_.push_back({range.first, range.end});
  Insert(std::move(range));
}

bool DeliveryState::MayAcknowledge(const std::string& worker, const AckRange& ack,
                                   Attempt attempt) const {
  if (ack.type == AckType::kRelease && attempt == Attempt::kRepeated) return true;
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
    if (ack.first < floor || ack.end <= ack.first || ack.end > next_ || ack.type < AckType::kGap ||
        ack.type > AckType::kRenew || ack.delay_ms > cluster::kMaxShareDelayMs) {
      return kafka::ErrorCode::kInvalidRequest;
    }
    floor = ack.end;
  }
  for (const AckRange& ack : acks) {
    if ((ack.type == AckType::kRenew && !context.rules.allows_renewals) ||
        !MayAcknowledge(worker, ack, attempt)) {
      return kafka::ErrorCode::kInvalidRecordState;
    }
  }
  for (const AckRange& ack : acks) {
    Change({ack.first, ack.end}, [&](JobRange& range) {
      if (!HoldsJobs(worker, ack, range)) return false;
      ApplyAck(context, ack, range);
      return ack.type != AckType::kRenew;
    });
  }
  return kafka::ErrorCode::kNone;
}

int64_t DeliveryState::Apply(const Context& context, const ReadNote& note) {
  const bool has_no_records = note.type == ReadNote::Type::kNoRecords;
  Change({note.first, note.end}, [&](JobRange& range) {
    const bool is_granted = range.state == JobState::kAcquired && range.ticket == note.ticket;
    if (has_no_records) return FinishIf(is_granted || AwaitsDelivery(range), range);
    if (!is_granted) return false;
    --range.deliveries;
    if (note.delay_ms > cluster::kMaxShareDelayMs) {
      FailJobs(context, JobFailure::kDelayTooLong, range);
    } else {
      RetryJobs(context, note.delay_ms, range);
    }
    return true;
  });
  if (has_no_records && note.first <= next_ && next_ < note.end) {
    changes_.push_back({std::exchange(next_, note.end), note.end});
  }
  return note.type == ReadNote::Type::kRemoved ? Trim(note.end) : 0;
}

void DeliveryState::Unlock(const Context& context, absl::FunctionRef<bool(const JobRange&)> selects,
                           Delivery delivery) {
  std::vector<OffsetSpan> selected;
  for (const auto& [first, range] : ranges_) {
    if (range.state == JobState::kAcquired && selects(range))
      selected.push_back({first, range.end});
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

int64_t DeliveryState::Trim(int64_t log_start) {
  const int64_t before = unfinished();
  Change({0, log_start}, [](JobRange& range) { return FinishIf(AwaitsDelivery(range), range); });
  const int64_t undelivered = std::max<int64_t>(log_start - next_, 0);
  if (undelivered > 0) changes_.push_back({std::exchange(next_, log_start), log_start});
  return before - unfinished() + undelivered;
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

void DeliveryState::FinishFailed(OffsetSpan span) {
  Change(span, [](JobRange& range) { return FinishIf(range.state == JobState::kFailed, range); });
}

// ---- storage ----

std::vector<OffsetSpan> DeliveryState::TakeChanges() {
  std::ranges::sort(changes_, {}, &OffsetSpan::first);
  std::vector<OffsetSpan> merged;
  for (const OffsetSpan span : std::exchange(changes_, {})) {
    if (merged.empty() || merged.back().end < span.first) merged.push_back(span);
    merged.back().end = std::max(merged.back().end, span.end);
  }
  return merged;
}

void DeliveryState::Restore(int64_t next, std::span<const OffsetSpan> cleared,
                            std::vector<JobRange> ranges) {
  const auto clear = [](JobRange& range) {
    range.state = JobState::kFinished;
    return false;
  };
  next_ = next;
  for (const OffsetSpan span : cleared) Change(span, clear);
  for (JobRange& range : ranges) {
    Change({range.first, range.end}, clear);
    Insert(std::move(range));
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
  upper.first = lower.end = offset;
  AddToIndexes(lower);
  Insert(std::move(upper));
}

void DeliveryState::Insert(JobRange range) {
  AddToIndexes(range);
  const int64_t first = range.first;
  ranges_.emplace(first, std::move(range));
}

void DeliveryState::AddToIndexes(const JobRange& range) {
  counts_[static_cast<size_t>(range.state)] += range.size();
  if (range.state == JobState::kAvailable) return void(available_.insert(range.first));
  if (range.state == JobState::kFailed) return void(failed_.insert(range.first));
  timers_.emplace(range.until_ms, range.first);
  if (range.state != JobState::kAcquired) return;
  int64_t& held = holders_[*range.holder];
  if (held == 0) holder_name_bytes_ += range.holder->worker.size();
  held += range.size();
}

void DeliveryState::RemoveFromIndexes(const JobRange& range) {
  counts_[static_cast<size_t>(range.state)] -= range.size();
  if (range.state == JobState::kAvailable) return void(available_.erase(range.first));
  if (range.state == JobState::kFailed) return void(failed_.erase(range.first));
  timers_.erase({range.until_ms, range.first});
  if (range.state != JobState::kAcquired) return;
  const auto held = holders_.find(*range.holder);
  held->second -= range.size();
  if (held->second > 0) return;
  holder_name_bytes_ -= range.holder->worker.size();
  holders_.erase(held);
}

}  // namespace cairn::groups

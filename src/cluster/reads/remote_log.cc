#include "cluster/reads/remote_log.h"

#include <algorithm>
#include <utility>

#include "base/error_info.h"
#include "base/strings.h"
#include "log/record_time.h"

namespace cairn::cluster {
namespace {

// How long the other node waits for records before it sends an empty answer.
constexpr int32_t kWaitMs = 5'000;
// Kept small, because a client of a thousand partitions holds this much of each in memory.
constexpr size_t kMostAskedBytes = 256 << 10;
// A reader of single batches still gets several small ones for a round trip.
constexpr size_t kLeastAskedBytes = 8 << 10;
// The pause after a request that failed, or came back empty at once.
constexpr int64_t kPauseMs = 200;
// The pause when more readers wait than two nodes allow calls. All readers then poll.
constexpr int64_t kCrowdedPauseMs = 500;

// True if a retry may succeed, on the same node or on another one.
bool IsPassing(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
         absl::IsCancelled(status) || absl::IsInternal(status);
}

absl::Status Silent(const absl::Status& why) {
  const auto info = base::GetErrorInfo(why);
  if (info && info->reason == base::reason::kNotLeader) return why;
  return base::MakeError(
      absl::StatusCode::kUnavailable,
      base::StrCat("no node that has the records is reachable: ", base::StdView(why.message())),
      base::reason::kNotLeader);
}

}  // namespace

Offset RemoteLog::log_start() const {
  const base::MutexLock lock(mutex_);
  return log_start_;
}

Offset RemoteLog::high_watermark() const {
  const base::MutexLock lock(mutex_);
  return high_watermark_;
}

broker::LogEnds RemoteLog::ends() const {
  const base::MutexLock lock(mutex_);
  return ends_;
}

void RemoteLog::RaiseEnds(Offset high_watermark, const broker::LogEnds& ends) {
  const base::MutexLock lock(mutex_);
  NoteEnds(high_watermark, ends);
}

bool RemoteLog::KnowsEnds() {
  {
    const base::MutexLock lock(mutex_);
    if (answered_ms_ >= 0 && NowMs() - answered_ms_ <= kFreshMs) return true;
    if (asks_for_ends_) return false;
    asks_for_ends_ = true;
  }
  // The callback keeps this log alive until its reader asks again.
  // After an error, that reader asks again and gets the error itself.
  Ask({.await_end = true}, [self = shared_from_this()](const absl::StatusOr<ReadAnswer>&) {
    {
      const base::MutexLock lock(self->mutex_);
      self->asks_for_ends_ = false;
    }
    self->dependencies_.loop->PostAfter(kFreshMs * 1'000'000, [self] {});
  });
  return false;
}

absl::StatusOr<broker::FetchResult> RemoteLog::Fetch(Offset from, size_t max_bytes) {
  wanted_bytes_.store(max_bytes, std::memory_order_relaxed);
  const base::MutexLock lock(mutex_);
  broker::FetchResult result;
  result.from = from;
  result.log_start = log_start_;
  result.high_watermark = high_watermark_;

  for (size_t i = held_.size(); i-- > 0;) {  // the newest first
    Held& held = held_[i];
    if (held.from > from || NowMs() - held.at_ms > kHeldMs) continue;
    if (!held.entries.ok()) {
      if (held.from != from) continue;
      return held.entries.status();
    }

    size_t bytes = 0;
    for (const log::Entry& entry : *held.entries) {
      if (entry.header.end_offset() <= from) continue;
      if (!entry.header.is_transaction_gap() && !log::HoldsRecordFrom(entry, from)) continue;
      const bool first = result.entries.empty();
      if (!first && bytes + entry.size_bytes() > max_bytes) break;
      bytes += entry.size_bytes();
      result.entries.push_back(entry);
    }
    if (result.entries.empty()) continue;

    const Offset end = result.entries.back().header.end_offset();
    held.taken = held.taken || end == held.entries->back().header.end_offset();
    result.high_watermark = std::max(result.high_watermark, end);
    result.deletions_before = deletions_before_;
    if (held.taken && dependencies_.memory->short_of_bytes()) {
      held_.erase(held_.begin() + static_cast<std::ptrdiff_t>(i));
    }
    return result;
  }
  return result;
}

RemoteLog::WaitId RemoteLog::Await(Offset from, Ready ready) {
  WaitId id = 0;
  bool has_backlog = false;
  {
    const base::MutexLock lock(mutex_);
    id = ++last_wait_;
    waits_.emplace(id, Wait{.from = from, .ready = std::move(ready)});
    has_backlog = from < high_watermark_;
    if (has_backlog && dependencies_.memory->short_of_bytes()) {
      std::erase_if(held_, [](const Held& one) { return one.taken; });
    }
  }
  // A wait at the end of the log may last for hours, so it reserves nothing.
  if (has_backlog) {
    AskWithMemory(id, from, AskedBytes());
  } else {
    AskRecords(id, from);
  }
  return id;
}

void RemoteLog::AskWithMemory(WaitId id, Offset from, size_t bytes) {
  base::MemoryPool::Share share =
      dependencies_.memory->Take(bytes, [weak = weak_from_this(), loop = dependencies_.loop, id,
                                         from](base::MemoryPool::Share later) {
        if (weak.expired()) return;
        loop->Post([weak, id, from, granted = std::move(later)]() mutable {
          if (const auto self = weak.lock()) self->OnMemory(id, from, std::move(granted));
        });
      });
  if (!share.empty()) OnMemory(id, from, std::move(share));
}

void RemoteLog::OnMemory(WaitId id, Offset from, base::MemoryPool::Share share) {
  {
    const base::MutexLock lock(mutex_);
    const auto wait = waits_.find(id);
    if (wait == waits_.end()) return;
    wait->second.reserved = std::move(share);
  }
  AskRecords(id, from);
}

void RemoteLog::Cancel(WaitId wait) {
  Ready ready;
  {
    const base::MutexLock lock(mutex_);
    const auto found = waits_.find(wait);
    if (found == waits_.end()) return;
    ready = std::move(found->second.ready);
    waits_.erase(found);
  }
  dependencies_.loop->Post([ready = std::move(ready)]() mutable {
    ready(absl::CancelledError("the wait was cancelled"));
  });
}

void RemoteLog::Ask(ReadRequest request, Answered answered) {
  request.group = group_;
  request.of_leader = of_leader_ || request.barrier;
  if (isolation_ == broker::Isolation::kCommitted) request.committed.emplace(true);
  dependencies_.ask(request, [weak = weak_from_this(), answered = std::move(answered)](
                                 absl::StatusOr<ReadAnswer> answer) mutable {
    if (!answer.ok()) {
      return answered(IsPassing(answer.status()) ? Silent(answer.status()) : answer.status());
    }
    if (const auto self = weak.lock()) {
      const base::MutexLock lock(self->mutex_);
      self->Note(*answer);
    }
    answered(std::move(answer));
  });
}

size_t RemoteLog::AskedBytes() const {
  return std::clamp(wanted_bytes_.load(std::memory_order_relaxed), kLeastAskedBytes,
                    kMostAskedBytes);
}

void RemoteLog::AskRecords(WaitId id, Offset from) {
  ReadRequest request{.group = group_,
                      .of_leader = of_leader_,
                      .from = static_cast<int64_t>(from.value()),
                      .max_bytes = static_cast<int32_t>(AskedBytes()),
                      .wait_ms = kWaitMs};
  if (isolation_ == broker::Isolation::kCommitted) request.committed.emplace(true);
  dependencies_.ask(request, [weak = weak_from_this(), id, from,
                              asked_ms = NowMs()](absl::StatusOr<ReadAnswer> answer) {
    if (const auto self = weak.lock()) self->OnRecords(id, from, asked_ms, std::move(answer));
  });
}

void RemoteLog::AskLater(WaitId id, Offset from, int64_t pause_ms) {
  dependencies_.loop->PostAfter(pause_ms * 1'000'000, [weak = weak_from_this(), id, from] {
    const auto self = weak.lock();
    if (self == nullptr) return;
    {
      const base::MutexLock lock(self->mutex_);
      if (!self->waits_.contains(id)) return;
    }
    self->AskRecords(id, from);
  });
}

void RemoteLog::OnRecords(WaitId id, Offset from, int64_t asked_ms,
                          absl::StatusOr<ReadAnswer> answer) {
  const int64_t now_ms = NowMs();
  Ready ready;
  absl::Status outcome;
  {
    const base::MutexLock lock(mutex_);

    auto wait = waits_.find(id);
    const bool found = answer.ok() && !answer->entries.empty();
    // A client whose waits are shorter than the other node takes would otherwise never be served.
    if (found && wait == waits_.end()) {
      wait = std::ranges::find_if(waits_, [from](const auto& later) {
        return later.second.from == from && !later.second.reserved.empty();
      });
    }

    base::MemoryPool::Share reserved;
    if (wait != waits_.end()) reserved = std::move(wait->second.reserved);
    if (answer.ok()) {
      Note(*answer);
      deletions_before_ = std::max(deletions_before_, answer->found);
    }
    const bool lacks_memory = found && !HoldRecords(from, answer->entries, std::move(reserved));
    if (wait == waits_.end()) return;

    if (lacks_memory) {
      return dependencies_.loop->Post(
          [weak = weak_from_this(), id, from, bytes = log::MemoryOf(answer->entries)] {
            if (const auto self = weak.lock()) self->AskWithMemory(id, from, bytes);
          });
    }
    if (answer.ok() && !found) {
      wait->second.silent_since_ms = -1;
      return AskLater(id, from, now_ms - asked_ms < kPauseMs ? kPauseMs : 0);
    }

    if (absl::IsResourceExhausted(answer.status())) return AskLater(id, from, kCrowdedPauseMs);
    if (IsPassing(answer.status())) {
      int64_t& since_ms = wait->second.silent_since_ms;
      if (since_ms < 0) since_ms = asked_ms;
      if (now_ms - since_ms < kPatienceMs) return AskLater(id, from, kPauseMs);
      outcome = Silent(answer.status());
    } else if (!answer.ok()) {
      Hold({.from = from, .entries = answer.status(), .at_ms = now_ms});  // for Fetch
      outcome = answer.status();
    }

    ready = std::move(wait->second.ready);
    waits_.erase(wait);
  }
  ready(std::move(outcome));
}

void RemoteLog::Note(const ReadAnswer& answer) {
  answered_ms_ = NowMs();
  log_start_ = answer.log_start;
  const Offset end = answer.high_watermark;
  NoteEnds(end, answer.ends.value_or(broker::LogEnds{end, end, end}));
}

void RemoteLog::NoteEnds(Offset high_watermark, const broker::LogEnds& ends) {
  high_watermark_ = std::max(high_watermark_, high_watermark);
  ends_ = {.high_watermark = std::max(ends_.high_watermark, ends.high_watermark),
           .last_stable = std::max(ends_.last_stable, ends.last_stable),
           .readable = std::max(ends_.readable, ends.readable)};
}

bool RemoteLog::HoldRecords(Offset from, std::vector<log::Entry>& entries,
                            base::MemoryPool::Share reserved) {
  const size_t bytes = log::MemoryOf(entries);
  if (reserved.empty()) reserved = dependencies_.memory->TakeSome(bytes);
  if (reserved.empty()) return false;
  reserved.Resize(bytes);
  Hold({.from = from,
        .entries = std::move(entries),
        .at_ms = NowMs(),
        .memory = std::move(reserved)});
  return true;
}

void RemoteLog::Hold(Held held) {
  std::erase_if(held_, [](const Held& one) { return one.taken || !one.entries.ok(); });
  if (held_.size() == kMaxHeld) held_.pop_front();
  held_.push_back(std::move(held));
  DropExpiredLater();
}

void RemoteLog::DropExpiredLater() {
  if (held_.empty() || drops_expired_) return;

  drops_expired_ = true;
  const int64_t delay_ms = held_.front().at_ms + kHeldMs + 1 - NowMs();
  dependencies_.loop->PostAfter(
      std::max<int64_t>(delay_ms, 0) * 1'000'000, [weak = weak_from_this()] {
        const auto self = weak.lock();
        if (self == nullptr) return;
        const base::MutexLock lock(self->mutex_);
        self->drops_expired_ = false;
        std::erase_if(self->held_, [now_ms = self->NowMs()](const Held& one) {
          return now_ms - one.at_ms > kHeldMs;
        });
        self->DropExpiredLater();
      });
}

void RemoteLog::DropWaiting() {
  std::map<WaitId, Wait> waits;
  const base::MutexLock lock(mutex_);
  waits.swap(waits_);
}

std::shared_ptr<RemoteLog> RemoteLogs::Find(
    GroupId group, bool of_leader, broker::Isolation isolation,
    const std::function<std::shared_ptr<RemoteLog>()>& make) {
  const base::MutexLock lock(mutex_);
  std::weak_ptr<RemoteLog>& known = logs_[{group, of_leader, isolation}];
  std::shared_ptr<RemoteLog> log = known.lock();
  if (log != nullptr) return log;
  log = make();
  known = log;
  std::erase_if(logs_, [](const auto& one) { return one.second.expired(); });
  return log;
}

void RemoteLogs::DropWaiting() {
  std::map<Key, std::weak_ptr<RemoteLog>> logs;
  {
    const base::MutexLock lock(mutex_);
    logs.swap(logs_);
  }
  for (const auto& [key, weak] : logs) {
    if (const auto log = weak.lock()) log->DropWaiting();
  }
}

}  // namespace cairn::cluster

// The half of RaftReplica that concerns the disk: what is stored, how it fails, how the group is
// opened again and closed.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/error_info.h"
#include "base/strings.h"
#include "consensus/raft/core_state.h"
#include "consensus/raft/raft_replica.h"
#include "env/ownership.h"
#include "log/entry_run.h"

namespace cairn::consensus {
namespace {

// Pause before a failed group is opened again: first and longest.
constexpr int64_t kFirstReopenPauseMs = 1'000;
constexpr int64_t kLongestReopenPauseMs = 15'000;
// A full disk is looked at this often.
constexpr int64_t kFullDiskPauseMs = 200;
// Of a log that is opened again, at a time.
constexpr size_t kReadBytes = 4 << 20;

// The batches of `log` from `from` on; only transaction markers keep their records. Blocking. Where
// the log is damaged they end: its replica neither votes nor leads, and is opened again when it is
// repaired.
absl::StatusOr<std::vector<log::Entry>> BatchesFrom(const log::Log& log, Offset from) {
  std::vector<log::Entry> batches;
  from = std::max(from, log.start_offset());
  while (from < log.end_offset()) {
    auto read = log.ReadAllBatches(from, log.end_offset(), kReadBytes);
    if (absl::IsDataLoss(read.status())) break;
    if (!read.ok()) return read.status();
    if (read->empty()) break;
    for (log::Entry& entry : *read) {
      from = entry.header.end_offset();
      entry.buffer =
          entry.header.is_marker() ? std::make_shared<std::string>(entry.body()) : nullptr;
      entry.body_position = 0;
      batches.push_back(std::move(entry));
    }
  }
  return batches;
}

absl::Status DiskFull(const absl::Status& cause) {
  return base::MakeError(absl::StatusCode::kResourceExhausted,
                         base::StrCat("the disk is full and nothing was stored; reads continue, "
                                      "and writes resume when space is available (",
                                      cause.message(), ")"),
                         base::reason::kDiskFull);
}

absl::Status DiskFailed(const absl::Status& cause) {
  // The disk is well when the process has no descriptor left.
  if (const auto info = base::GetErrorInfo(cause);
      info && info->reason == base::reason::kOutOfDescriptors) {
    return cause;
  }
  if (absl::IsResourceExhausted(cause)) {
    return base::MakeError(
        absl::StatusCode::kUnavailable,
        base::StrCat("the disk of this replica is full; it resumes when space is available (",
                     cause.message(), ")"),
        base::reason::kDiskFull);
  }
  return base::MakeError(
      absl::StatusCode::kUnavailable,
      base::StrCat("the disk failed; the log will be reopened from the data on disk (",
                   cause.message(), ")"),
      base::reason::kDiskFailed);
}

// Open, and damaged: others have what it lacks.
bool IsBeingRepaired(const log::Log& log) { return !log.failed() && log.damaged(); }

absl::Status Stopped() { return absl::UnavailableError("the broker is stopping"); }

}  // namespace

std::shared_ptr<const log::Log> RaftReplica::log() const {
  base::MutexLock lock(mutex_);
  return published_;
}

// ---- storing ----

void RaftReplica::Store(StoreEntries store, bool is_backlog) {
  if (!Writes()) {
    // What the disk has there instead is not what is committed, and nobody will cut it.
    persisted_ = std::min(persisted_, store.first - 1);
    return;
  }
  SetInflightLimit(store.entries);
  if (store.first <= stored_last_) {
    std::vector<log::Entry>& waiting = pending_.entries;
    while (!waiting.empty() && waiting.back().header.index >= store.first) waiting.pop_back();
    if (waiting.empty() && !pending_.reset) {
      pending_.truncate_from = std::min(pending_.truncate_from.value_or(store.first), store.first);
    }
    persisted_ = std::min(persisted_, store.first - 1);
  }
  stored_last_ = store.entries.back().header.index;
  if (dependencies_.unwritten_memory != nullptr && !is_leader()) {
    if (pending_.memory == nullptr) {
      pending_.memory =
          std::make_shared<base::MemoryPool::Share>(dependencies_.unwritten_memory->Overdraw(0));
    }
    size_t bytes = pending_.memory->size_bytes();
    for (const log::Entry& entry : store.entries) bytes += sizeof(entry) + entry.header.body_bytes;
    pending_.memory->Resize(bytes);
  }
  pending_.is_backlog = is_backlog && (pending_.is_backlog || pending_.entries.empty());
  std::move(store.entries.begin(), store.entries.end(), std::back_inserter(pending_.entries));
  ScheduleDisk();
}

void RaftReplica::CheckOffsets(NodeId from, const Message& message) {
  if (resetting_ || !outputs_.empty()) return;  // the offsets are not those of the core's log yet

  if (const auto* append = std::get_if<AppendEntries>(&message)) {
    const bool continues = !append->entries.empty() && append->prev_index != Index() &&
                           append->prev_index == core_->last_index() &&
                           append->prev_term == core_->TermAt(append->prev_index);
    if (continues && append->entries.front().header.base_offset != next_offset_) {
      core_->RejectLeader(from, append->term, {append->prev_term, append->prev_index}, NowMs());
    }
  } else if (const auto* snapshot = std::get_if<InstallSnapshot>(&message)) {
    // A log that starts after the committed entries starts after their records, too.
    const Offset committed_end = KnownEndOf(known_committed()).value_or(high_watermark_);
    if (snapshot->last_index >= known_committed() && snapshot->start_offset < committed_end) {
      core_->RejectLeader(from, snapshot->term, {snapshot->last_term, snapshot->last_index},
                          NowMs());
    }
  }
}

void RaftReplica::Reset(const ResetLog& reset) {
  backlog_.Clear();
  if (!Writes()) {
    persisted_ = Index();  // as in Store
    return;
  }
  const InstallSnapshot& snapshot = reset.snapshot;
  pending_ = {};
  pending_.reset = log::LogStart{.offset = snapshot.start_offset,
                                 .index = snapshot.last_index + 1,
                                 .term = snapshot.last_term};
  resetting_ = true;
  dependencies_.counters->snapshots_received.Add();
  unwritten_.clear();
  ends_.clear();
  append_times_.Clear();
  next_offset_ = snapshot.start_offset;
  stored_last_ = snapshot.last_index;
  persisted_ = Index();
  commit_index_ = snapshot.last_index;
  pending_.before_reset = owner_.OnReset(snapshot.start_offset, snapshot.state);
  traces_.Abandon(absl::AbortedError("the log was replaced by a snapshot"));
  ScheduleDisk();
}

void RaftReplica::ScheduleDisk() {
  if (scheduled_) return;
  scheduled_ = true;
  dependencies_.group_commit->Schedule(shared_from_this());
}

LogWork RaftReplica::TakePending() {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  scheduled_ = false;
  if (pending_.empty()) {
    FinishStop();
    return {};
  }
  LogWork work = std::exchange(pending_, {});
  work.keep_free_bytes = FreeBytesNeededFor(work.entries);
  // A follower of a compacted log gets an entry for every batch that was ever written.
  work.entries = log::PackRuns(std::move(work.entries), commit_index_ + 1);
  traces_.OnTaken();
  taken_.push_back(work.reset ? Index() : work.truncate_from);
  return work;
}

void RaftReplica::OnPersisted(const LogWork& work, const absl::Status& status) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  taken_.pop_front();
  if (!Writes()) {
    // Closed meanwhile; what the disk has is found when the log is opened again.
  } else if (!status.ok()) {
    if (!Hold(work, status)) OnDiskError(status);
  } else {
    space_.Release().IgnoreError();  // the disk has space again
    if (work.reset) {
      resetting_ = false;
      persisted_ = work.reset->index - 1;
      high_watermark_ = std::max(high_watermark_, work.reset->offset);
      has_published_ = false;  // the owner is told now
      core_->OnLogReset(persisted_, NowMs());
    }
    if (!work.entries.empty()) {
      Index durable = work.entries.back().header.end_index() - 1;
      // What a later piece of work cuts is not kept.
      if (pending_.truncate_from) durable = std::min(durable, *pending_.truncate_from - 1);
      for (const auto& cut : taken_) {
        if (cut) durable = std::min(durable, Index(std::max<uint64_t>(cut->value(), 1) - 1));
      }
      if (!resetting_ && durable > persisted_) {
        persisted_ = durable;
        while (!unwritten_.empty() && unwritten_.front().header.index <= durable) {
          unwritten_.pop_front();
        }
        traces_.OnPersisted(durable);
        core_->OnPersisted(durable, NowMs());
      }
    }
    PublishCommitted();
    Drain();
  }
  FinishStop();
}

// ---- failing ----

void RaftReplica::OnLogFailed(const absl::Status& why) {
  if (Writes()) OnDiskError(why);
}

void RaftReplica::Enter(ReplicaPhase phase) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  CAIRN_CHECK(MayFollow(phase_, phase), "a replica's phases follow their table");
  phase_ = phase;
  EndElection();
  EndTransfer();
  NoteChange();
}

// Ends the replica's part in its group, for a while or for good: there is no core any more, and
// everybody who waits hears why.
void RaftReplica::LetGo(ReplicaPhase phase, const absl::Status& why) {
  Enter(phase);
  ++epoch_;  // what is under way reports to nobody
  failure_ = why;
  core_.reset();
  outputs_.clear();
  stable_write_ = false;
  pending_ = {};
  backlog_.Clear();
  slow_disk_.Clear();
  slow_disk_.NoteWait(SlowDiskWatch::Wait::kNothing, NowMs());
  CloseOutboxes();
  is_leader_.store(false, std::memory_order_release);
  serves_.store(false, std::memory_order_release);
  may_read_.store(false, std::memory_order_release);
  space_.Clear();
  if (phase != ReplicaPhase::kFull) waits_alone_.store(false, std::memory_order_release);
  closed_.store(phase == ReplicaPhase::kClosed, std::memory_order_release);
  // Who votes alone leads again as soon as there is space, and knows meanwhile where its log ends.
  if (phase != ReplicaPhase::kFull) leader_.store(0, std::memory_order_release);
  dependencies_.counters->changed_groups.Note(group());
  for (auto& [token, read] : std::exchange(reads_, {})) read.done(failure_);
  owner_.OnAbandoned(failure_);
  traces_.Abandon(failure_);
  owner_.OnLeader(leader());
}

void RaftReplica::OnDiskError(const absl::Status& status) {
  fault_ = status;
  if (absl::IsResourceExhausted(status)) dependencies_.counters->no_space = true;
  const bool stops = phase_ == ReplicaPhase::kStops;
  if (!log_->failed() && absl::IsResourceExhausted(status) &&
      core_->configuration().IsSoleVoter(options_.self)) {
    // Nobody else has what was proposed, and the log is as before: the core forgets what it was
    // told, and begins again from the log when there is space.
    owner_.OnTruncated(log_->end_offset());
    // The entry that makes it the sole voter may be the one that found no room.
    if (core_->configuration_index() <= persisted_ && high_watermark_ == log_->end_offset()) {
      status_when_full_ = Status();
      status_when_full_.configuration_committed = true;
      waits_alone_.store(true, std::memory_order_release);
    }
    LetGo(stops ? ReplicaPhase::kStops : ReplicaPhase::kFull, DiskFull(status));
    if (!stops) WaitForSpace();
    return;
  }
  // Also when it is only full: others may have what was proposed, and commit it.
  if (stops) return LetGo(ReplicaPhase::kStops, DiskFailed(status));
  Enter(ReplicaPhase::kStepsAside);
  pending_ = {};
  failure_ = DiskFailed(status);
  core_->OnDiskFailed(NowMs());
  Drain();
}

bool RaftReplica::HasSpace() const {
  return !dependencies_.counters->reserve.IsFull(*dependencies_.fs, log_->options().directory);
}

void RaftReplica::WaitForSpace() {
  dependencies_.loop->PostAfter(
      kFullDiskPauseMs * 1'000'000, [self = shared_from_this(), epoch = epoch_] {
        if (epoch != self->epoch_) return;
        if (!self->HasSpace()) return self->WaitForSpace();
        self->RestartCore([](const absl::Status& /*the replica has closed*/) {});
      });
}

// Begins a new core on the open log.
void RaftReplica::RestartCore(absl::AnyInvocable<void(absl::Status)> done) {
  auto state = std::make_shared<absl::StatusOr<CoreState>>();
  reopening_ = true;
  dependencies_.group_commit->Run(
      log_,
      [self = shared_from_this(), log = log_, state] {
        *state = LoadCoreState(*log, *self->dependencies_.stable, self->options_.group);
        return state->status();
      },
      [self = shared_from_this(), state, epoch = epoch_,
       then = std::move(done)](const absl::Status& status) mutable {
        if (epoch != self->epoch_) return then(Stopped());
        if (status.ok()) {
          self->StartCore(**state);
        } else {
          self->Close(status);
        }
        then(status);
      });
}

void RaftReplica::Reload(absl::AnyInvocable<void(absl::Status)> done) {
  if (!Runs()) return done(failure_.ok() ? Stopped() : failure_);
  if (persisted_ != stored_last_ || !outputs_.empty()) {
    return done(absl::UnavailableError("the replica is receiving entries; try again"));
  }
  LetGo(ReplicaPhase::kClosed, absl::UnavailableError("the replica is being reopened"));
  RestartCore(std::move(done));
}

void RaftReplica::OnCoreClosed(const CoreClosed& closed) {
  Close(fault_.ok() ? absl::InternalError(closed.reason) : fault_);
}

void RaftReplica::Close(const absl::Status& why) {
  if (fault_.ok()) fault_ = why;
  if (absl::IsResourceExhausted(fault_)) dependencies_.counters->no_space = true;
  const absl::Status told = failure_.ok() ? DiskFailed(fault_) : failure_;
  if (phase_ == ReplicaPhase::kStops) return LetGo(ReplicaPhase::kStops, told);
  if (dependencies_.on_closed) dependencies_.on_closed(options_.group, why);
  LetGo(ReplicaPhase::kClosed, told);
  ScheduleReopen();
}

void RaftReplica::ScheduleReopen() {
  reopen_pause_ms_ = std::clamp(reopen_pause_ms_ * 2, kFirstReopenPauseMs, kLongestReopenPauseMs);
  dependencies_.loop->PostAfter(
      reopen_pause_ms_ * 1'000'000, [self = shared_from_this(), epoch = epoch_] {
        if (epoch != self->epoch_) return;
        if (!absl::IsResourceExhausted(self->fault_) || self->HasSpace()) {
          return self->Reopen();
        }
        self->reopen_pause_ms_ = 0;
        self->ScheduleReopen();
      });
}

void RaftReplica::Reopen() {
  if (IsBeingRepaired(*log_)) {
    // It stays in its place, and by now it may say which terms it holds.
    auto state = std::make_shared<absl::StatusOr<CoreState>>();
    auto batches = std::make_shared<absl::StatusOr<std::vector<log::Entry>>>();
    return dependencies_.group_commit->Run(
        log_,
        [self = shared_from_this(), log = log_, state, batches, from = high_watermark_] {
          *batches = BatchesFrom(*log, from);
          if (!batches->ok()) return batches->status();
          *state = LoadCoreState(*log, *self->dependencies_.stable, self->options_.group);
          return state->status();
        },
        [self = shared_from_this(), state, batches, epoch = epoch_](const absl::Status& status) {
          if (epoch != self->epoch_) return;
          if (!status.ok()) return self->ScheduleReopen();
          self->reopen_pause_ms_ = 0;
          self->TellUncommitted(**batches);
          self->StartCore(**state);
        });
  }
  reopening_ = true;
  struct Opened {
    absl::StatusOr<std::unique_ptr<log::Log>> log{nullptr};
    absl::StatusOr<CoreState> state;
    absl::StatusOr<std::vector<log::Entry>> batches;
  };
  auto open = [self = shared_from_this(), epoch = epoch_, from = high_watermark_]() mutable {
    auto opened = std::make_shared<Opened>();
    log::RecoveryReport report;
    opened->log = log::Log::Open(*self->dependencies_.fs, *self->dependencies_.clock,
                                 self->log_->options(), report);
    if (opened->log.ok()) {
      opened->state =
          RecoverCoreState(**opened->log, *self->dependencies_.stable, self->options_.group);
      opened->batches = BatchesFrom(**opened->log, from);
      if (!opened->batches.ok()) opened->log = opened->batches.status();
    }
    env::Executor& loop = *self->dependencies_.loop;
    loop.Post([self = std::move(self), epoch, opened = std::move(opened)] {
      if (epoch != self->epoch_) return;
      self->Reopened(std::move(opened->log), std::move(opened->state), opened->batches);
    });
  };
  // Behind what the disk still does on the failed log.
  dependencies_.group_commit->Release(
      log_, [opener = dependencies_.opener, open = std::move(open)]() mutable {
        opener->Post(std::move(open));
      });
}

void RaftReplica::Reopened(absl::StatusOr<std::unique_ptr<log::Log>> log,
                           absl::StatusOr<CoreState> state,
                           const absl::StatusOr<std::vector<log::Entry>>& batches) {
  absl::Status status = log.ok() ? state.status() : log.status();
  const bool complete = log.ok() && (*log)->end_offset() >= high_watermark_;
  if (status.ok() && !complete) {
    status =
        absl::DataLossError(base::StrCat("the log ends at offset ", (*log)->end_offset().value(),
                                         ", but ", high_watermark_.value(), " was committed"));
  }
  // One that is damaged where it says which terms it holds is shown to who repairs it.
  if (status.ok() || (complete && absl::IsDataLoss(status) && IsBeingRepaired(**log))) {
    log_ = *std::move(log);
    base::MutexLock lock(mutex_);
    published_ = log_;
  }
  if (!status.ok()) {
    fault_ = status;
    failure_ = DiskFailed(status);
    return ScheduleReopen();
  }
  reopen_pause_ms_ = 0;
  TellUncommitted(*batches);
  StartCore(*state);
}

// The owner has heard of entries that never reached the disk, and that those in their place were
// cut off, which they were not. Producers would be told of batches that are not there.
void RaftReplica::TellUncommitted(const std::vector<log::Entry>& batches) {
  owner_.OnTruncated(high_watermark_);
  owner_.OnAppended(batches);
}

// ---- operations on the log, the end ----

// Also without a core: to be repaired, and to make room on a full disk.
bool RaftReplica::MayUseLog() const {
  if (Runs()) return true;
  if (phase_ == ReplicaPhase::kClosed && IsBeingRepaired(*log_)) return true;
  const bool full = phase_ == ReplicaPhase::kFull ||
                    (phase_ == ReplicaPhase::kClosed && absl::IsResourceExhausted(fault_));
  return full && !reopening_ && !log_->failed();
}

void RaftReplica::RunOnLog(LogOperation operation, absl::AnyInvocable<void(absl::Status)> done) {
  CAIRN_DCHECK_ON(*dependencies_.loop);
  if (!MayUseLog()) {
    absl::Status status = failure_.ok() ? absl::UnavailableError("the log is not open") : failure_;
    dependencies_.loop->Post([status = std::move(status), done = std::move(done)]() mutable {
      done(std::move(status));
    });
    return;
  }
  dependencies_.group_commit->Run(
      log_,
      [log = log_, committed = committed_here(), operation = std::move(operation)]() mutable {
        log->NoteCommitted(committed);
        return operation(*log);
      },
      [self = shared_from_this(), epoch = epoch_,
       done = std::move(done)](absl::Status status) mutable {
        if (self->Writes()) {
          // After a success, a failure belongs to later work, which reports it with its cause.
          if (epoch == self->epoch_ && !status.ok() && self->log_->failed()) {
            self->OnDiskError(status);
          } else if (const Index first = self->log_->first_index();
                     !self->resetting_ && first > self->core_->snapshot_index() + 1 &&
                     first - 1 <= self->persisted_) {
            // Also a core that began during the operation: no later one may follow to tell it.
            self->core_->OnCompacted(first - 1, self->NowMs());
            self->Drain();
          }
        }
        done(std::move(status));
      });
}

void RaftReplica::Stop(LogOperation last, absl::AnyInvocable<void(absl::Status)> done) {
  dependencies_.loop->Cancel(timer_);
  timer_ = 0;
  last_operation_ = std::move(last);
  stopped_ = std::move(done);
  if (Runs()) {
    Enter(ReplicaPhase::kStops);
  } else {
    LetGo(ReplicaPhase::kStops, failure_.ok() ? Stopped() : failure_);
  }
  FinishStop();
}

void RaftReplica::FinishStop() {
  if (phase_ != ReplicaPhase::kStops || !taken_.empty() || scheduled_) return;
  LetGo(ReplicaPhase::kStopped, Stopped());
  auto close = [self = shared_from_this(), last = std::exchange(last_operation_, nullptr),
                done = std::exchange(stopped_, nullptr)]() mutable {
    absl::Status status;
    if (!self->log_->failed()) {
      if (last) status = last(*self->log_);
      status.Update(self->log_->Close());
    }
    env::Executor& loop = *self->dependencies_.loop;
    loop.Post([self = std::move(self), status = std::move(status),
               done = std::move(done)]() mutable { done(std::move(status)); });
  };
  // Behind what the disk still does on the log.
  dependencies_.group_commit->Release(
      log_, [opener = dependencies_.opener, close = std::move(close)]() mutable {
        opener->Post(std::move(close));
      });
}

}  // namespace cairn::consensus

#include "consensus/raft/group_commit.h"

#include <algorithm>
#include <utility>

#include "base/debug_check.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::consensus {

namespace {

// With more logs ahead of it, a write does not wait for its roll.
constexpr size_t kMaxLogsBeforeRoll = 8;
// Even if each log needs its own sync, a volume with 3,000 IOPS finishes a group well within
// CoreOptions::disk_stall_ms.
constexpr size_t kMaxLogsPerGroup = 512;

uint64_t BytesOf(const LogWork& work) {
  uint64_t bytes = 0;
  for (const log::Entry& entry : work.entries) bytes += entry.size_bytes();
  return bytes;
}

absl::Status Perform(const LogWork& work, log::Log& log, log::Rolls rolls) {
  if (work.before_reset) CAIRN_RETURN_IF_ERROR(work.before_reset());
  if (work.reset.has_value()) CAIRN_RETURN_IF_ERROR(log.Reset(*work.reset));
  if (work.truncate_from.has_value()) {
    CAIRN_RETURN_IF_ERROR(log.TruncateSuffix(*work.truncate_from));
  }
  if (work.entries.empty()) return absl::OkStatus();
  const log::EntryHeader& first = work.entries.front().header;
  if (first.index != log.end_index() || first.base_offset != log.end_offset()) {
    // A peer's entries whose offsets do not continue our log are never written.
    return absl::InternalError(
        base::StrCat("entry at index ", first.index.value(), " and offset ",
                     first.base_offset.value(), " does not continue a log that ends at index ",
                     log.end_index().value(), " and offset ", log.end_offset().value()));
  }
  return log.Write(work.entries, rolls);
}

}  // namespace

GroupCommit::GroupCommit(env::FileSystem& fs, const env::Clock& clock, env::Executor& loop,
                         env::Executor& disk, const std::vector<env::Executor*>& housekeepers,
                         RaftCounters& counters, log::LogSyncer::Options syncing)
    : fs_(fs),
      clock_(clock),
      loop_(loop),
      disk_(disk),
      counters_(counters),
      syncer_(fs, clock, std::move(syncing)),
      housekeeper_(fs, clock, loop, housekeepers.empty() ? std::vector{&disk} : housekeepers,
                   {.is_committing =
                        [this](const log::Log& log) {
                          const auto found = writing_.find(&log);
                          return found != writing_.end() && found->second == Stage::kCommitting;
                        },
                    .on_returned = [this](log::LogSyncer::Logs logs) { OnReturned(logs); },
                    .on_free =
                        [this] {
                          StartIfIdle();
                          FinishStop();
                        }}) {}

int64_t GroupCommit::progress_ms(const log::Log& log) const {
  const int64_t commit_ms = awaits_loop_.load(std::memory_order_relaxed)
                                ? clock_.MonotonicNs() / 1'000'000
                                : progress_ms_.load(std::memory_order_relaxed);
  if (housekeeper_.idle()) return commit_ms;
  const auto stage = writing_.find(&log);
  const bool is_aside =
      stage == writing_.end() ? parked_.contains(&log) : stage->second == Stage::kAtHousekeeper;
  if (!is_aside) return commit_ms;
  return std::min(housekeeper_.ProgressMs(log), busy_ ? commit_ms : INT64_MAX);
}

void GroupCommit::NoteProgress() {
  progress_ms_.store(clock_.MonotonicNs() / 1'000'000, std::memory_order_relaxed);
}

// ---- groups ----

void GroupCommit::Schedule(std::shared_ptr<Source> source) {
  scheduled_.push_back(std::move(source));
  if (busy_ || start_posted_) return;
  // Queue behind the loop's pending tasks, so that requests that came together are written
  // together.
  start_posted_ = true;
  loop_.Relay([this] {
    start_posted_ = false;
    StartIfIdle();
  });
}

absl::Status GroupCommit::CheckSpace(const Member& member, uint64_t usable_bytes,
                                     const DiskReserve::Claim& claim) {
  const LogWork& work = member.work;
  // A write that may use the reserve reveals a full disk, too. On an idle node, only the entries of
  // a membership change may ever do that.
  if (usable_bytes < kReservedFreeBytes) counters_.no_space = true;
  if (work.entries.empty() || work.keep_free_bytes == 0) return absl::OkStatus();
  // A write may end below its own limit, but not in the floor.
  const uint64_t needed_bytes = BytesOf(work) + std::min(work.keep_free_bytes, kLastReservedBytes);
  const bool fits = usable_bytes >= needed_bytes + claim.earlier_bytes();
  if (fits && usable_bytes >= work.keep_free_bytes) return absl::OkStatus();

  counters_.reserve.NoteRejected(needed_bytes, clock_.MonotonicNs() / 1'000'000);
  return absl::ResourceExhaustedError(
      base::StrCat(member.log->options().directory,
                   ": the rest of the disk is reserved for operations that free space"));
}

// No other thread uses the log as its writer.
void GroupCommit::Admit(std::shared_ptr<Source> source, std::shared_ptr<log::Log> log) {
  CAIRN_DCHECK(!writing_.contains(log.get()), "a log has one piece of work in progress");
  LogWork work = source->TakePending();
  if (work.empty()) return;
  sources_.try_emplace(log.get(), source);
  const log::WriteCost cost =
      work.reset || work.truncate_from ? log::WriteCost::kSyncs : log->CostOf(work.entries);
  const bool rolls_later =
      cost == log::WriteCost::kRollAfter ||
      (cost == log::WriteCost::kOptionalRoll && housekeeper_.waiting_logs() >= kMaxLogsBeforeRoll);
  Member member{.source = std::move(source), .log = std::move(log), .work = std::move(work)};
  if (cost != log::WriteCost::kAppend && !rolls_later) return WriteAside(std::move(member));
  writing_[member.log.get()] = Stage::kCommitting;
  if (rolls_later) RollLater(member.log);
  ready_.push_back(std::move(member));
}

void GroupCommit::StartIfIdle() {
  if (busy_) return;
  while (!scheduled_.empty() && ready_.size() < kMaxLogsPerGroup) {
    std::shared_ptr<Source> source = std::move(scheduled_.front());
    scheduled_.pop_front();
    auto log = source->writable_log();
    if (writing_.contains(log.get()) || housekeeper_.Holds(*log)) {
      parked_[log.get()] = std::move(source);
    } else {
      Admit(std::move(source), std::move(log));
    }
  }
  housekeeper_.Dispatch();
  if (ready_.empty()) return;
  Group next;
  next.members.reserve(ready_.size());
  for (; !ready_.empty() && next.members.size() < kMaxLogsPerGroup; ready_.pop_front())
    next.members.push_back(std::move(ready_.front()));
  busy_ = true;
  disk_.Post([this, group = std::move(next), began_ns = clock_.MonotonicNs()]() mutable {
    NoteProgress();
    Persist(group);
    NoteRoundTime(group, began_ns);
    awaits_loop_.store(true, std::memory_order_relaxed);
    loop_.Relay([this, ended = std::move(group)]() mutable { Finish(std::move(ended)); });
  });
}

// On the disk executor.
void GroupCommit::WriteAppends(Group& group) {
  uint64_t bytes = 0;
  for (const Member& member : group.members) bytes += member.is_written ? 0 : BytesOf(member.work);
  const DiskReserve::Claim claim(counters_.reserve, bytes);
  // All logs of a node are on one disk.
  const std::string& directory = group.members.front().log->options().directory;
  uint64_t usable_bytes = counters_.reserve.UsableBytes(fs_, directory);

  for (Member& member : group.members) {
    if (member.is_written) continue;
    member.status = CheckSpace(member, usable_bytes, claim);
    if (member.status.ok()) member.status = Perform(member.work, *member.log, log::Rolls::kNever);
    if (member.status.ok()) usable_bytes -= std::min(usable_bytes, BytesOf(member.work));
    NoteProgress();
  }
}

// On the disk executor.
void GroupCommit::Persist(Group& group) {
  std::vector<std::shared_ptr<log::Log>> written;
  std::vector<Member*> owners;
  size_t entries = 0;
  WriteAppends(group);
  for (Member& member : group.members) {
    if (!member.status.ok()) continue;  // Finish reports it
    written.push_back(member.log);
    owners.push_back(&member);
    entries += member.work.entries.size();
  }
  if (written.empty()) return;
  const int64_t start_ns = clock_.MonotonicNs();
  log::LogSyncer::Round round = syncer_.Sync(written);
  counters_.sync_ns.Observe(clock_.MonotonicNs() - start_ns);
  counters_.group_entries.Observe(static_cast<int64_t>(entries));
  for (size_t i = 0; i < owners.size(); ++i) owners[i]->status = std::move(round.results[i]);
  counters_.journaled_writes.Add(round.journaled);
  counters_.direct_writes.Add(written.size() - round.journaled);
  group.due = std::move(round.due);
}

// On the disk executor.
void GroupCommit::NoteRoundTime(const Group& group, int64_t began_ns) {
  const int64_t now_ns = clock_.MonotonicNs();
  const int64_t took_ns = now_ns - began_ns;
  const int64_t took_ms = took_ns / 1'000'000;
  const int64_t now_ms = now_ns / 1'000'000;
  counters_.disks.NoteRound(took_ms, now_ms);
  if (counters_.slow_disk.IsSet(now_ms - took_ms) && counters_.disks.HasBetterPeer(now_ms)) {
    counters_.slow_disk.NoteRound(took_ms - counters_.cpu_delay.ExcusedMs(now_ms), now_ms);
  }

  const bool is_only_backlog = std::ranges::all_of(
      group.members, [](const Member& member) { return member.work.is_backlog; });
  if (!is_only_backlog) counters_.bulk_budget->NoteCommit(took_ns, now_ns);
}

void GroupCommit::Finish(Group group) {
  groups_.fetch_add(1, std::memory_order_relaxed);
  busy_ = false;
  NoteProgress();
  awaits_loop_.store(false, std::memory_order_relaxed);
  // A source whose entries were not stored withdraws its later entries before they can reach the
  // disk. Then the disk gets its next group, and only then the producers of this group get their
  // answers.
  for (Member& member : group.members) {
    if (!member.status.ok()) member.source->OnPersisted(member.work, member.status);
    writing_.erase(member.log.get());
    if (member.is_written) --unfinished_;
    if (auto parked = parked_.extract(member.log.get()))
      scheduled_.push_back(std::move(parked.mapped()));
  }
  CheckpointDue(group.due);
  StartIfIdle();
  for (Member& member : group.members) {
    if (member.status.ok()) member.source->OnPersisted(member.work, member.status);
  }
  ScheduleTick();
  FinishStop();
}

// ---- work for the housekeeper ----

void GroupCommit::Run(const std::shared_ptr<log::Log>& log, absl::AnyInvocable<absl::Status()> work,
                      absl::AnyInvocable<void(absl::Status)> done) {
  housekeeper_.Add(log, {.work = std::move(work), .done = std::move(done)});
  housekeeper_.Dispatch();
}

void GroupCommit::WriteAside(Member member) {
  ++unfinished_;
  writing_[member.log.get()] = Stage::kAtHousekeeper;
  const auto aside = std::make_shared<Member>(std::move(member));
  auto write = [this, aside] {
    const DiskReserve::Claim claim(counters_.reserve, BytesOf(aside->work));
    const uint64_t usable_bytes =
        counters_.reserve.UsableBytes(fs_, aside->log->options().directory);
    CAIRN_RETURN_IF_ERROR(CheckSpace(*aside, usable_bytes, claim));
    const bool is_full = usable_bytes < kReservedFreeBytes;
    return Perform(aside->work, *aside->log,
                   is_full ? log::Rolls::kWhenForced : log::Rolls::kWhenDue);
  };
  auto commit = [this, aside](absl::Status status) {
    aside->is_written = true;
    aside->status = std::move(status);
    writing_[aside->log.get()] = Stage::kCommitting;
    ready_.push_back(std::move(*aside));
  };
  housekeeper_.Add(aside->log,
                   {.work = std::move(write), .done = std::move(commit), .is_urgent = true});
}

void GroupCommit::RollLater(const std::shared_ptr<log::Log>& log) {
  if (!rolling_.insert(log.get()).second) return;
  auto done = [this, log](const absl::Status& status) {
    rolling_.erase(log.get());
    // After another error, the next write tries again. So does retention, which reports it.
    if (!status.ok() && log->failed()) ReportFailure(*log, status);
  };
  auto roll = [this, log] {
    const bool is_full = counters_.reserve.IsFull(fs_, log->options().directory);
    return is_full ? absl::OkStatus() : log->RollIfDue();
  };
  housekeeper_.Add(log, {.work = std::move(roll), .done = std::move(done)});
}

// The writes that have waited come before the next job of their log.
void GroupCommit::OnReturned(log::LogSyncer::Logs logs) {
  if (!busy_) NoteProgress();
  ForgetCheckpointed();
  for (const auto& log : logs) {
    if (writing_.contains(log.get())) continue;
    auto parked = parked_.extract(log.get());
    if (!parked) continue;
    if (parked.mapped()->writable_log() == log) {
      Admit(std::move(parked.mapped()), log);
    } else {
      scheduled_.push_back(std::move(parked.mapped()));
    }
  }
}

// ---- checkpoints ----

void GroupCommit::ScheduleTick() {
  if (tick_timer_ != 0 || stopped_) return;
  tick_timer_ = loop_.PostAfter(log::LogSyncer::kTickMs * 1'000'000, [this] {
    disk_.Post([this] {
      log::LogSyncer::LogList logs = syncer_.Tick();
      NoteProgress();
      loop_.Relay([this, due = std::move(logs), again = syncer_.needs_ticks()] {
        tick_timer_ = 0;
        CheckpointDue(due);
        if (again) ScheduleTick();
      });
    });
  });
}

void GroupCommit::CheckpointDue(log::LogSyncer::Logs logs) {
  for (const auto& log : logs) {
    // A released log gets its checkpoint from Release.
    if (sources_.contains(log.get())) Checkpoint(log, nullptr);
  }
  housekeeper_.Dispatch();
}

void GroupCommit::Checkpoint(const std::shared_ptr<log::Log>& log,
                             absl::AnyInvocable<void()> on_released) {
  ++unfinished_;
  const bool overtakes = on_released == nullptr;
  auto duty = std::make_unique<telemetry::DutyItem>(counters_.duties, telemetry::Duty::kCheckpoints,
                                                    log->options().directory);
  duty->MarkDue();
  auto done = [this, log, item = std::move(duty),
               then = std::move(on_released)](const absl::Status& status) mutable {
    // An error closes the replica, which is a problem of its own until the log is recovered.
    item->Report(status);
    checkpointed_.push_back(log);
    if (then) released_.push_back(std::move(then));
    if (!status.ok()) ReportFailure(*log, status);
  };
  housekeeper_.Add(log, {.done = std::move(done), .is_urgent = true, .overtakes = overtakes});
}

// The syncer must learn of a checkpoint before the log's next group.
void GroupCommit::ForgetCheckpointed() {
  if (checkpointed_.empty()) return;
  disk_.Post([this, logs = std::exchange(checkpointed_, {}),
              released = std::exchange(released_, {})]() mutable {
    syncer_.Forget(logs);
    NoteProgress();
    loop_.Post([this, forgotten = std::move(logs), callbacks = std::move(released)]() mutable {
      unfinished_ -= std::exchange(forgotten, {}).size();
      for (auto& callback : callbacks) callback();
      FinishStop();
    });
  });
}

void GroupCommit::ReportFailure(const log::Log& log, const absl::Status& why) {
  const auto found = sources_.find(&log);
  if (found == sources_.end()) return;
  if (const auto source = found->second.lock()) source->OnLogFailed(why);
}

void GroupCommit::Release(const std::shared_ptr<log::Log>& log, absl::AnyInvocable<void()> done) {
  sources_.erase(log.get());
  Checkpoint(log, std::move(done));
  housekeeper_.Dispatch();
}

void GroupCommit::Stop(absl::AnyInvocable<void()> done) {
  stopped_ = true;
  loop_.Cancel(tick_timer_);
  disk_.Post([this, then = std::move(done)]() mutable {
    loop_.Post([this, due = syncer_.Close(), on_stopped = std::move(then)]() mutable {
      CheckpointDue(due);
      on_stopped_ = std::move(on_stopped);
      FinishStop();
    });
  });
}

void GroupCommit::FinishStop() {
  if (on_stopped_ && unfinished_ == 0 && housekeeper_.idle()) std::exchange(on_stopped_, nullptr)();
}

}  // namespace cairn::consensus

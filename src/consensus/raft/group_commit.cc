#include "consensus/raft/group_commit.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::consensus {

namespace {

// The shard's writes wait while these logs are synced.
constexpr size_t kReleasesAtOnce = 64;
// Even if each log needs its own sync, a volume with 3,000 IOPS finishes a group well within
// CoreOptions::disk_stall_ms.
constexpr size_t kMaxLogsPerGroup = 512;

absl::Status Perform(const LogWork& work, log::Log& log, uint64_t free_bytes) {
  if (!work.entries.empty() && free_bytes < work.keep_free_bytes) {
    return absl::ResourceExhaustedError(
        base::StrCat(log.options().directory, ": the last ", kReservedFreeBytes >> 20,
                     " MiB of the disk are reserved for operations that free space"));
  }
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
  return log.Write(work.entries);
}

}  // namespace

struct GroupCommit::Group {
  struct Member {
    std::shared_ptr<Source> source;  // shared because it may be forgotten while the disk works
    std::shared_ptr<log::Log> log;   // shared because its owner may open another one meanwhile
    LogWork work;
    absl::Status status;

    void Report() { source->OnPersisted(work, status); }
  };
  std::vector<Member> members;
};

GroupCommit::GroupCommit(env::FileSystem& fs, const env::Clock& clock, env::Executor& loop,
                         env::Executor& disk, RaftCounters& counters,
                         log::LogSyncer::Options syncing)
    : fs_(fs),
      clock_(clock),
      loop_(loop),
      disk_(disk),
      counters_(counters),
      syncer_(fs, clock, std::move(syncing),
              [this](std::shared_ptr<log::Log> log, const absl::Status& why) {
                loop_.Post([this, log = std::move(log), why] { ReportFailure(*log, why); });
              }) {}

int64_t GroupCommit::progress_ms() const {
  return awaits_loop_.load(std::memory_order_relaxed)
             ? clock_.MonotonicNs() / 1'000'000
             : progress_ms_.load(std::memory_order_relaxed);
}

void GroupCommit::NoteProgress() {
  progress_ms_.store(clock_.MonotonicNs() / 1'000'000, std::memory_order_relaxed);
}

// On the disk executor.
void GroupCommit::Persist(Group& group) {
  std::vector<std::shared_ptr<log::Log>> written;
  std::vector<Group::Member*> owners;
  size_t entries = 0;
  // All logs of a node are on one disk. If the free space is unknown, the write is tried.
  uint64_t free_bytes =
      fs_.FreeBytes(group.members.front().log->options().directory).value_or(UINT64_MAX);
  for (Group::Member& member : group.members) {
    member.status = Perform(member.work, *member.log, free_bytes);
    NoteProgress();
    if (!member.status.ok()) continue;
    for (const log::Entry& entry : member.work.entries) {
      free_bytes -= std::min<uint64_t>(free_bytes, entry.size_bytes());
    }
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
}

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

void GroupCommit::StartIfIdle() {
  if (busy_ || scheduled_.empty()) return;
  auto group = std::make_unique<Group>();
  while (!scheduled_.empty() && group->members.size() < kMaxLogsPerGroup) {
    std::shared_ptr<Source> source = std::move(scheduled_.front());
    scheduled_.pop_front();
    LogWork work = source->TakePending();
    if (work.empty()) continue;
    auto log = source->writable_log();
    sources_.try_emplace(log.get(), source);
    group->members.push_back({std::move(source), std::move(log), std::move(work), {}});
  }
  if (group->members.empty()) return;
  busy_ = true;
  disk_.Post([this, group = std::move(group)]() mutable {
    NoteProgress();  // a checkpoint may have run before
    Persist(*group);
    awaits_loop_.store(true, std::memory_order_relaxed);
    loop_.Relay([this, group = std::move(group)]() mutable { Finish(std::move(group)); });
  });
}

void GroupCommit::Finish(std::unique_ptr<Group> group) {
  groups_.fetch_add(1, std::memory_order_relaxed);
  busy_ = false;
  NoteProgress();
  awaits_loop_.store(false, std::memory_order_relaxed);
  // A source whose entries were not stored withdraws its later entries before they can reach the
  // disk. Then the disk gets its next group, and only then the producers of this group get their
  // answers.
  for (Group::Member& member : group->members) {
    if (!member.status.ok()) member.Report();
  }
  StartIfIdle();
  for (Group::Member& member : group->members) {
    if (member.status.ok()) member.Report();
  }
  ScheduleTick();
}

void GroupCommit::ScheduleTick() {
  if (tick_timer_ != 0 || stopped_) return;
  tick_timer_ = loop_.PostAfter(log::LogSyncer::kTickMs * 1'000'000, [this] {
    disk_.Post([this] {
      loop_.Post([this, again = syncer_.Tick()] {
        tick_timer_ = 0;
        if (again) ScheduleTick();
      });
    });
  });
}

void GroupCommit::ReportFailure(const log::Log& log, const absl::Status& why) {
  const auto found = sources_.find(&log);
  if (found == sources_.end()) return;
  if (const auto source = found->second.lock()) source->OnLogFailed(why);
}

void GroupCommit::Release(std::shared_ptr<log::Log> log, absl::AnyInvocable<void()> done) {
  sources_.erase(log.get());
  releases_.push_back({std::move(log), std::move(done)});
  if (releases_.size() == 1) ReleaseSome();
}

void GroupCommit::ReleaseSome() {
  const size_t count = std::min(releases_.size(), kReleasesAtOnce);
  std::vector<std::shared_ptr<log::Log>> logs;
  logs.reserve(count);
  for (size_t i = 0; i < count; ++i) logs.push_back(std::move(releases_[i].log));
  Run(
      [this, logs = std::move(logs)] {
        syncer_.Release(logs);
        return absl::OkStatus();
      },
      [this, count](const absl::Status&) {
        for (size_t i = 0; i < count; ++i) {
          releases_.front().done();
          releases_.pop_front();
        }
        if (!releases_.empty()) ReleaseSome();
      });
}

void GroupCommit::Stop(absl::AnyInvocable<void()> done) {
  stopped_ = true;
  loop_.Cancel(tick_timer_);
  // After the releases that are waiting.
  Release(nullptr, [this, done = std::move(done)]() mutable {
    Run(
        [this] {
          syncer_.Close();
          return absl::OkStatus();
        },
        [done = std::move(done)](const absl::Status&) mutable { done(); });
  });
}

void GroupCommit::Run(absl::AnyInvocable<absl::Status()> work,
                      absl::AnyInvocable<void(absl::Status)> done) {
  disk_.Post([this, work = std::move(work), done = std::move(done)]() mutable {
    absl::Status status = work();
    loop_.Post([this, status = std::move(status), done = std::move(done)]() mutable {
      NoteProgress();
      done(std::move(status));
    });
  });
}

}  // namespace cairn::consensus

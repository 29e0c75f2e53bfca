// Compactor: begins, runs and ends the pass over one log.
#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/group_id.h"
#include "cluster/replicas/compaction_steps.h"
#include "cluster/replicas/compactor.h"
#include "consensus/raft/raft_replica.h"
#include "env/ownership.h"
#include "log/bulk_step.h"
#include "log/log_cleaning.h"

namespace cairn::cluster {
namespace {

// After a failure the log is left alone for a while.
constexpr int64_t kFailedPassPauseMs = 60'000;
// A shorter pause when the pass failed because the log changed.
constexpr int64_t kChangedLogPauseMs = 2'000;
// Space may return at any moment. So after a lack of it, the pause is a multiple of the wasted
// work.
constexpr int64_t kMinNoRoomPauseMs = 10'000;
constexpr int64_t kNoRoomPauseFactor = 10;
// The size of a cleaned file is not known in advance. A pass begins if the disk has this much room.
constexpr uint64_t kMinPassFreeBytes = 512 << 10;
// It gives up before its unfinished file makes the node reject writes. If the disk was nearly full
// from the start, it may use part of the reserve, which exists for operations that free space.
constexpr uint64_t kPassFloorBytes = 2 * consensus::kReservedFreeBytes;
constexpr uint64_t kReservePassFloorBytes = consensus::kReservedFreeBytes / 2;

}  // namespace

// One pass over one log. Its steps alternate between the reader's executor, which writes new files
// beside the log, and the log's writer, which adopts them.
class Compactor::Pass : public std::enable_shared_from_this<Pass> {
 public:
  Pass(std::shared_ptr<Compactor> owner, Hosted hosted, log::CleaningPlan plan,
       CompactionState state, uint64_t floor_bytes)
      : owner_(std::move(owner)),
        hosted_(std::move(hosted)),
        reader_(owner_->ReaderOf(hosted_->spec.group)),
        log_(hosted_->replica->log()),
        plan_(std::move(plan)),
        floor_bytes_(floor_bytes),
        state_(std::move(state)) {}

  void Start() {
    if (!hosted_->partition->has_transactions()) return Begin();
    plan_.aborted = hosted_->partition->aborted();
    plan_.markers_before = plan_.deletions_before;
    hosted_->partition->DescribeProducers(
        [self = shared_from_this()](broker::ShardPartition::Producers producers) {
          self->plan_.last_markers = std::move(producers.last_markers);
          self->Begin();
        });
  }

 private:
  void Begin() {
    OnReader(0, [self = shared_from_this()] {
      const Compactor::Dependencies& with = self->owner_->dependencies_;
      auto cleaning =
          log::LogCleaning::Begin(*with.fs, self->log_, StepsOf(with.limits).Plan(self->plan_));
      if (!cleaning.ok()) return self->Finish(cleaning.status());
      self->cleaning_ = *std::move(cleaning);
      self->Step();
    });
  }

  // ---- on the reader ----

  void Step() {
    CAIRN_DCHECK_ON(reader_);
    const uint64_t read_before = cleaning_->read_bytes();
    const uint64_t written_before = cleaning_->written_bytes();
    const log::BulkStep step(*log_);
    const auto progress = cleaning_->Step();
    owner_->dependencies_.counters->key_bytes = cleaning_->key_bytes();
    if (!progress.ok()) return Finish(progress.status());
    if (*progress == log::LogCleaning::Progress::kAdopt)
      adopted_bytes_ = cleaning_->written_bytes();
    if (absl::Status room = CheckRoom(); !room.ok()) return Finish(room);

    const uint64_t written = cleaning_->written_bytes() - written_before;
    const uint64_t read = cleaning_->read_bytes() - read_before;
    // On a nearly full disk, producers wait for the space that this pass frees.
    const bool is_urgent = floor_bytes_ == kReservePassFloorBytes;
    const int64_t budget_pause_ns = is_urgent ? 0 : step.Charge(step.cold_bytes() + written);
    const int64_t pause_ns = std::max(budget_pause_ns, RatePauseNs(read + written));
    switch (*progress) {
      case log::LogCleaning::Progress::kMore:
        return OnReader(pause_ns, [self = shared_from_this()] { self->Step(); });
      case log::LogCleaning::Progress::kAdopt:
        return RunOnLog([self = shared_from_this()](log::Log& log) { return self->Adopt(log); },
                        [self = shared_from_this(), pause_ns](const absl::Status& status) {
                          if (!status.ok()) return self->Finish(status);
                          self->OnReader(pause_ns, [self] { self->Step(); });
                        });
      case log::LogCleaning::Progress::kDone:
        return Remember();
    }
  }

  int64_t RatePauseNs(uint64_t bytes) const {
    const uint64_t rate = owner_->dependencies_.limits.bytes_per_second;
    if (rate == 0) return 0;
    return static_cast<int64_t>(static_cast<double>(bytes) * 1e9 / static_cast<double>(rate));
  }

  // A small unfinished file is no threat to the disk.
  absl::Status CheckRoom() const {
    const uint64_t unfinished = cleaning_->written_bytes() - adopted_bytes_;
    if (unfinished < kMinPassFreeBytes) return absl::OkStatus();
    const uint64_t free = owner_->UsableBytes(*log_);
    if (free >= floor_bytes_) return absl::OkStatus();
    return absl::ResourceExhaustedError(base::StrCat("too little space for compaction: ", free,
                                                     " bytes are free after ", unfinished,
                                                     " bytes of a new segment"));
  }

  absl::Status Adopt(log::Log& log) {
    return StepsOf(owner_->dependencies_.limits).Adopt(log, *cleaning_);
  }

  // From here on, peers get the cleaned entries. Only then is the leader told of the pass.
  void Remember() {
    state_.clean = cleaning_->end();
    state_.last_record = cleaning_->last_record();
    state_.used_mark = std::max(state_.used_mark, plan_.deletions_before);
    RunOnLog(
        [self = shared_from_this()](log::Log& log) {
          CAIRN_RETURN_IF_ERROR(self->cleaning_->CheckClean(log));
          log.ForgetCached(self->state_.clean);
          return StoreCompactionState(*self->owner_->dependencies_.fs, log.options().directory,
                                      self->state_);
        },
        [self = shared_from_this()](const absl::Status& status) {
          if (status.ok() && self->plan_.aborted != nullptr) {
            self->hosted_->partition->ForgetAbortedBefore(
                std::min(self->plan_.markers_before, self->state_.clean));
          }
          self->Finish(status);
        });
  }

  // A failed pass removes its unfinished file, which may be what fills the disk.
  void Finish(const absl::Status& status) {
    if (status.ok() || cleaning_ == nullptr) return End(status);
    OnReader(0, [self = shared_from_this(), status] {
      const absl::Status removed = self->cleaning_->Discard();
      self->End(removed.ok() ? status : removed);
    });
  }

  void End(const absl::Status& status) {
    if (owner_->scope_.stopped()) return;
    if (cleaning_ != nullptr) {
      CompactionCounters& counters = *owner_->dependencies_.counters;
      counters.key_bytes = 0;
      counters.passes += status.ok() ? 1 : 0;
      counters.read_bytes += cleaning_->read_bytes();
      counters.written_bytes += cleaning_->written_bytes();
      counters.removed_records += cleaning_->removed_records();
    }
    owner_->scope_.Post([self = shared_from_this(), status] {
      self->owner_->OnPassDone(self->hosted_->spec.group, self->log_.get(), status, self->state_);
      self->owner_->BeginNext();
    });
  }

  // ---- hops; all end when the compactor is stopped ----

  void OnReader(int64_t pause_ns, env::Executor::Task task) {
    env::PostAfterPause(reader_, pause_ns, owner_->scope_.Guard(std::move(task)));
  }
  template <typename Done>
  void RunOnLog(consensus::Replica::LogOperation operation, Done done) {
    hosted_->loop->Post(owner_->scope_.Guard(
        [hosted = hosted_, run = std::move(operation), then = std::move(done)]() mutable {
          hosted->replica->RunOnLog(std::move(run), std::move(then));
        }));
  }

  const std::shared_ptr<Compactor> owner_;
  const Hosted hosted_;
  env::Executor& reader_;
  const std::shared_ptr<const log::Log> log_;
  log::CleaningPlan plan_;
  const uint64_t floor_bytes_;  // of free disk space
  CompactionState state_;
  uint64_t adopted_bytes_ = 0;  // written to finished files
  std::unique_ptr<log::LogCleaning> cleaning_;
};

env::Executor& Compactor::ReaderOf(GroupId group) const {
  const broker::ShardExecutors& shard = dependencies_.host->executors(group);
  return shard.reader != nullptr ? *shard.reader : *shard.disk;
}

uint64_t Compactor::UsableBytes(const log::Log& log) const {
  const consensus::DiskReserve& reserve = dependencies_.host->counters().raft.reserve;
  return reserve.UsableBytes(*dependencies_.fs, log.options().directory);
}

void Compactor::BeginNext() {
  CAIRN_DCHECK_ON(scope_.executor());
  while (!has_pass_ && !candidates_.empty()) {
    const auto candidate = std::move(candidates_.front());
    candidates_.pop_front();
    const Hosted hosted = dependencies_.host->Find(candidate.first);
    Place& place = places_.at(candidate.first);
    if (hosted == nullptr || hosted->replica == nullptr || place.next_ms > NowMs()) continue;
    const auto log = hosted->replica->log();
    if (!place.state || place.log.lock() != log || place.state->generation != log->generation()) {
      continue;
    }
    const auto plan = PlanFor(hosted, candidate.second, place);
    if (plan) ConfirmAndBegin(hosted, candidate.second, *plan);
  }
}

void Compactor::ConfirmAndBegin(const Hosted& hosted, const broker::TopicSettings& settings,
                                const log::CleaningPlan& plan) {
  has_pass_ = true;
  const GroupId group = hosted->spec.group;
  const Place& planned = places_.at(group);
  dependencies_.gate->Confirm(
      scope_.Guard([this, group, settings, plan, planned_log = planned.log,
                    generation = planned.state->generation](const MetadataGate::View& confirmed) {
        has_pass_ = false;
        const Topic* const topic = confirmed->metadata.FindTopic(TopicOf(group));
        const Hosted now = dependencies_.host->Find(group);
        const auto log = planned_log.lock();
        const bool is_same_log = now != nullptr && now->replica != nullptr && now->log() == log &&
                                 !now->replica->closed() && !log->damaged() &&
                                 log->generation() == generation && CleanOf(group) == plan.clean;
        if (is_same_log && topic != nullptr && topic->settings == settings) Begin(now, plan);
        BeginNext();
      }));
}

void Compactor::Begin(const Hosted& hosted, const log::CleaningPlan& plan) {
  last_ = hosted->spec.group;
  Place& place = places_[last_];
  const uint64_t free = UsableBytes(*hosted->log());
  if (free < kMinPassFreeBytes) {
    return place.duty->Report(absl::ResourceExhaustedError("too little space for compaction"));
  }
  const uint64_t floor_bytes =
      free < 2 * kPassFloorBytes ? kReservePassFloorBytes : kPassFloorBytes;
  if (plan.deletions_before > place.state->used_mark) place.marked_ms = looked_ms_;
  TellDeletions(*hosted, place, plan.deletions_before);
  has_pass_ = true;
  place.next_ms = NowMs();
  std::make_shared<Pass>(shared_from_this(), hosted, plan, *place.state, floor_bytes)->Start();
}

void Compactor::OnPassDone(GroupId group, const log::Log* log, const absl::Status& status,
                           CompactionState state) {
  has_pass_ = false;
  const auto place = places_.find(group);
  // The replica may have been opened again, or re-created.
  if (place == places_.end() || !place->second.state || place->second.log.lock().get() != log) {
    return;
  }

  if (!status.ok()) {
    // The log was closed or removed, or begins later by now.
    const bool passing = absl::IsAborted(status) || absl::IsUnavailable(status) ||
                         absl::IsNotFound(status) || absl::IsOutOfRange(status);
    int64_t pause_ms = passing ? kChangedLogPauseMs : kFailedPassPauseMs;
    if (absl::IsResourceExhausted(status)) {
      const int64_t wasted_ms = NowMs() - place->second.next_ms;  // which Begin has set
      pause_ms = std::clamp(kNoRoomPauseFactor * wasted_ms, kMinNoRoomPauseMs, pause_ms);
    }
    place->second.next_ms = NowMs() + pause_ms;
    if (!passing) place->second.duty->Report(status);  // otherwise it only stays due
    return;
  }

  // Marks may have come meanwhile.
  state.marks = place->second.state->marks;
  place->second.state = std::move(state);
  place->second.due_ms.reset();
  place->second.duty->Report(status);
  reported_ms_ = 0;  // report at once, so that the leader can move the mark
}

}  // namespace cairn::cluster

#include "schemas/follower.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/schema_topic.h"
#include "cluster/plan/commands/features.h"
#include "log/compression.h"
#include "log/loss_gap.h"
#include "log/records.h"

namespace cairn::schemas {
namespace {

constexpr int64_t kTickNs = 200'000'000;  // also the pause after a failure
// A call to a silent leader would outlast the request, although there is a new leader.
constexpr int64_t kStepTimeoutNs = 3'000'000'000;
constexpr size_t kFollowBytes = 1 << 20;

}  // namespace

Follower::Follower(cluster::Node& node, env::Executor& executor)
    : node_(node), scope_(executor), workers_(executor) {}

template <typename Then>
auto Follower::Step(Then then) {
  step_began_ns_ = NowNs();
  return scope_.Bind([this, round = round_, next = std::move(then)](const auto& result) {
    if (in_round_ && round == round_) next(result);
  });
}

void Follower::Start() {
  scope_.Every(kTickNs, [this] {
    Tick();
    return true;
  });
}

void Follower::Stop() {
  scope_.Stop();
  reading_.Cancel();
  tail_.Cancel();
  partition_ = nullptr;
  Answer(cluster::ShuttingDown(), [](const Waiter& /*any*/) { return true; });
}

void Follower::CatchUp(Needs needs, int64_t deadline_ns, Done done) {
  if (scope_.stopped()) return done(cluster::ShuttingDown());
  was_asked_ = true;
  waiters_.push_back({needs, deadline_ns, round_, std::move(done)});
  scope_.Post([this] {
    if (!waiters_.empty() && failure_.ok()) BeginRound();
  });
}

absl::Status Follower::FailureFor(int64_t duration_ns) const {
  return NowNs() - failing_since_ns_ >= duration_ns ? failure_ : absl::OkStatus();
}

void Follower::Answer(const absl::Status& outcome, absl::FunctionRef<bool(const Waiter&)> is_due) {
  std::list<Waiter> due;
  for (auto next = waiters_.begin(); next != waiters_.end();) {
    if (const auto waiter = next++; is_due(*waiter)) due.splice(due.end(), waiters_, waiter);
  }
  for (Waiter& waiter : due) waiter.done(outcome);
}

void Follower::Tick() {
  const int64_t now_ns = NowNs();
  if (in_round_ && now_ns - step_began_ns_ > kStepTimeoutNs) {
    EndRound(absl::UnavailableError("its leader does not respond"));
  }
  if (!waiters_.empty()) {
    Answer(failure_.ok() ? absl::UnavailableError("this node is still reading _schemas") : failure_,
           [now_ns](const Waiter& waiter) { return waiter.deadline_ns <= now_ns; });
  }
  const auto view = node_.metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(broker::kSchemasTopic);
  was_asked_ = was_asked_ || (topic != nullptr && broker::HasRegistryConfig(topic->settings));
  if (!was_asked_) return;
  if (!failure_.ok() || !waiters_.empty() || !Follows(topic) || (topic_ && !awaits_tail_)) {
    BeginRound();
  }
}

// A new gap may mean that the log was cut and has grown again.
bool Follower::Follows(const cluster::Topic* topic) const {
  if (topic == nullptr || !topic_) return topic == nullptr && !topic_;
  return topic->id == topic_->id &&
         broker::ConfigText(topic->settings.kept, broker::kSchemaGapsConfig) ==
             broker::ConfigText(topic_->settings.kept, broker::kSchemaGapsConfig);
}

std::string Follower::IdGaps() const {
  constexpr uint64_t kMaxLossLabels = 1'000;
  std::string labels(topic_ ? broker::ConfigText(topic_->settings.kept, broker::kSchemaGapsConfig)
                            : "");
  const uint64_t last = position().value() / log::kLossGapOffsets;
  for (uint64_t gap = last - std::min(last, kMaxLossLabels); gap < last; ++gap)
    labels += base::StrCat(labels.empty() ? "" : ",", "loss-", gap);
  return labels;
}

void Follower::BeginRound() {
  if (std::exchange(in_round_, true)) return;
  ++round_;
  step_began_ns_ = NowNs();
  tail_.Cancel();
  awaits_tail_ = has_metadata_ = false;
  round_end_.reset();
  proves_end_ = !waiters_.empty() || !failure_.ok();
  const bool needs_configs =
      std::ranges::contains(waiters_, Needs::kRecordsAndConfigs, &Waiter::needs);
  needs_configs ? AwaitMetadata() : OpenTopic();
}

void Follower::AwaitMetadata() {
  has_metadata_ = true;
  const NodeId controller = node_.LeaderOf(cluster::kControllerGroup);
  if (controller.value() == 0 || !node_.gate().caught_up()) {
    return EndRound(absl::UnavailableError("the cluster has no controller"));
  }
  // Then no node has registered anything.
  if (!Supports(node_.metadata()->metadata, controller, cluster::feature::kSchemaRegistry)) {
    return OpenTopic();
  }
  if (std::exchange(awaits_gate_, true)) {
    return EndRound(absl::UnavailableError("the controller does not respond"));
  }
  auto step = Step([this](Offset end) {
    if (node_.metadata()->applied >= end) return OpenTopic();
    EndRound(absl::UnavailableError("this node's metadata is behind"));
  });
  node_.gate().Confirm(scope_.Bind([this, then = std::move(step)](const auto& confirmed) mutable {
    awaits_gate_ = false;
    then(confirmed->applied);
  }));
}

void Follower::OpenTopic() {
  const auto view = node_.metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(broker::kSchemasTopic);
  if (topic_ && (topic == nullptr || topic->id != topic_->id)) {
    Publish(std::make_unique<SchemaTable>());
    topic_.reset();
    partition_ = nullptr;
  }
  if (topic == nullptr) {
    // Another node may just have created it.
    return proves_end_ && !has_metadata_ ? AwaitMetadata() : EndRound(absl::OkStatus());
  }
  if (!Follows(topic)) Reload();
  topic_ = ToTopicInfo(view->metadata, *topic);
  if (partition_ == nullptr) {
    auto found = node_.FindPartition(topic->name, PartitionId(0), broker::Isolation::kCommitted);
    if (!found.ok()) return EndRound(found.status());
    partition_ = *std::move(found);
  }
  Read();
}

void Follower::Reload() {
  loading_ = std::make_unique<SchemaTable>();
  position_.reset();
  deletions_at_load_.reset();
  round_end_.reset();
  proves_end_ = true;
}

void Follower::Read() {
  reading_ = partition_->Read(
      position_ ? broker::LogPlace::At(*position_) : broker::LogPlace::Start(), kFollowBytes,
      {.end = proves_end_ && !round_end_ ? broker::EndIs::kProven : broker::EndIs::kAny,
       .gaps = broker::ReadUntil::Gaps::kEmptyBatches},
      workers_, Step([this, kept = partition_](const absl::StatusOr<broker::FetchResult>& read) {
        OnRead(read);
      }));
}

void Follower::OnRead(const absl::StatusOr<broker::FetchResult>& read) {
  if (absl::IsOutOfRange(read.status()) && proves_end_) Reload();
  if (!read.ok()) return EndRound(read.status());
  if (!position_) position_ = read->from;
  // After an accepted loss, the table may have records that the log has lost.
  const bool passes_loss =
      loading_ == nullptr && read->high_watermark.value() / log::kLossGapOffsets >
                                 position_->value() / log::kLossGapOffsets;
  if (passes_loss || MayLackTombstones(*read)) {
    Reload();
    return Read();
  }
  if (!round_end_) round_end_ = read->high_watermark;
  for (const log::Entry& entry : read->entries) {
    // Compaction may have removed a record whose successor is beyond the first end.
    if (entry.header.removed > 0 || entry.header.base_offset > *position_) {
      round_end_ = std::max(*round_end_, read->high_watermark);
    }
    if (const absl::Status applied = ApplyBatch(entry); !applied.ok()) return EndRound(applied);
    position_ = entry.header.end_offset();
  }
  if (*position_ < *round_end_) {
    return read->entries.empty() ? EndRound(absl::UnavailableError("its leader has changed"))
                                 : Read();
  }
  if (loading_ != nullptr) Publish(std::move(loading_));
  EndRound(absl::OkStatus());
}

// A tombstone that was gone when the load began has taken its key's records with it.
bool Follower::MayLackTombstones(const broker::FetchResult& read) {
  if (!deletions_at_load_) deletions_at_load_ = read.deletions_before;
  Offset next = *position_;
  for (const log::Entry& entry : read.entries) {
    const Offset gap_end =
        entry.header.removed > 0 ? entry.header.end_offset() : entry.header.base_offset;
    if (std::min(gap_end, read.deletions_before) > std::max(next, *deletions_at_load_)) return true;
    next = entry.header.end_offset();
  }
  return false;
}

absl::Status Follower::ApplyBatch(const log::Entry& entry) {
  if (entry.header.removed == entry.header.record_count) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const std::string section,
                         log::Decompress(entry.header.codec(), entry.body(), log::kMaxBodyBytes));
  log::RecordsReader reader(section, 0);
  for (log::RecordView record;;) {
    CAIRN_ASSIGN_OR_RETURN(const bool found, reader.Next(record));
    if (!found) return absl::OkStatus();
    const uint64_t offset = entry.header.base_offset.value() + reader.offset_delta();
    if (offset < position_->value()) continue;
    const base::MutexLock lock(mutex_);
    (loading_ ? loading_ : table_)->Apply(offset, record.key.value_or(""), record.value);
  }
}

void Follower::Publish(std::unique_ptr<SchemaTable> table) {
  const base::MutexLock lock(mutex_);
  table_.swap(table);
}

void Follower::EndRound(const absl::Status& outcome) {
  in_round_ = false;
  if (!outcome.ok()) {
    reading_.Cancel();
    partition_ = nullptr;
    if (failure_.ok()) failing_since_ns_ = step_began_ns_;
    failure_ = absl::UnavailableError(base::StrCat("cannot read _schemas: ", outcome.message()));
    return;
  }
  failure_ = absl::OkStatus();
  Answer(table_->overflowed() ? absl::UnavailableError(table_->Problem()) : outcome,
         [this](const Waiter& waiter) { return waiter.after_round < round_; });
  if (!waiters_.empty()) return scope_.Post([this] { BeginRound(); });
  if (!topic_) return;
  awaits_tail_ = true;
  tail_ = partition_->AwaitRecords(*position_,
                                   scope_.Bind([this, round = round_](const absl::Status& ready) {
                                     if (round != round_) return;
                                     awaits_tail_ = false;  // after an error, the next tick reads
                                     if (ready.ok()) BeginRound();
                                   }));
}

}  // namespace cairn::schemas

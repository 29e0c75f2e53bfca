// The parts of ShareGroup that serve operators: their actions, and warnings.
#include <utility>

#include "base/escaped_name.h"
#include "base/strings.h"
#include "cluster/node/node.h"
#include "cluster/plan/share_settings.h"
#include "groups/coordinators.h"
#include "groups/share/share_group.h"

namespace cairn::groups {

void ShareGroup::Control(const QueueControlCall& call, AnswerDone<QueueControlCall> done) {
  using Action = QueueControlCall::Action;
  Refresh();
  if (!MayChange() || !CommitsManagedLevel())
    return done(QueueControlAnswer{ErrorCode::kCoordinatorLoading});
  if (call.action == Action::kApplySettings) {
    return dependencies_.coordinators.EnableShareGroups(env::On(
        dependencies_.executor, [this, stopped = scope_.stop_flag(),
                                 then = std::move(done)](const absl::Status& status) mutable {
          if (*stopped || !status.ok())
            return then(QueueControlAnswer{ErrorCode::kCoordinatorLoading});
          Refresh();
          StartOwnTopics();
          Store();
          then(QueueControlAnswer{starting_topics_.empty() ? ErrorCode::kNone
                                                           : ErrorCode::kCoordinatorLoading});
        }));
  }
  QueueControlAnswer answer;
  for (const QueueControlCall::Part& part : call.parts) {
    const ShareQueue::Partition* const known = queue_.Find(part.id);
    if (call.action == Action::kPurge) {
      queue_.Finish(part.id, part.offsets);
      queue_.NoteOwnCommit(part.id);
    } else if (call.action == Action::kMarkRedriven) {
      answer.error = MarkRedriven(part);
    } else if (known != nullptr && known->header.holds_letters) {
      base::OffsetSpans redriven;
      base::AppendSpan({0, known->state.start()}, redriven);
      for (const OffsetSpan span : known->state.Finished()) AppendSpan(span, redriven);
      answer.redriven = SpansText(redriven);
    }
  }
  Store();
  AfterWrites([result = std::move(answer), then = std::move(done)](ErrorCode error) mutable {
    then(error == ErrorCode::kNone ? std::move(result) : QueueControlAnswer{error});
  });
}

ErrorCode ShareGroup::MarkRedriven(const QueueControlCall::Part& part) {
  const auto view = node().metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(part.id.topic);
  // The caller's node has other metadata for a moment.
  if (topic == nullptr || topic->id != part.id.topic_id ||
      topic->name != TextOf(settings_, cluster::kDeadLetterTopic)) {
    return ErrorCode::kCoordinatorLoading;
  }
  if (const auto* const known = queue_.Find(part.id);
      known == nullptr || !known->header.holds_letters) {
    const QueueHeader header{.id = part.id,
                             .topic_number = static_cast<int64_t>(topic->number.value()),
                             .holds_letters = true};
    if (!GrowthBy({header})) return ErrorCode::kTooManyOffsets;
    queue_.Reset(header, 0);
  }
  MakeScheduleRoom(kMaxScheduleBytes / kScheduledJobBytes);
  queue_.NoteOwnCommit(part.id);
  return queue_.Finish(part.id, part.offsets) ? ErrorCode::kNone : ErrorCode::kTooManyOffsets;
}

// ---- warnings about delayed jobs ----

std::string ShareGroup::DelayWarning() const {
  const auto view = node().metadata();
  std::string warning;
  for (const auto& [key, partition] : queue_.partitions()) {
    const DeliveryState& state = partition.state;
    const int64_t delayed = state.count(JobState::kDelayed);
    if (delayed + state.schedule().size() == 0) continue;
    const cluster::Topic* const topic = view->metadata.FindTopic(key.first);
    const auto& longest = partition.header.longest;
    if (topic != nullptr && longest && longest->due_ms > conditions_.wall_ms &&
        (topic->settings.cleanup_policy & broker::kCleanupDelete) != 0 &&
        topic->settings.retention_ms >= 0 && longest->age_ms > topic->settings.retention_ms) {
      return base::StrCat(
          "has delayed jobs that retention will remove before they are due; raise retention.ms of ",
          key.first, " above ", longest->age_ms);
    }
    const bool is_full = partition.offer == kNoOffer && !conditions_.is_paused &&
                         conditions_.rules.max_unfinished > 1;
    if (is_full && 2 * delayed > state.unfinished()) {
      warning = base::StrCat("has reached its limit of delayed jobs in ", key.first, "/",
                             key.second, ", so later jobs wait");
    }
  }
  return warning;
}

void ShareGroup::UpdateWarning() {
  std::string warning = DelayWarning();
  if (warning == warning_) return;
  warning_ = std::move(warning);
  warning_finding_ = warning_.empty() ? nullptr
                                      : node().tenants().AddFinding(base::StrCat(
                                            "queue ", base::EscapeName(id_), " ", warning_));
}

}  // namespace cairn::groups

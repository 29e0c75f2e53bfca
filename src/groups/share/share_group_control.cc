// The parts of ShareGroup that serve operators: their actions, and warnings.
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/escaped_name.h"
#include "base/strings.h"
#include "cluster/node/node.h"
#include "cluster/plan/settings/share_settings.h"
#include "groups/coordinators.h"
#include "groups/share/share_group.h"

namespace cairn::groups {
namespace {

// A step of a redrive takes a few seconds at most. If its node fails, the next one waits this long.
constexpr int64_t kRedriveClaimMs = 30'000;
// The jobs that a description names of those that wait for a dead-letter topic.
constexpr int64_t kNamedFailedJobs = 3;

}  // namespace

void ShareGroup::Control(const QueueControlCall& call, AnswerDone<QueueControlCall> done) {
  using Action = QueueControlCall::Action;
  Refresh();
  is_new_ = false;
  if (!MayChange() || !CommitsManagedLevel()) {
    return done(QueueControlAnswer{ErrorCode::kCoordinatorLoading});
  }

  if (call.action == Action::kApplySettings) {
    return dependencies_.barrier.Await(
        [this, stopped = scope_.stop_flag(), then = std::move(done)](bool is_confirmed) mutable {
          if (*stopped || !is_confirmed) {
            return then(QueueControlAnswer{ErrorCode::kCoordinatorLoading});
          }
          may_miss_settings_ = false;
          Refresh();
          StartOwnTopics();
          Store();
          then(QueueControlAnswer{starting_topics_.empty() ? ErrorCode::kNone
                                                           : ErrorCode::kCoordinatorLoading});
        });
  }

  if (!UpdateClaim(call)) return done(QueueControlAnswer{.lacks_claim = true});
  QueueControlAnswer answer;
  for (const QueueControlCall::Part& part : call.parts) {
    const ShareQueue::Partition* const known = queue_.Find(part.id);
    if (call.action == Action::kPurge) {
      queue_.Finish(part.id, part.offsets);
      queue_.NoteOwnCommit(part.id);
    } else if (call.action == Action::kMarkRedriven) {
      answer.error = MarkRedriven(call, part);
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

bool ShareGroup::UpdateClaim(const QueueControlCall& call) {
  if (!call.claim) return true;
  const bool holds = *call.claim == redrive_claim_;
  // The jobs are appended, so their letters are marked even if the claim is lost.
  if (call.ends_claim) {
    if (holds) redrive_claim_until_ms_ = 0;
    return true;
  }

  const bool may_acquire = call.action == QueueControlCall::Action::kReadRedriven &&
                           conditions_.now_ms >= redrive_claim_until_ms_;
  if (!holds && !may_acquire) return false;
  redrive_claim_ = *call.claim;
  redrive_claim_until_ms_ = conditions_.now_ms + kRedriveClaimMs;
  return true;
}

ErrorCode ShareGroup::MarkRedriven(const QueueControlCall& call,
                                   const QueueControlCall::Part& part) {
  const auto view = node().metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(part.id.topic);

  // The caller's node has other metadata for a moment.
  const bool is_letter_topic = topic != nullptr && topic->id == part.id.topic_id &&
                               topic->name == TextOf(settings_, cluster::kDeadLetterTopic);
  if (!is_letter_topic) return ErrorCode::kCoordinatorLoading;

  if (const auto* const known = queue_.Find(part.id);
      known == nullptr || !known->header.holds_letters) {
    const QueueHeader header{.id = part.id,
                             .topic_number = static_cast<int64_t>(topic->number.value()),
                             .holds_letters = true};
    if (!GrowthBy({header})) return ErrorCode::kTooManyOffsets;
    queue_.Reset(header, 0);
  }

  MakeScheduleRoom(kMaxScheduleBytes / kScheduledJobBytes);
  // The step has reserved the room for all gaps but those of rejected jobs. A quota must not make
  // the next step repeat the others.
  if (call.ends_claim) conditions_.max_scheduled += static_cast<int64_t>(kMaxRedrivenJobs);
  queue_.NoteOwnCommit(part.id);
  return queue_.Finish(part.id, part.offsets) ? ErrorCode::kNone : ErrorCode::kTooManyOffsets;
}

// ---- warnings ----

std::string ShareGroup::DelayWarning() const {
  const auto view = node().metadata();
  std::string warning;
  for (const auto& [key, partition] : queue_.partitions()) {
    const DeliveryState& state = partition.state;
    const int64_t delayed = state.count(JobState::kDelayed);
    if (delayed + state.schedule().size() == 0) continue;

    const cluster::Topic* const topic = view->metadata.FindTopic(key.first);
    const auto& longest = partition.header.longest;
    const bool has_retention = topic != nullptr && DeletesByAge(topic->settings);
    const bool has_future_job = longest && longest->due_ms > conditions_.wall_ms;
    if (has_retention && has_future_job && longest->age_ms > topic->settings.retention_ms) {
      warning = base::StrCat(
          "has delayed jobs that retention will remove before they are due; raise retention.ms of ",
          key.first, " above ", longest->age_ms);
      break;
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

bool ShareGroup::HasLetterSettings() const {
  return !TextOf(settings_, cluster::kDeadLetterTopic).empty() &&
         !cluster::LacksCopySetting(settings_);
}

std::string ShareGroup::WhyFailedJobsWait() const {
  if (queue_.failed() == 0 || HasLetterSettings()) return dead_letter_error_;

  std::vector<std::string> named;
  std::set<std::string> topics(declared_.begin(), declared_.end());
  for (const auto& [key, partition] : queue_.partitions()) {
    if (declared_.empty() && !partition.header.holds_letters) topics.insert(key.first);
    for (const JobRange& range : partition.state.Failed(kNamedFailedJobs - std::ssize(named))) {
      for (int64_t offset = range.first; offset < range.end; ++offset) {
        named.push_back(base::StrCat(key.first, "/", key.second, " offset ", offset, " (",
                                     FailureText(range.failure), ")"));
      }
    }
  }
  if (const int64_t others = queue_.failed() - std::ssize(named); others > 0) {
    named.push_back(base::StrCat("and ", others, " more"));
  }

  const std::string cause =
      cluster::LacksCopySetting(settings_)
          ? base::StrCat("does not say whether dead letters hold their jobs; set ",
                         cluster::kDeadLetterCopies.name,
                         " to true, which a redrive requires, or to false")
          : base::StrCat("has no dead-letter topic; `cairn queue create ", base::EscapeName(id_),
                         " --topics ", absl::StrJoin(topics, ","), "` adds one");
  return base::StrCat("the queue ", cause, ". It keeps ", absl::StrJoin(named, ", "));
}

std::string ShareGroup::KeptJobsWarning() const {
  if (queue_.failed() == 0 || HasLetterSettings() || conditions_.is_paused) return "";

  std::string warning;
  for (const auto& [key, partition] : queue_.partitions()) {
    const int64_t failed = partition.state.count(JobState::kFailed);
    if (partition.offer == kNoOffer && 2 * failed > partition.state.unfinished()) {
      warning =
          base::StrCat("has reached its limit of unfinished jobs in ", key.first, "/", key.second,
                       ", so later jobs wait until its failed ones get dead letters");
      break;
    }
  }
  return warning;
}

void ShareGroup::UpdateWarning() {
  std::string warning = KeptJobsWarning();
  if (warning.empty()) warning = DelayWarning();
  if (warning == warning_) return;
  warning_ = std::move(warning);
  warning_finding_ = warning_.empty() ? nullptr
                                      : node().tenants().AddFinding(base::StrCat(
                                            "queue ", base::EscapeName(id_), " ", warning_));
}

}  // namespace cairn::groups

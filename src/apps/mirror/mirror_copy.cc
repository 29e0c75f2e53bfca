// cairn mirror run|back: the subcommands that copy.
#include <algorithm>
#include <functional>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "apps/command.h"
#include "apps/interrupt.h"
#include "apps/mirror/console_log.h"
#include "apps/mirror/metrics_server.h"
#include "apps/mirror/mirror_access.h"
#include "apps/mirror/mirror_job.h"
#include "apps/mirror/mirror_output.h"
#include "apps/mirror/mirror_schemas.h"
#include "apps/output/command_result.h"
#include "base/mutex.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/task_thread.h"
#include "mirror/back/back_copier.h"
#include "mirror/back/new_topics.h"
#include "mirror/mirror.h"
#include "mirror/omissions.h"
#include "mirror/remaining_topics.h"

namespace cairn::apps {
namespace {

constexpr int64_t kMirrorPollMs = 50;
constexpr int64_t kLagReportMs = 3'000;

// A process that copies in one direction.
struct Copying {
  // Works or waits for a moment.
  std::function<void()> step;
  std::function<mirror::RunStats()> stats;
  std::function<absl::Status()> last_failure;
  // The last work of --once.
  std::function<absl::Status(CommandResult&)> finish;
};

// Keeps the latest statistics for the metrics server's thread.
class PublishedStats {
 public:
  void Set(const mirror::RunStats& stats) {
    const base::MutexLock lock(mutex_);
    stats_ = stats;
    age_ = Stopwatch();
  }
  // The lag keeps growing while the copying thread is blocked.
  std::string Text() const {
    const base::MutexLock lock(mutex_);
    mirror::RunStats stats = stats_;
    const auto age_ms = static_cast<int64_t>(age_.seconds() * 1000);
    stats.groups_lag_ms += age_ms;
    for (mirror::TopicStats& topic : stats.topics) topic.lag_ms += age_ms;
    return mirror::MetricsText(stats);
  }

 private:
  mutable base::Mutex mutex_;
  mirror::RunStats stats_ CAIRN_GUARDED_BY(mutex_);
  Stopwatch age_ CAIRN_GUARDED_BY(mutex_);
};

// Runs until a signal arrives or, with --once, until the copy is complete or makes no progress.
absl::Status Supervise(const MirrorJob& job, const Copying& copying, const Stopwatch& watch) {
  PublishedStats published;
  published.Set(copying.stats());
  std::optional<MetricsServer> metrics;
  if (!job.flags.metrics_address.empty()) {
    metrics.emplace([&published] { return published.Text(); });
    CAIRN_ASSIGN_OR_RETURN(const std::string address, metrics->Listen(job.flags.metrics_address));
    job.log.Line(base::StrCat("serving metrics on http://", address, "/metrics"));
  }
  std::pair<uint64_t, uint64_t> reached;
  absl::Status result;
  CommandResult outcome;
  for (Stopwatch stalled; !Interrupted(); copying.step()) {
    const mirror::RunStats stats = copying.stats();
    published.Set(stats);
    const mirror::TopicStats total = TotalOf(stats);
    job.log.ShowProgress([&] { return MirrorProgressLine(total, watch.seconds()); });
    if (!job.flags.once) continue;
    if (!total.is_catching_up) {
      result = total.error;
      result.Update(copying.finish(outcome));
      break;
    }
    const std::pair now(total.passed_offsets, total.checked_partitions);
    if (std::exchange(reached, now) != now) stalled = Stopwatch();
    // A rate limit may pause the copy for long.
    if (stalled.seconds() > job.flags.client.timeout_s && !copying.last_failure().ok()) {
      result = copying.last_failure();
      break;
    }
  }
  job.log.EndProgress();
  if (job.flags.once && Interrupted()) result = absl::CancelledError("interrupted");
  if (job.flags.client.output == OutputFormat::kText) std::cout << outcome.Text("NOT COPIED");
  if (!result.ok()) outcome.AddMissing(std::string(result.message()));

  PrintMirrorSummary(copying.stats(), watch.seconds(), outcome, job.flags.client.output);
  result.Update(outcome.ToStatus("the copy is incomplete; run the command again"));
  return result;
}

std::map<std::string, broker::MirrorLag> LagsOf(const mirror::RunStats& stats) {
  std::map<std::string, broker::MirrorLag> lags;
  for (const mirror::TopicStats& topic : stats.topics) {
    // Before the first comparison, the lag is unknown.
    if (topic.error.ok() && (topic.partitions == 0 || topic.checked_partitions < topic.partitions))
      continue;
    lags[topic.topic] = {topic.lag_offsets, topic.lag_ms, !topic.error.ok()};
  }
  return lags;
}

// The source's topics were created or adopted here, so the others are left over.
absl::Status WarnOfTopicsOnlyHere(const MirrorJob& job) {
  CAIRN_ASSIGN_OR_RETURN(const StoredScope stored, job.access.ReadScope());
  if (!stored.is_reversed) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(
      const auto lines,
      mirror::FindTopicsOnlyHere(job.context, mirror::TopicSelection(job.flags.topics)));
  LogWarnings(job, lines);
  return absl::OkStatus();
}

}  // namespace

absl::Status RunMirror(const MirrorJob& job) {
  const MirrorFlags& flags = job.flags;
  const Stopwatch watch;
  mirror::Mirror mirror(
      job.context,
      {.topics = mirror::TopicSelection(flags.topics),
       .retention =
           flags.keep_all || flags.no_keep_all ? std::optional(flags.retention()) : std::nullopt,
       .adopt = flags.adopt,
       .dry_run = flags.dry_run,
       .admit =
           [&job](mirror::FollowedTopics& followed, const auto& local) {
             if (job.schemas != nullptr) job.schemas->Admit(followed, local);
           },
       .before_records =
           [&job] {
             return job.schemas != nullptr ? job.schemas->CatchUp() : std::set<std::string>();
           }},
      flags.rate);
  // Both are joined after the stop.
  std::optional<env::TaskThread> access_thread;
  std::optional<env::TaskThread> lag_thread;
  const absl::Cleanup stop = [&job] { job.stop.Set(); };
  if (flags.adopt) CAIRN_RETURN_IF_ERROR(job.access.CheckSourceIsActive());
  if (job.schemas != nullptr) CAIRN_RETURN_IF_ERROR(job.schemas->RemoveImportedTopic(job.client));
  CAIRN_RETURN_IF_ERROR(mirror.Start());
  if (mirror.Stats().topics.empty()) job.log.Line("no topic to mirror matches at present");
  AccessCopy access{.dry_run = flags.dry_run, .adopts = flags.adopt};
  if (flags.scope.access || flags.no_access) access.scope = flags.scope;
  const auto with_access = [&](absl::Status status) {
    status.Update(job.access.Copy(access));
    if (flags.adopt) status.Update(WarnOfTopicsOnlyHere(job));
    return status;
  };
  if (flags.dry_run) return with_access(TotalOf(mirror.Stats()).error);
  CatchInterrupts();
  mirror.Follow();
  if (!flags.once) mirror.FollowGroups();
  if (!flags.once) {
    access_thread.emplace("mirror-access").Post([&job, access] { job.access.Follow(access); });
  }
  lag_thread.emplace("mirror-lag").Post([&job, &mirror] {
    client::LagReporter reporter(job.context.target.client());
    while (job.stop.Pause(kLagReportMs)) reporter.Report(LagsOf(mirror.Stats()));
    if (!Interrupted()) reporter.Report(LagsOf(mirror.Stats()));
  });
  return Supervise(job,
                   {.step = [] { WaitInterrupted(kMirrorPollMs); },
                    .stats =
                        [&] {
                          mirror::RunStats stats = mirror.Stats();
                          stats.access_lag_ms = job.access.lag_ms();
                          return stats;
                        },
                    .last_failure = [&] { return mirror.last_failure(); },
                    .finish =
                        [&](CommandResult& outcome) {
                          absl::Status status = with_access(mirror.SyncOnce());
                          if (job.schemas != nullptr) status.Update(job.schemas->Finish(outcome));
                          return status;
                        }},
                   watch);
}

absl::Status CopyBack(const MirrorJob& job) {
  const Stopwatch watch;
  const mirror::Context& context = job.context;
  const mirror::TopicSelection selection(job.flags.topics);
  CAIRN_RETURN_IF_ERROR(context.Retry([&] { return mirror::LinkNewTopics(context, selection); }));
  CAIRN_ASSIGN_OR_RETURN(const auto selected, mirror::FindMirrorTopics(context.target, selection));
  std::vector<broker::TopicInfo> topics;
  std::vector<broker::TopicInfo> read_only;
  for (const broker::TopicInfo& topic : selected) {
    (topic.settings.mirror->is_promoted() ? topics : read_only).push_back(topic);
  }
  if (!read_only.empty() && !job.flags.once) {
    return mirror::Stopped(base::StrCat(read_only.front().name,
                                        " is not promoted; run `cairn mirror promote`, or copy "
                                        "only its group offsets with --once"));
  }
  const auto copy_inputs = [&]() -> absl::Status {
    CAIRN_RETURN_IF_ERROR(
        context.Retry([&] { return mirror::CopyGroupsBack(context, read_only); }));
    CAIRN_ASSIGN_OR_RETURN(const auto remaining, mirror::FindRemainingTopics(context, selected));
    WarnOfGroups(job, mirror::FindGroupsAhead(context, remaining),
                 "if it returns to the source, add that topic to `cairn mirror back --once`");
    return absl::OkStatus();
  };
  if (topics.empty()) {
    CAIRN_RETURN_IF_ERROR(copy_inputs());
    PrintMirrorSummary({}, watch.seconds(), {}, job.flags.client.output);
    return absl::OkStatus();
  }

  CAIRN_ASSIGN_OR_RETURN(const client::Mirrors marks, client::ListMirrors(context.target.client()));
  if (std::ranges::any_of(marks.topics, [&](const auto& one) {
        return selection.Matches(one.first) && one.second.scope && one.second.scope->access;
      })) {
    job.log.Line(
        "warning: users, ACLs and quotas are not copied back; repeat their changes at the source");
  }
  mirror::BackCopier copier(context, topics, job.flags.max_gap);
  CAIRN_RETURN_IF_ERROR(copier.Start());
  CatchInterrupts();
  const auto check = [&job] { return RequireComplete(job, "a rollback would be incomplete"); };
  if (!job.flags.once) {
    copier.CopyOnce();  // marks the topics as copied back
    if (const absl::Status status = check(); !status.ok())
      job.log.Line(base::StrCat("warning: ", status.message()));
  }
  const auto step = [&] {
    if (!copier.CopyOnce()) WaitInterrupted(mirror::Context::kRetryPauseMs);
    if (!job.flags.once) copier.FollowGroups();
  };
  const auto finish = [&](CommandResult& /*outcome*/) -> absl::Status {
    CAIRN_RETURN_IF_ERROR(copier.SyncGroupsNow());
    CAIRN_RETURN_IF_ERROR(copy_inputs());
    return check();
  };
  return Supervise(job,
                   {.step = step,
                    .stats = [&] { return copier.Stats(); },
                    .last_failure = [&] { return copier.last_failure(); },
                    .finish = finish},
                   watch);
}

}  // namespace cairn::apps

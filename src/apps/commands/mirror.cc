// cairn mirror run|status|verify|promote|back.

#include "mirror/mirror.h"

#include <CLI/CLI.hpp>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "apps/command.h"
#include "apps/flags/number_flag.h"
#include "apps/interrupt.h"
#include "apps/mirror/console_log.h"
#include "apps/mirror/metrics_server.h"
#include "apps/mirror/mirror_access.h"
#include "apps/mirror/mirror_output.h"
#include "apps/mirror/mirror_schemas.h"
#include "apps/mirror/source_flags.h"
#include "apps/output/command_result.h"
#include "apps/output/interactive.h"
#include "apps/workers.h"
#include "base/items.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/schema_topic.h"
#include "client/tls_probe.h"
#include "env/task_thread.h"
#include "mirror/back/back_copier.h"
#include "mirror/back/new_topics.h"
#include "mirror/omissions.h"
#include "mirror/promote.h"

namespace cairn::apps {
namespace {

constexpr int64_t kMirrorPollMs = 50;
constexpr int64_t kLagReportMs = 3'000;

struct MirrorFlags {
  ClientFlags client;
  SourceFlags source;
  std::vector<std::string> topics;
  std::string metrics_address;
  uint64_t rate = 0;
  uint64_t max_gap = mirror::BackCopier::kDefaultMaxGap;
  bool once = false;
  bool dry_run = false;
  bool keep_all = false;
  bool adopt = false;
  bool yes = false;
  bool data_only = false;
  bool without_schemas = false;
  bool no_access = false;
  client::MirrorScope scope;
  mirror::PromoteOptions promote;

  mirror::Retention retention() const {
    return keep_all ? mirror::Retention::kKeepAll : mirror::Retention::kAsSource;
  }
};

// What a subcommand works with.
struct MirrorJob {
  const MirrorFlags& flags;
  const mirror::Context& context;
  const std::shared_ptr<Client>& client;  // of the context's target
  const std::vector<broker::TopicInfo>&
      topics;  // the selected mirror topics; not for `run` and `back`
  mirror::StopSignal& stop;
  ConsoleLog& log;
  MirrorAccess& access;
  MirrorSchemas* schemas;  // null: --without-schemas
};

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

void LogWarnings(const MirrorJob& job, const std::vector<std::string>& lines) {
  for (const std::string& line : lines) job.log.Line("warning: " + line);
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

absl::Status RunMirror(const MirrorJob& job) {
  const MirrorFlags& flags = job.flags;
  const Stopwatch watch;
  mirror::Mirror mirror(job.context,
                        {.topics = mirror::TopicSelection(flags.topics),
                         .retention = flags.retention(),
                         .adopt = flags.adopt,
                         .dry_run = flags.dry_run,
                         .admit =
                             [&job](mirror::FollowedTopics& followed, const auto& local) {
                               if (job.schemas != nullptr) job.schemas->Admit(followed, local);
                             }},
                        flags.rate);
  // Both are joined after the stop.
  std::optional<env::TaskThread> access_thread;
  std::optional<env::TaskThread> lag_thread;
  const absl::Cleanup stop = [&job] { job.stop.Set(); };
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
                    .stats = [&] { return mirror.Stats(); },
                    .last_failure = [&] { return mirror.last_failure(); },
                    .finish =
                        [&](CommandResult& outcome) {
                          absl::Status status = with_access(mirror.SyncOnce());
                          if (job.schemas != nullptr) status.Update(job.schemas->Finish(outcome));
                          return status;
                        }},
                   watch);
}

void AppendLines(std::vector<std::string>& to, const std::vector<std::string>& lines) {
  to.insert(to.end(), lines.begin(), lines.end());
}

// Logs the warnings, and returns what is missing.
absl::StatusOr<std::vector<std::string>> FindMissing(const MirrorJob& job) {
  CAIRN_ASSIGN_OR_RETURN(
      mirror::Omissions found,
      mirror::ReadOmissions(job.context, mirror::TopicSelection(job.flags.topics), job.topics));
  LogWarnings(job, found.warnings);
  LogWarnings(job, found.unchecked);
  return std::move(found.missing);
}

absl::Status RequireComplete(const MirrorJob& job, std::string_view otherwise) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> missing, FindMissing(job));
  for (const std::string& line : missing) job.log.Line(line);
  if (missing.empty()) return absl::OkStatus();
  return mirror::Stopped(base::StrCat(otherwise, ", because topics are missing"));
}

absl::Status CopyBack(const MirrorJob& job) {
  const Stopwatch watch;
  const mirror::Context& context = job.context;
  const mirror::TopicSelection selection(job.flags.topics);
  CAIRN_RETURN_IF_ERROR(context.Retry([&] { return mirror::LinkNewTopics(context, selection); }));
  CAIRN_ASSIGN_OR_RETURN(const auto topics, mirror::FindMirrorTopics(context.target, selection));
  for (const broker::TopicInfo& topic : topics) {
    if (topic.settings.mirror->is_promoted()) continue;
    return mirror::Stopped(
        base::StrCat(topic.name, " is not promoted; run `cairn mirror promote`"));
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
  const auto finish = [&](CommandResult& /*outcome*/) {
    const absl::Status groups = copier.SyncGroupsNow();
    return groups.ok() ? check() : groups;
  };
  return Supervise(job,
                   {.step = step,
                    .stats = [&] { return copier.Stats(); },
                    .last_failure = [&] { return copier.last_failure(); },
                    .finish = finish},
                   watch);
}

void WarnOfAccess(const MirrorJob& job) {
  const auto found = job.access.Compare(job.topics);
  if (!found.ok()) {
    return job.log.Line(base::StrCat("warning: users, ACLs and quotas were not checked: ",
                                     found.status().message()));
  }
  for (const auto* lines : {&found->differences, &found->warnings, &found->unchecked})
    LogWarnings(job, *lines);
}

// Changes nothing: only `run` copies and deletes access rules.
absl::Status RequireSameAccess(const MirrorJob& job) {
  constexpr int64_t kCatchUpMs = 12'000;  // a running mirror copies them within this time
  constexpr int64_t kPauseMs = 1'000;
  const auto is_promoted = [](const auto& topic) { return topic.settings.mirror->is_promoted(); };
  if (std::ranges::all_of(job.topics, is_promoted)) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const StoredScope stored, job.access.ReadScope());
  if (!stored.is_exact()) {
    WarnOfAccess(job);
    return absl::OkStatus();
  }
  const int64_t deadline_ms =
      job.context.NowMs() + std::min(kCatchUpMs, job.context.source.timeout_ms);
  AccessFindings found;
  do {
    CAIRN_ASSIGN_OR_RETURN(found, job.access.Compare(job.topics));
  } while (found.blocks_promotion && !found.is_unverified && job.context.NowMs() < deadline_ms &&
           job.stop.Pause(kPauseMs));
  for (const auto* lines : {&found.differences, &found.warnings, &found.unchecked})
    LogWarnings(job, *lines);
  if (!found.blocks_promotion) return absl::OkStatus();
  return mirror::Stopped(base::StrCat(
      "users, ACLs or quotas ",
      found.is_unverified ? "could not be compared" : "differ from the source",
      ", so revoked access could return; copy them with `cairn mirror run`, adding --access "
      "--delete-access for those that exist only here, or skip this check with --data-only"));
}

absl::StatusOr<MirrorSchemas::Findings> CheckSchemas(const MirrorJob& job) {
  if (job.schemas == nullptr) return MirrorSchemas::Findings();
  return job.schemas->Check(job.topics);
}

// Logs all findings. Errors: also MIRROR_STOPPED for a conflict.
absl::Status WarnOfSchemas(const MirrorJob& job, mirror::Notes& notes) {
  CAIRN_ASSIGN_OR_RETURN(const MirrorSchemas::Findings found, CheckSchemas(job));
  for (const auto* lines : {&found.conflicts, &found.missing, &found.warnings, &found.unchecked}) {
    for (const std::string& line : *lines) notes.Once("warning: " + line);
  }
  if (found.conflicts.empty()) return absl::OkStatus();
  return mirror::Stopped(found.conflicts.front() + "; --without-schemas skips this check");
}

absl::Status VerifySchemas(const MirrorJob& job, mirror::Verification& result) {
  constexpr int kRepeats = 4;  // a running mirror copies new schemas within this many pauses
  constexpr int64_t kPauseMs = 2'000;
  CAIRN_ASSIGN_OR_RETURN(MirrorSchemas::Findings found, CheckSchemas(job));
  for (int i = 0; i < kRepeats && !found.missing.empty() && job.stop.Pause(kPauseMs); ++i) {
    CAIRN_ASSIGN_OR_RETURN(found, CheckSchemas(job));
  }
  AppendLines(result.differences, found.conflicts);
  AppendLines(result.differences, found.missing);
  AppendLines(result.warnings, found.warnings);
  AppendLines(result.unchecked, found.unchecked);
  return absl::OkStatus();
}

absl::Status ShowMirrorStatus(const MirrorJob& job) {
  const mirror::MirrorStatus status = mirror::ReadStatus(job.context, job.topics);
  PrintMirrorStatus(status, job.flags.client.output);
  bool has_read_only = false;
  for (const mirror::PartitionStatus& row : status.partitions) {
    // A promoted topic no longer needs its source.
    if (row.state == "promoted") continue;
    has_read_only = true;
    CAIRN_RETURN_IF_ERROR(mirror::About(base::StrCat(row.topic, "/", row.partition), row.error));
  }
  if (!has_read_only) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(status.groups_error);
  CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> missing, FindMissing(job));
  for (const std::string& line : missing) job.log.Line("warning: " + line);
  WarnOfAccess(job);
  return absl::OkStatus();
}

// After a failover, the source's clients connect to the mirror with the CAs that they have.
absl::StatusOr<std::vector<std::string>> CompareAuthorities(const MirrorFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const SourceFlags source, WithProfile(flags.source));
  const std::string& authorities = source.tls_files.authorities;
  const bool source_has_tls = source.tls || source.tls_files != security::TlsFiles();
  if (!source_has_tls || flags.client.tls.ca_file.empty()) return std::vector<std::string>();

  absl::Status error;
  for (const std::string_view address : base::ItemsOf(flags.client.address, ",")) {
    const auto refusal = client::FindCertificateRefusal(std::string(address), authorities);
    error = refusal.status();
    if (!refusal.ok()) continue;
    if (!refusal->has_value()) return std::vector<std::string>();
    return std::vector{base::StrCat(
        "the sites have different CAs, so the source's clients cannot fail over: ", **refusal,
        "; see `cairn cluster update --trust`")};
  }
  return std::vector{base::StrCat("the sites' CAs were not compared: ", error.message())};
}

absl::Status VerifyMirror(const MirrorJob& job) {
  mirror::VerifyProgress progress;
  absl::StatusOr<mirror::Verification> result;
  const auto verify = [&](size_t) {
    result = mirror::Verify(job.context, job.topics, job.flags.retention(), progress);
    return true;
  };
  WorkOn(1, 1, verify, [&] {
    job.log.ShowProgress([&progress] {
      const auto compared = static_cast<double>(progress.compared);
      return ProgressBar(compared / std::max({static_cast<double>(progress.total), compared, 1.0}),
                         base::StrCat(HumanCount(compared), " offsets compared"));
    });
  });
  job.log.EndProgress();
  CAIRN_RETURN_IF_ERROR(result.status());
  CAIRN_RETURN_IF_ERROR(VerifySchemas(job, *result));
  CAIRN_ASSIGN_OR_RETURN(
      const mirror::Omissions omitted,
      mirror::ReadOmissions(job.context, mirror::TopicSelection(job.flags.topics), job.topics));
  AppendLines(result->differences, omitted.missing);
  AppendLines(result->warnings, omitted.warnings);
  AppendLines(result->unchecked, omitted.unchecked);
  AccessFindings access;
  if (!job.flags.data_only) {
    CAIRN_ASSIGN_OR_RETURN(access, job.access.Compare(job.topics));
  }
  AppendLines(result->differences, access.differences);
  AppendLines(result->warnings, access.warnings);
  AppendLines(result->unchecked, access.unchecked);
  CAIRN_ASSIGN_OR_RETURN(const auto of_authorities, CompareAuthorities(job.flags));
  AppendLines(result->warnings, of_authorities);
  LogWarnings(job, result->warnings);
  LogWarnings(job, result->unchecked);
  PrintVerification(*result, job.flags.client.output);
  if (!result->differences.empty())
    return absl::DataLossError("the mirror differs from the source");
  if (!access.fails_verification) return absl::OkStatus();
  return mirror::Stopped(
      "the mirror covers users, ACLs and quotas, but this user may not compare them; --data-only "
      "skips them");
}

absl::Status PromoteMirror(const MirrorJob& job) {
  mirror::Notes notes(job.context);
  if (job.flags.promote.force) {
    CAIRN_RETURN_IF_ERROR(
        Confirm(base::StrCat("Promote ", base::JoinItems(mirror::NamesOf(job.topics), ", "),
                             " without the records that are not copied yet"),
                job.flags.client, job.flags.yes));
  } else {
    CAIRN_RETURN_IF_ERROR(RequireComplete(job, "nothing was promoted"));
    CAIRN_RETURN_IF_ERROR(mirror::About("nothing was promoted", WarnOfSchemas(job, notes)));
    if (!job.flags.data_only)
      CAIRN_RETURN_IF_ERROR(mirror::About("nothing was promoted", RequireSameAccess(job)));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto promoted,
                         mirror::Promote(job.context, job.topics, job.flags.promote));
  PrintPromoted(promoted, job.flags.client.output);
  if (job.flags.promote.force ||
      std::ranges::count(promoted, broker::kSchemasTopic, &broker::TopicInfo::name) > 0)
    return absl::OkStatus();
  // Producers may have registered schemas while the promotion waited for them.
  return mirror::About("after the promotion", WarnOfSchemas(job, notes));
}

using MirrorWork = absl::Status (*)(const MirrorJob&);

absl::Status DoMirrorWork(MirrorWork work, const MirrorFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const auto connection, Connect(flags.client));
  const client::MirrorTarget target(connection);
  CAIRN_ASSIGN_OR_RETURN(SourceFlags source, WithProfile(flags.source));
  std::vector<broker::TopicInfo> topics;
  // With an address, `back` also accepts topics that were never mirrored.
  if (work != RunMirror && (work != CopyBack || source.address.empty())) {
    CAIRN_ASSIGN_OR_RETURN(topics,
                           mirror::FindMirrorTopics(target, mirror::TopicSelection(flags.topics)));
    // Credentials go only to an address that the caller has named.
    if (source.address.empty() && (!source.has_secret() || flags.promote.force)) {
      source.address = topics.front().settings.mirror->source_address;
    }
  }
  mirror::StopSignal stop;
  CAIRN_ASSIGN_OR_RETURN(const mirror::SourceAccess access,
                         AccessOf(source, target.client().options().timeout_ms, stop));
  ConsoleLog log;
  const mirror::Context context{access, target, [&log](const auto& line) { log.Line(line); }};
  MirrorAccess rules(context, source, connection, mirror::TopicSelection(flags.topics));
  MirrorSchemas schemas(context, source,
                        {.selection = mirror::TopicSelection(flags.topics),
                         .imports = work != VerifyMirror && !flags.dry_run,
                         .adopts = flags.adopt});
  return work({flags, context, connection, topics, stop, log, rules,
               flags.without_schemas ? nullptr : &schemas});
}

std::pair<CLI::App*, std::shared_ptr<MirrorFlags>> AddMirrorSubcommand(
    CLI::App& parent, Chosen& chosen, const char* name, const char* what, MirrorWork work) {
  auto flags = std::make_shared<MirrorFlags>();
  CLI::App* const command = parent.add_subcommand(name, what);
  command->add_option("TOPIC", flags->topics, "Topic names, or prefixes that end with *")
      ->required(work == PromoteMirror || work == CopyBack);
  if (work != ShowMirrorStatus && work != CopyBack) {
    command->add_flag("--without-schemas", flags->without_schemas,
                      "Neither import nor check the schemas of the topics. A selected _schemas is "
                      "still mirrored");
  }
  AddSourceFlags(*command, flags->source);
  AddClientFlags(*command, flags->client);
  OnChosen(*command, chosen, flags->client.output, [&chosen, flags, work] {
    const absl::Status status = DoMirrorWork(work, *flags);
    return status.ok() ? kDone : Fail(chosen, status);
  });
  return {command, flags};
}

// Returns the option --once.
CLI::Option* AddCopyFlags(CLI::App& command, MirrorFlags& flags) {
  command.add_option("--metrics-addr", flags.metrics_address, "Serve /metrics on this address")
      ->envname("CAIRN_MIRROR_METRICS_ADDR")
      ->type_name("HOST:PORT");
  return command.add_flag("--once", flags.once,
                          "Copy the existing records and the group offsets, then exit");
}

}  // namespace

void AddMirrorCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* const group = app.add_subcommand(
      "mirror", "Copy topics from Apache Kafka or another cairn cluster, with the same offsets");
  group->require_subcommand(1);

  const auto [run, run_flags] = AddMirrorSubcommand(
      *group, chosen, "run",
      "Create read-only mirror topics, and keep copying records, configs and group offsets; all "
      "topics by default",
      RunMirror);
  CLI::Option* const once = AddCopyFlags(*run, *run_flags);
  AddNumber(*run, "--rate", run_flags->rate, base::unit::kBytesPerSecond,
            "Limit the bytes per second that are read from the source", {.whole_with_unit = true});
  run->add_flag("--keep-all", run_flags->keep_all,
                "Disable retention, and keep records that the source deletes");
  // A service with --adopt would undo a promotion when it restarts.
  run->add_flag("--adopt", run_flags->adopt,
                "Turn writable topics into mirror topics, if they are a prefix of their source")
      ->needs(once);
  CLI::Option* const access = run->add_flag(
      "--access", run_flags->scope.access,
      "Also copy all ACLs, quotas and group settings of the source. This flag and the next two are "
      "stored with the topics, and apply to later commands in both directions");
  run->add_flag("--password-verifiers", run_flags->scope.with_verifiers,
                "Also copy the users with their SCRAM credentials. Requires a super user at a "
                "cairn source")
      ->needs(access);
  run->add_flag("--delete-access", run_flags->scope.deletes,
                "Delete the users, ACLs, quotas and group settings that the source does not have")
      ->needs(access);
  run->add_flag("--no-access", run_flags->no_access,
                "Neither copy nor compare users, ACLs and quotas from now on")
      ->excludes(access);
  run->add_flag("--dry-run", run_flags->dry_run,
                "Show what would be created and what cannot be mirrored, and change nothing");

  AddMirrorSubcommand(*group, chosen, "status", "Show the state and lag of partitions and groups",
                      ShowMirrorStatus);

  const auto [verify, verify_flags] = AddMirrorSubcommand(
      *group, chosen, "verify",
      "Compare records, configs and group offsets with the source; exit with 1 if they differ",
      VerifyMirror);
  verify->add_flag("--data-only", verify_flags->data_only, "Do not compare users, ACLs and quotas");
  verify->add_flag("--keep-all", verify_flags->keep_all,
                   "Expect the retention settings of `run --keep-all`");

  const auto [promote, promote_flags] =
      AddMirrorSubcommand(*group, chosen, "promote",
                          "Make mirror topics writable, once they are complete", PromoteMirror);
  promote->add_flag("--force", promote_flags->promote.force,
                    "Do not ask the source; records that are not copied yet are left behind");
  AddNumber(*promote, "--quiet-ms", promote_flags->promote.quiet_ms, base::unit::kMilliseconds,
            "How long the source must have received no records")
      ->check(CLI::Range(int64_t{0}, int64_t{86'400'000}))
      ->capture_default_str();
  promote->add_flag("--data-only", promote_flags->data_only,
                    "Do not compare users, ACLs and quotas");
  AddYesFlag(*promote, promote_flags->yes);

  const auto [back, back_flags] = AddMirrorSubcommand(
      *group, chosen, "back",
      "Keep copying new records and group offsets of promoted topics back to their source",
      CopyBack);
  AddCopyFlags(*back, *back_flags);
  back->add_option(
          "--max-gap", back_flags->max_gap,
          "Write offset gaps up to this size; after a larger one, translate the group offsets")
      ->check(CLI::Range(uint64_t{0}, uint64_t{1'000'000}))
      ->capture_default_str();
}

}  // namespace cairn::apps

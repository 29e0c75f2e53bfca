// cairn queue: the daily work on job queues.
#include <iostream>
#include <nlohmann/json.hpp>
#include <set>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "apps/admin_command.h"
#include "apps/flags/number_flag.h"
#include "apps/output/command_result.h"
#include "apps/output/interactive.h"
#include "apps/program.h"
#include "apps/queues/queue_admin.h"
#include "apps/records/start_position.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/settings/share_settings.h"

namespace cairn::apps {
namespace {

using QueueJson = nlohmann::ordered_json;

struct QueueFlags : GroupSetFlags {
  QueueRedrive redrive;
  std::string since;
  bool yes = false;

  bool json() const { return client.output == OutputFormat::kJson; }
  absl::Status Print(const QueueJson& value, const std::string& text) const {
    std::cout << (json() ? base::DumpJson(value) : text) << '\n';
    return absl::OkStatus();
  }
};

std::string JobCountText(uint64_t jobs) {
  return WithCommas(jobs) + (jobs == 1 ? " job" : " jobs");
}

absl::StatusOr<GroupInfo> FindQueue(GroupAdmin& admin, const std::string& name) {
  CAIRN_ASSIGN_OR_RETURN(GroupInfo info, admin.DescribeGroup(name));
  if (info.is_queue) return info;
  return absl::FailedPreconditionError(Printable(name) + " is a consumer group; use `cairn group`");
}

QueueJson JsonOfQueue(const GroupInfo& info) {
  QueueJson json = {{"group", info.group}, {"lag", TotalJobs(info).lag()}};
  AddBacklogJson(TotalJobs(info), json);
  json.erase("oldest");
  AddQueueJson(info, json);
  return json;
}

absl::Status CreateQueue(GroupAdmin& admin, const QueueFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const GroupChanges changes, ReadGroupChanges(flags));
  CAIRN_RETURN_IF_ERROR(CheckNoLetterIsLeft(admin, flags));
  std::map<std::string, std::string> settings;
  for (const auto& [name, value] : changes) settings[name] = value.value_or("");
  std::vector<std::string> topics = flags.topics;
  for (std::string& topic : topics) topic = std::string(base::Trim(topic));
  CAIRN_ASSIGN_OR_RETURN(const std::string letters,
                         admin.CreateQueue(flags.group, topics, settings));
  return flags.Print({{"group", flags.group}, {"dead_letter_topic", letters}},
                     base::StrCat("created the queue ", Printable(flags.group),
                                  letters.empty() ? " without a dead-letter topic"
                                                  : "; failed jobs go to " + letters));
}

absl::Status ListQueues(GroupAdmin& admin, const QueueFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const auto groups, admin.ListGroups());
  TextRows rows = {{"QUEUE", "STATE", "AVAILABLE", "ACQUIRED", "DELAYED", "FAILED", "DEAD-LETTERED",
                    "DISCARDED", "TOPICS"}};
  QueueJson json = QueueJson::array();
  for (const GroupSummary& one : groups) {
    if (!one.is_queue) continue;
    const auto info = admin.DescribeGroup(one.group);
    if (absl::IsNotFound(info.status())) continue;  // deleted meanwhile
    CAIRN_RETURN_IF_ERROR(info.status());
    std::set<std::string> topics;
    for (const GroupInfo::Partition& row : info->partitions) topics.insert(row.topic);
    const GroupInfo::Jobs jobs = TotalJobs(*info);
    const char* const activity = one.state == "Empty" ? "idle" : "active";
    rows.push_back({Printable(one.group), info->paused ? "paused" : activity,
                    WithCommas(jobs.available), WithCommas(jobs.acquired), WithCommas(jobs.delayed),
                    WithCommas(jobs.failed), WithCommas(jobs.dead_lettered),
                    WithCommas(jobs.discarded), absl::StrJoin(topics, ",")});
    json.emplace_back(JsonOfQueue(*info))["topics"] = topics;
  }
  std::cout << (flags.json() ? base::DumpJson(QueueJson{{"queues", json}}) + "\n"
                             : AlignedTable(rows));
  return absl::OkStatus();
}

absl::Status DescribeQueue(GroupAdmin& admin, const QueueFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const GroupInfo info, FindQueue(admin, flags.group));
  if (!flags.json()) {
    PrintQueue(info);
    PrintQueueSettings(info);
    return absl::OkStatus();
  }
  QueueJson json = JsonOfQueue(info);
  json["partitions"] = QueueJson::array();
  for (const GroupInfo::Partition& row : info.partitions) {
    json["partitions"].push_back({{"topic", row.topic}, {"partition", row.partition}});
    if (row.jobs) AddBacklogJson(*row.jobs, json["partitions"].back());
  }
  return flags.Print(json, "");
}

absl::Status PauseQueue(GroupAdmin& admin, const QueueFlags& flags) {
  CAIRN_RETURN_IF_ERROR(admin.PauseQueue(flags.group));
  return flags.Print({{"group", flags.group}, {"paused", true}},
                     "paused " + Printable(flags.group));
}

absl::Status ResumeQueue(GroupAdmin& admin, const QueueFlags& flags) {
  CAIRN_RETURN_IF_ERROR(admin.ResumeQueue(flags.group));
  return flags.Print({{"group", flags.group}, {"paused", false}},
                     "resumed " + Printable(flags.group));
}

absl::Status PurgeQueue(GroupAdmin& admin, const QueueFlags& flags) {
  CAIRN_RETURN_IF_ERROR(
      Confirm("Drop all jobs of the queue " + Printable(flags.group), flags.client, flags.yes));
  CAIRN_ASSIGN_OR_RETURN(const uint64_t jobs, admin.PurgeQueue(flags.group));
  return flags.Print({{"group", flags.group}, {"purged", jobs}}, "purged " + JobCountText(jobs));
}

absl::StatusOr<QueueRedrive> ReadRedrive(const QueueFlags& flags) {
  QueueRedrive redrive = flags.redrive;
  redrive.group = flags.group;
  if (flags.since.empty()) return redrive;
  const auto since = ParseStartAt("--since", flags.since, absl::Now(), absl::LocalTimeZone());
  if (!since.ok() || since->at.kind != StartAt::Kind::kTimestamp)
    return absl::InvalidArgumentError("--since takes an age (1h), or a date or time");
  if (!since->note.empty()) std::cerr << "--since " << since->note << '\n';
  redrive.since_ms = since->at.value;
  return redrive;
}

QueueJson JsonOfFailedJob(const FailedJob& job) {
  return {{"topic", job.position.topic},
          {"partition", job.position.partition},
          {"offset", job.position.offset},
          {"failed_ms", job.failed_ms},
          {"reason", job.reason}};
}

// Names them on stderr, and returns them as JSON.
QueueJson ReportSkippedJobs(const RedriveResult& result) {
  QueueJson json = QueueJson::array();
  for (const SkippedJob& skipped : result.skipped_jobs) {
    const PartitionOffset& at = skipped.job.position;
    std::cerr << "skipped " << Printable(at.topic) << '/' << at.partition << " offset " << at.offset
              << ": " << OneLine(skipped.cause) << '\n';
    json.emplace_back(JsonOfFailedJob(skipped.job))["cause"] = skipped.cause;
  }
  if (result.skipped > result.skipped_jobs.size()) {
    std::cerr << "skipped " << JobCountText(result.skipped)
              << " in all. A job needs a copy in its letter, "
              << "and a topic of this queue that accepts it and is not compacted\n";
  }
  return json;
}

absl::Status RedriveQueue(GroupAdmin& admin, const QueueFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const QueueRedrive redrive, ReadRedrive(flags));
  std::set<std::string> topics;
  QueueJson listed = QueueJson::array();
  const auto result = admin.Redrive(redrive, [&](const FailedJob& job) {
    const PartitionOffset& at = job.position;
    if (topics.insert(at.topic).second)
      std::cerr << "note: a redrive appends the jobs to " << at.topic
                << ", so its other readers see them again\n";
    if (!redrive.dry_run) return;
    if (flags.json()) return listed.push_back(JsonOfFailedJob(job));
    std::cout << at.topic << '/' << at.partition << " offset " << at.offset << "  "
              << Rfc3339(job.failed_ms) << "  " << OneLine(job.reason) << '\n';
  });
  if (!result.ok() && !topics.empty() && !redrive.dry_run)
    std::cerr << "some jobs are redriven; run the command again for the others\n";
  CAIRN_RETURN_IF_ERROR(result.status());

  CommandResult outcome;
  std::string shortfall =
      base::StrCat("cannot return ", JobCountText(result->skipped),
                   "; a later redrive tries the same letters again, unless --since excludes them");
  if (result->skipped > 0 && !redrive.dry_run) outcome.AddMissing(shortfall);
  CAIRN_ASSIGN_OR_RETURN(const GroupInfo queue, admin.DescribeGroup(flags.group));
  if (!queue.dead_letter_error.empty()) {
    const std::string blocked =
        "failed jobs need their dead letters first: " + OneLine(queue.dead_letter_error);
    shortfall = outcome.is_complete() ? blocked : base::StrCat(shortfall, ". Other ", blocked);
    outcome.AddMissing(blocked);
  }

  QueueJson json = {{"group", flags.group},
                    {"dry_run", redrive.dry_run},
                    {"redriven", result->jobs},
                    {"skipped", result->skipped},
                    {"skipped_jobs", ReportSkippedJobs(*result)}};
  if (redrive.dry_run) json["jobs"] = std::move(listed);
  CAIRN_RETURN_IF_ERROR(
      flags.Print(outcome.AddedTo(json),
                  (redrive.dry_run ? "would redrive " : "redrove ") + JobCountText(result->jobs)));
  return outcome.ToStatus(shortfall);
}

absl::Status DeleteQueue(GroupAdmin& admin, const QueueFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const GroupInfo info, FindQueue(admin, flags.group));
  CAIRN_RETURN_IF_ERROR(
      Confirm("Delete the queue " + Printable(flags.group), flags.client, flags.yes));
  CAIRN_RETURN_IF_ERROR(admin.DeleteGroup(flags.group));
  GroupChanges defaults;
  for (const auto& [name, value] : info.settings) defaults[name].reset();
  const absl::Status cleared =
      defaults.empty() ? absl::OkStatus() : admin.Configure(flags.group, defaults);
  if (!cleared.ok())
    return {cleared.code(),
            base::StrCat("the queue is deleted, but its settings remain: ", cleared.message())};
  return flags.Print({{"deleted", flags.group}}, "deleted " + Printable(flags.group));
}

void AddRedriveFlags(CLI::App& command, QueueFlags& flags) {
  QueueRedrive& redrive = flags.redrive;
  command.add_flag("--dry-run", redrive.dry_run, "Only list the jobs, and why they failed");
  command.add_option("--topic", redrive.topic, "Only jobs of this topic")->type_name("TOPIC");
  AddNumber(command, "-p,--partition", redrive.partition, "Only jobs of this partition")
      ->type_name("N");
  AddNumber(command, "--offset", redrive.offset, "Only jobs that had this offset")->type_name("N");
  command.add_option("--reason", redrive.reason, "Only jobs whose reason contains this text");
  command
      .add_option("--since", flags.since,
                  "Only jobs that failed since: an age (1h), or a date or time")
      ->type_name("TIME");
  AddNumber(command, "-n,--count", redrive.max_jobs, "At most this many jobs")->type_name("N");
}

}  // namespace

void AddQueueCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* const queue =
      app.add_subcommand("queue", "Create, inspect, pause, purge and redrive job queues");
  queue->require_subcommand(1);
  const auto add = [&](const char* name, const char* what, auto work) {
    auto [command, flags] =
        AddAdminSubcommand<QueueFlags, GroupAdmin>(*queue, chosen, name, what, work);
    command->add_option("QUEUE", flags->group, "Queue name")->required();
    return std::pair(command, flags);
  };
  auto [create, create_flags] =
      add("create", "Declare a queue, and create its dead-letter topic QUEUE-dead-letters",
          CreateQueue);
  AddSettingFlags(*create, *create_flags);
  create->get_option("--topics")->required();
  AddAdminSubcommand<QueueFlags, GroupAdmin>(*queue, chosen, "list",
                                             "List queues with their backlogs", ListQueues);
  add("describe", "Show a queue's backlog, oldest jobs and settings", DescribeQueue);
  AddGroupSetCommand(*queue, chosen);
  add("pause", "Stop deliveries; workers can finish the jobs that they hold", PauseQueue);
  add("resume", "Resume deliveries", ResumeQueue);
  auto [purge, purge_flags] =
      add("purge", "Drop all jobs, including held and delayed ones; the topics keep their records",
          PurgeQueue);
  AddYesFlag(*purge, purge_flags->yes);
  auto [redrive, redrive_flags] =
      add("redrive", "Retry the jobs in the dead-letter topic that were not redriven yet",
          RedriveQueue);
  AddRedriveFlags(*redrive, *redrive_flags);
  auto [remove, remove_flags] = add(
      "delete", "Delete a queue without workers, and its settings; all topics stay", DeleteQueue);
  AddYesFlag(*remove, remove_flags->yes);
}

}  // namespace cairn::apps

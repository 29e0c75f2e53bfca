#include "apps/queues/queue_admin.h"

#include <algorithm>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "apps/admin_command.h"
#include "apps/flags/number_flag.h"
#include "apps/output/interactive.h"
#include "apps/report.h"
#include "base/items.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/settings/share_settings.h"

namespace cairn::apps {

absl::StatusOr<GroupChanges> ReadGroupChanges(const GroupSetFlags& flags) {
  GroupChanges changes;
  const auto set = [&changes](const cluster::GroupSetting& setting, const auto& value) {
    if (value) changes[std::string(setting.name)] = base::StrCat(*value);
  };
  set(cluster::kShareLockDuration, flags.lock_ms);
  set(cluster::kShareDeliveryLimit, flags.deliveries);
  set(cluster::kRetryDelay, flags.retry_delay_ms);
  set(cluster::kDeadLetterTopic, flags.dead_letters);
  if (flags.dead_letters) changes[std::string(cluster::kDeadLetterCopies.name)] = "true";
  if (flags.dead_letters == "") changes[std::string(cluster::kQueueDiscards.name)] = "false";
  if (!flags.topics.empty())
    changes[std::string(cluster::kQueueTopics.name)] = absl::StrJoin(flags.topics, ",");
  if (flags.discards_failed) {
    changes[std::string(cluster::kQueueDiscards.name)] = "true";
    changes[std::string(cluster::kDeadLetterTopic.name)] = "";
  }
  for (const std::string& config : flags.configs) {
    const size_t equals = config.find('=');
    if (equals == std::string::npos) {
      return absl::InvalidArgumentError(
          base::StrCat("--config takes NAME=VALUE, not ", Printable(config)));
    }
    changes[std::string(base::Trim(config.substr(0, equals)))] = config.substr(equals + 1);
  }
  for (const std::string& name : flags.defaults) {
    if (!std::ranges::contains(cluster::kGroupSettings, name, &cluster::GroupSetting::name)) {
      return absl::InvalidArgumentError(base::StrCat("unknown group setting ", Printable(name)));
    }
    changes[name].reset();
  }
  if (changes.empty()) {
    return absl::InvalidArgumentError(
        "specify a setting to change; `cairn export --only groups` shows the current ones");
  }
  return changes;
}

namespace {

// The cluster accepts a declaration before its topics, as a restore or a mirror of some needs.
absl::Status CheckQueueTopics(Admin& admin, const GroupChanges& changes) {
  const auto declared = changes.find(std::string(cluster::kQueueTopics.name));
  if (declared == changes.end() || !declared->second) return absl::OkStatus();
  for (const std::string_view topic : base::ItemsOf(*declared->second, ", ")) {
    CAIRN_RETURN_IF_ERROR(admin.DescribeTopic(std::string(topic)).status());
  }
  return absl::OkStatus();
}

void WarnOfMissingDeadLetterTopic(Admin& admin, const std::string& name) {
  if (const absl::Status found = admin.DescribeTopic(name).status(); !found.ok()) {
    std::cerr << "warning: failed jobs wait until the dead-letter topic can be used: "
              << OneLine(base::StdView(found.message())) << '\n';
  }
}

absl::Status SetGroup(const std::shared_ptr<Client>& client, const GroupSetFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const GroupChanges changes, ReadGroupChanges(flags));
  Admin admin(client);
  CAIRN_RETURN_IF_ERROR(CheckQueueTopics(admin, changes));
  GroupAdmin groups(client);
  CAIRN_RETURN_IF_ERROR(CheckNoLetterIsLeft(groups, flags));
  CAIRN_RETURN_IF_ERROR(groups.Configure(flags.group, changes));
  const bool prints_json = flags.client.output == OutputFormat::kJson;
  nlohmann::ordered_json json = {{"group", flags.group}};
  for (const auto& [name, value] : changes) {
    json["settings"][name] = value ? nlohmann::ordered_json(*value) : nlohmann::ordered_json();
    if (!prints_json) std::cout << name << (value ? "=" + *value : " has its default") << '\n';
  }
  if (prints_json) std::cout << base::DumpJson(json) << '\n';
  const std::string topic = flags.dead_letters.value_or("");
  if (!topic.empty()) WarnOfMissingDeadLetterTopic(admin, topic);
  return absl::OkStatus();
}

std::string OldestJobText(const GroupInfo& info, const GroupInfo::Jobs& jobs) {
  if (!jobs.oldest_offset) return "-";
  std::string text = "offset " + WithCommas(*jobs.oldest_offset);
  if (jobs.oldest_timestamp_ms) {
    const absl::Duration age = absl::Now() - absl::FromUnixMillis(*jobs.oldest_timestamp_ms);
    const int64_t seconds = absl::ToInt64Seconds(age);
    text += ", " + (seconds > 0 ? absl::FormatDuration(absl::Seconds(seconds)) : "0s") + " old";
  }
  if (jobs.oldest_deliveries > 0) text += base::StrCat(", delivery ", jobs.oldest_deliveries);
  if (jobs.oldest_holder.empty()) return text;
  const auto member = std::ranges::find(info.members, jobs.oldest_holder, &GroupInfo::Member::id);
  return text + ", held by " +
         Printable(member == info.members.end() ? jobs.oldest_holder
                                                : member->client_id + " at " + member->host);
}

}  // namespace

void AddSettingFlags(CLI::App& command, GroupSetFlags& flags) {
  command.add_option("--topics", flags.topics, "The topics of a queue, separated by commas")
      ->type_name("TOPIC")
      ->delimiter(',');
  AddNumber(command, "--lock", flags.lock_ms, base::unit::kMilliseconds,
            "How long a worker may hold a job without renewing its lock");
  AddNumber(command, "--deliveries", flags.deliveries, "A job fails after this many deliveries")
      ->type_name("N");
  AddNumber(command, "--retry-delay", flags.retry_delay_ms, base::unit::kMilliseconds,
            "Delay before a job's second delivery; it doubles with each further one");
  command
      .add_option_function<std::string>(
          "--dead-letters", [&flags](const std::string& topic) { flags.dead_letters = topic; },
          "Copy failed jobs to this topic; with '', they wait in the queue")
      ->type_name("TOPIC");
  command.add_option("--config", flags.configs, "Set a setting by its Kafka name; can be repeated")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false);
  command
      .add_flag("--discard-failed", flags.discards_failed,
                "Discard failed jobs, and only count them")
      ->excludes("--dead-letters");
  command
      .add_flag("--leave-letters", flags.leaves_letters,
                "Change the dead-letter topic although the previous one has jobs to redrive")
      ->needs("--dead-letters");
}

absl::Status CheckNoLetterIsLeft(GroupAdmin& admin, const GroupSetFlags& flags) {
  if (!flags.dead_letters || flags.leaves_letters) return absl::OkStatus();
  const absl::StatusOr<GroupInfo> queue = admin.DescribeGroup(flags.group);
  // Settings can be changed without the permission to describe, and the letters are not deleted.
  if (absl::IsNotFound(queue.status()) || absl::IsPermissionDenied(queue.status())) {
    return absl::OkStatus();
  }
  CAIRN_RETURN_IF_ERROR(queue.status());
  const auto present = queue->settings.find(std::string(cluster::kDeadLetterTopic.name));
  if (!queue->is_queue || present == queue->settings.end() || present->second.empty() ||
      present->second == *flags.dead_letters) {
    return absl::OkStatus();
  }

  const auto left = admin.Redrive({.group = flags.group, .max_jobs = 1, .dry_run = true});
  // The topic is missing, or cannot be redriven from.
  if (absl::IsFailedPrecondition(left.status())) return absl::OkStatus();
  if (left.ok() && left->jobs == 0) return absl::OkStatus();
  const std::string cause =
      left.ok() ? " has failed jobs"
                : base::StrCat(" may have failed jobs (", left.status().message(), ")");
  return absl::FailedPreconditionError(
      base::StrCat(present->second, cause,
                   ", which a redrive would no longer find; run `cairn queue redrive` first, or "
                   "add --leave-letters"));
}

GroupInfo::Jobs TotalJobs(const GroupInfo& info) {
  using Jobs = GroupInfo::Jobs;
  Jobs total;
  for (const GroupInfo::Partition& row : info.partitions) {
    const Jobs jobs = row.jobs.value_or(Jobs());
    for (const auto count : {&Jobs::available, &Jobs::acquired, &Jobs::delayed, &Jobs::failed,
                             &Jobs::lost, &Jobs::discarded, &Jobs::dead_lettered})
      total.*count += jobs.*count;
  }
  return total;
}

void AddQueueJson(const GroupInfo& info, nlohmann::ordered_json& json) {
  json["queue"] = true;
  json["paused"] = info.paused;
  json["settings"] = info.settings;
  if (!info.dead_letter_error.empty()) json["dead_letter_error"] = info.dead_letter_error;
  if (!info.warning.empty()) json["warning"] = info.warning;
}

void AddGroupSetCommand(CLI::App& group, Chosen& chosen) {
  auto [command, flags] = AddAdminSubcommand<GroupSetFlags, std::shared_ptr<Client>>(
      group, chosen, "set", "Change the settings of a queue or consumer group", SetGroup);
  command->add_option("GROUP", flags->group, "Group name; the group need not exist")->required();
  AddSettingFlags(*command, *flags);
  command
      ->add_option("--delete-config", flags->defaults,
                   "Restore a setting's default; can be repeated")
      ->type_name("NAME")
      ->allow_extra_args(false);
}

void PrintQueue(const GroupInfo& info) {
  TextRows rows = {{"TOPIC", "PARTITION", "START", "END", "LAG", "AVAILABLE", "ACQUIRED", "DELAYED",
                    "FAILED", "LOST", "OLDEST JOB"}};
  const GroupInfo::Jobs total = TotalJobs(info);
  for (const GroupInfo::Partition& row : info.partitions) {
    const GroupInfo::Jobs jobs = row.jobs.value_or(GroupInfo::Jobs());
    rows.push_back({row.topic, std::to_string(row.partition), WithCommas(row.committed.value_or(0)),
                    WithCommas(row.end), WithCommas(jobs.lag()), WithCommas(jobs.available),
                    WithCommas(jobs.acquired), WithCommas(jobs.delayed), WithCommas(jobs.failed),
                    WithCommas(jobs.lost), OldestJobText(info, jobs)});
  }
  std::cout << Printable(info.group) << "  queue, " << info.state << ", " << info.members.size()
            << (info.members.size() == 1 ? " Kafka member" : " Kafka members") << ", lag "
            << WithCommas(total.lag()) << (info.paused ? ", paused\n" : "\n") << AlignedTable(rows);
  if (total.dead_lettered > 0)
    std::cout << "failed jobs with a dead letter: " << WithCommas(total.dead_lettered) << '\n';
  if (total.discarded > 0)
    std::cout << "failed jobs that were discarded: " << WithCommas(total.discarded) << '\n';
  if (!info.warning.empty()) std::cout << "the queue " << OneLine(info.warning) << '\n';
  if (!info.dead_letter_error.empty()) std::cout << OneLine(info.dead_letter_error) << '\n';
}

void PrintQueueSettings(const GroupInfo& info) {
  if (!info.settings.empty()) std::cout << "settings:\n";
  for (const auto& [name, value] : info.settings) std::cout << "  " << name << '=' << value << '\n';
}

void AddBacklogJson(const GroupInfo::Jobs& jobs, nlohmann::ordered_json& partition) {
  partition["available"] = jobs.available;
  partition["acquired"] = jobs.acquired;
  partition["delayed"] = jobs.delayed;
  partition["failed"] = jobs.failed;
  partition["lost"] = jobs.lost;
  partition["discarded"] = jobs.discarded;
  partition["dead_lettered"] = jobs.dead_lettered;
  nlohmann::ordered_json& oldest = partition["oldest"];
  if (!jobs.oldest_offset) return;
  oldest = {{"offset", *jobs.oldest_offset},
            {"timestamp_ms", nullptr},
            {"deliveries", jobs.oldest_deliveries},
            {"holder", nullptr}};
  if (jobs.oldest_timestamp_ms) oldest["timestamp_ms"] = *jobs.oldest_timestamp_ms;
  if (!jobs.oldest_holder.empty()) oldest["holder"] = jobs.oldest_holder;
}

}  // namespace cairn::apps

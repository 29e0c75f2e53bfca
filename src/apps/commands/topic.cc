// cairn topic create|list|describe|alter|delete|delete-records

#include <CLI/CLI.hpp>
#include <algorithm>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "apps/admin/added_partitions.h"
#include "apps/admin/node_names.h"
#include "apps/admin_command.h"
#include "apps/cluster_json.h"
#include "apps/command.h"
#include "apps/flags/number_flag.h"
#include "apps/mirror/standby_view.h"
#include "apps/output/interactive.h"
#include "apps/program.h"
#include "apps/records/start_position.h"
#include "apps/report.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/leader_racks.h"
#include "broker/replication_warning.h"
#include "broker/topic_setting_table.h"
#include "cairn/admin.h"

namespace cairn::apps {
namespace {

using Json = nlohmann::ordered_json;

struct TopicFlags {
  ClientFlags client;
  NewTopic topic;
  std::vector<std::string> names = {};             // of create
  std::optional<int32_t> replication_factor = {};  // of alter
  std::optional<int32_t> partition_count = {};     // of alter
  std::vector<int32_t> partitions = {};            // of delete-records
  std::string before = {};                         // of delete-records
  bool moves_keys = false;
  bool yes = false;
  bool dry_run = false;
};

// Takes one argument of --config. Throws CLI::ValidationError.
void TakeConfig(const CLI::App& command, std::string_view argument, TopicSettings& settings) {
  const size_t equals = argument.find('=');
  const std::string name(base::Trim(argument.substr(0, equals)));
  if (equals == std::string_view::npos || name.empty()) {
    throw CLI::ValidationError("--config", base::StrCat("'", argument, "' is not KEY=VALUE"));
  }
  if (const broker::TopicSetting* const setting = broker::FindByKafkaName(name)) {
    std::string flag = base::StrCat("--", setting->name);
    std::ranges::replace(flag, '_', '-');
    const CLI::Option* const option =
        command.get_option_no_throw(flag);  // newer settings have none
    if (option != nullptr && option->count() > 0) {
      throw CLI::ValidationError("--config", base::StrCat(name, " is also set by ", flag));
    }
  }
  std::string value(argument.substr(equals + 1));
  if (const auto unit = base::UnitOfSetting(name)) {
    const auto number = base::ParseWholeQuantity(value, *unit);
    const absl::Status valid = number.ok() ? base::CheckUnitIsGiven(name, value) : number.status();
    if (!valid.ok()) {
      throw CLI::ValidationError("--config", base::StrCat(name, ": ", valid.message()));
    }
    value = base::StrCat(*number);  // the protocols have no units
  }
  if (!settings.kafka_configs.emplace(name, value).second) {
    throw CLI::ValidationError("--config", base::StrCat(name, " is given twice"));
  }
}

void AddSettings(CLI::App& command, TopicSettings& settings) {
  const auto time = [&](const char* name, std::optional<int64_t>& value, const char* what) {
    AddNumber(command, name, value, base::unit::kMilliseconds, what);
  };
  const auto size = [&](const char* name, std::optional<int64_t>& value, const char* what) {
    AddNumber(command, name, value, base::unit::kBytes, what);
  };
  size("--retention-bytes", settings.retention_bytes,
       "Delete the oldest records when a partition exceeds this size; -1 for no limit");
  time("--retention-ms", settings.retention_ms, "Delete records older than this; -1 for no limit");
  size("--local-retention-bytes", settings.local_retention_bytes,
       "Maximum size of a partition on local disk once its records are archived; -1 for no limit");
  time("--local-retention-ms", settings.local_retention_ms,
       "Time to keep archived records on local disk; -1 for no limit");
  size("--segment-bytes", settings.segment_bytes, "Roll a new segment at this size");
  time("--segment-ms", settings.segment_ms, "Roll a new segment at this age");
  size("--max-record-bytes", settings.max_record_bytes, "Maximum record size");
  size("--max-batch-bytes", settings.max_batch_bytes,
       "Maximum batch size. A batch containing a single record of the maximum record size is "
       "always accepted");
  command.footer(
      "Durations are in milliseconds unless they have a unit: 90s, 15m, 12h, 7d.\nSizes are in "
      "bytes unless they have a unit: 500MB, 10GiB.\nA retention below 1h or 1MB requires its "
      "unit.");
  command
      .add_option(
          "--cleanup-policy", settings.cleanup_policy,
          "delete: remove old records according to the retention settings. compact: keep the "
          "latest record for each key, and reject records without a key. compact,delete: do both. "
          "none: keep all records")
      ->type_name("POLICY")
      ->transform(
          CLI::CheckedTransformer(std::map<std::string, CleanupPolicy>(std::begin(kCleanupPolicies),
                                                                       std::end(kCleanupPolicies)),
                                  CLI::ignore_case)
              .description(""));
  command
      .add_option_function<std::vector<std::string>>(
          "-c,--config",
          [&command, &settings](const std::vector<std::string>& arguments) {
            for (const std::string& argument : arguments) TakeConfig(command, argument, settings);
          },
          "Set a Kafka topic config, such as delete.retention.ms=1h; may be repeated")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false);
}

std::string SizeLimit(const std::optional<int64_t>& bytes) {
  if (!bytes) return "default size";
  return *bytes < 0 ? "no size limit" : ExactBytes(static_cast<uint64_t>(*bytes));
}

std::string TimeAndSizeLimits(const std::optional<int64_t>& ms,
                              const std::optional<int64_t>& bytes) {
  const std::string time = !ms       ? "default time"
                           : *ms < 0 ? "no time limit"
                                     : ExactDuration(static_cast<uint64_t>(*ms));
  return time + ", " + SizeLimit(bytes);
}

std::string RetentionText(const TopicSettings& settings) {
  const CleanupPolicy policy = settings.cleanup_policy.value_or(CleanupPolicy::kDelete);
  if (policy == CleanupPolicy::kCompact) return "the latest record of each key";
  if (policy == CleanupPolicy::kNone) return "all records";
  return TimeAndSizeLimits(settings.retention_ms, settings.retention_bytes);
}

void PrintSettings(const TopicSettings& settings) {
  std::cout << "  retention         " << RetentionText(settings);
  // `delete` needs no line, and servers of old releases know no other policy.
  if (settings.cleanup_policy.value_or(CleanupPolicy::kDelete) != CleanupPolicy::kDelete) {
    std::cout << "\n  cleanup policy    " << ToText(*settings.cleanup_policy);
  }
  std::cout << "\n  local retention   "
            << TimeAndSizeLimits(settings.local_retention_ms, settings.local_retention_bytes)
            << "\n  segments          "
            << TimeAndSizeLimits(settings.segment_ms, settings.segment_bytes)
            << "\n  largest record    " << SizeLimit(settings.max_record_bytes)
            << "\n  largest batch     " << SizeLimit(settings.max_batch_bytes) << '\n';
  for (const auto& [name, value] : settings.kafka_configs) {
    std::cout << "  config            " << Printable(name) << '=' << Printable(value) << '\n';
  }
}

void PrintText(const TopicInfo& topic, std::string_view mirror = "", const NodeNames& names = {}) {
  std::cout << topic.name << "\n  id                " << topic.id << "\n  created           "
            << Rfc3339(topic.created_ms) << "\n  partitions        " << topic.partition_count
            << "\n  replication       " << topic.replication_factor << '\n'
            << mirror;
  if (topic.settings_hidden) {
    std::cout << "  settings          hidden: an ACL rule denies describe-configs\n";
  } else {
    PrintSettings(topic.settings);
  }
  for (const PartitionInfo& partition : topic.partitions) {
    std::cout << "  partition " << partition.partition << ": offsets [" << partition.log_start
              << ", " << partition.high_watermark << ")";
    if (partition.last_stable_offset)
      std::cout << "  open transaction at " << *partition.last_stable_offset;
    if (partition.leader != 0) std::cout << "  leader " << names.Short(partition.leader);
    if (!partition.replicas.empty())
      std::cout << "  replicas " << names.Short(partition.replicas, " ");
    if (!partition.error.empty()) std::cout << "  NOT SERVING: " << partition.error;
    std::cout << '\n';
  }
}

void Print(const TopicInfo& topic, OutputFormat output) {
  if (output == OutputFormat::kJson) {
    std::cout << base::DumpJson(ToJson(topic)) << '\n';
  } else {
    PrintText(topic);
  }
}

void PrintList(const std::vector<TopicInfo>& topics, OutputFormat output) {
  if (output == OutputFormat::kJson) {
    std::cout << base::DumpJson(ToJson(topics)) << '\n';
    return;
  }
  if (PrintsToTerminal()) {
    TextRows rows = {{"TOPIC", "PARTITIONS", "REPLICAS", "CLEANUP", "RETENTION"}};
    for (const TopicInfo& topic : topics) {
      rows.push_back(
          {topic.name, std::to_string(topic.partition_count),
           std::to_string(topic.replication_factor),
           std::string(ToText(topic.settings.cleanup_policy.value_or(CleanupPolicy::kDelete))),
           RetentionText(topic.settings)});
      if (topic.settings_hidden) rows.back()[3] = rows.back()[4] = "hidden";
    }
    std::cout << AlignedTable(rows);
    return;
  }
  for (const TopicInfo& topic : topics) {
    std::cout << topic.name << "  " << topic.partition_count
              << (topic.partition_count == 1 ? " partition\n" : " partitions\n");
  }
}

absl::Status PrintOr(const absl::StatusOr<TopicInfo>& topic, OutputFormat output) {
  if (topic.ok()) Print(*topic, output);
  return topic.status();
}

absl::Status DescribeWithMirror(StandbyReader& reader, const TopicFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const TopicInfo topic, reader.admin.DescribeTopic(flags.topic.name));
  CAIRN_ASSIGN_OR_RETURN(const client::Mirrors mirrors, reader.List(topic.name));
  const auto mirror = mirrors.topics.find(topic.name);
  const bool is_mirror = mirror != mirrors.topics.end();
  if (flags.client.output == OutputFormat::kJson) {
    Json json = ToJson(topic);
    if (is_mirror) json["mirror"] = MirrorStateJson(mirror->second);
    std::cout << base::DumpJson(json) << '\n';
  } else {
    PrintText(topic, is_mirror ? MirrorLines(mirror->second) : "",
              NodeNames::Ask(reader.admin, topic.name));
  }
  return absl::OkStatus();
}

// For a topic whose replication factor the command has set.
absl::StatusOr<TopicInfo> WarnOfTwoReplicas(absl::StatusOr<TopicInfo> topic) {
  if (topic.ok() && topic->replication_factor == 2) {
    std::cerr << "warning: " << broker::kTwoReplicasWarning << '\n';
  }
  return topic;
}

// The cluster accepts any rack, because its nodes may come later. A mistyped one has no effect.
absl::Status CheckLeaderRacks(Admin& admin, const TopicFlags& flags) {
  const auto& configs = flags.topic.settings.kafka_configs;
  const auto racks = configs.find(std::string(broker::kLeaderRacksConfig));
  if (racks == configs.end()) return absl::OkStatus();
  // Asking about an existing topic needs no permission on the cluster. `create` names none.
  const auto cluster = admin.DescribeCluster(flags.topic.name);
  if (absl::IsPermissionDenied(cluster.status())) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(cluster.status());

  for (const std::string_view rack : base::ItemsOf(racks->second, ",")) {
    const auto is_in_rack = [rack](const auto& node) { return node.rack == rack; };
    if (std::ranges::any_of(cluster->nodes, is_in_rack)) continue;
    return absl::InvalidArgumentError(
        base::StrCat("no node is in the rack \"", Printable(rack),
                     "\"; correct the name, or first add a node with that --rack"));
  }
  return absl::OkStatus();
}

// Tries every name while the cluster answers, and returns the first error.
absl::Status CreateTopics(Admin& admin, const TopicFlags& flags) {
  CAIRN_RETURN_IF_ERROR(CheckLeaderRacks(admin, flags));
  absl::Status result;
  NewTopic topic = flags.topic;
  for (const std::string& name : flags.names) {
    topic.name = name;
    absl::Status created =
        PrintOr(WarnOfTwoReplicas(admin.CreateTopic(topic)), flags.client.output);
    if (created.ok()) continue;
    if (flags.names.size() > 1) std::cerr << name << ": " << created.message() << '\n';
    if (absl::IsUnavailable(created) || absl::IsDeadlineExceeded(created)) return created;
    result.Update(created);
  }
  return result;
}

absl::StatusOr<RecordDeletion> ReadDeletion(const TopicFlags& flags) {
  RecordDeletion deletion{.topic = flags.topic.name, .partitions = flags.partitions};
  const std::string& text = flags.before == "end" ? "latest" : flags.before;
  CAIRN_ASSIGN_OR_RETURN(const StartPosition position,
                         ParseStartAt("--before", text, absl::Now(), absl::LocalTimeZone()));
  CAIRN_RETURN_IF_ERROR(CheckIsNotInFuture("--before", position, absl::Now()));
  if (!position.note.empty()) std::cerr << "--before " << position.note << '\n';
  if (position.last > 0 || position.at.kind == StartAt::Kind::kLatest) {
    deletion.before = RecordDeletion::Before::kLast;
    deletion.value = static_cast<int64_t>(position.last);
  } else if (position.at.kind == StartAt::Kind::kTimestamp) {
    deletion.before = RecordDeletion::Before::kTimestamp;
    deletion.value = position.at.value;
  } else if (position.at.kind == StartAt::Kind::kOffset) {
    deletion.value = position.at.value;
  } else {
    return absl::InvalidArgumentError("there are no records before the earliest one");
  }
  return deletion;
}

absl::Status DeleteTopic(Admin& admin, const TopicFlags& flags) {
  const std::string& name = flags.topic.name;
  if (flags.dry_run) {
    CAIRN_RETURN_IF_ERROR(admin.DescribeTopic(name).status());
  } else {
    CAIRN_RETURN_IF_ERROR(
        Confirm(base::StrCat("Permanently delete the topic ", name, " and its records"),
                flags.client, flags.yes));
    CAIRN_RETURN_IF_ERROR(admin.DeleteTopic(name));
  }
  if (flags.client.output == OutputFormat::kText) {
    std::cout << (flags.dry_run ? "would delete " : "deleted ") << name << '\n';
    return absl::OkStatus();
  }
  Json json = {{"deleted", name}};
  if (flags.dry_run) json["dry_run"] = true;
  std::cout << base::DumpJson(json) << '\n';
  return absl::OkStatus();
}

absl::Status DeleteRecords(Admin& admin, const TopicFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const RecordDeletion deletion, ReadDeletion(flags));
  CAIRN_RETURN_IF_ERROR(Confirm(base::StrCat("Permanently delete the records of ", flags.topic.name,
                                             " before ", flags.before),
                                flags.client, flags.yes));
  CAIRN_ASSIGN_OR_RETURN(const auto starts, admin.DeleteRecords(deletion));
  Json rows = Json::array();
  for (const auto& [partition, log_start] : starts) {
    rows.push_back({{"partition", partition}, {"log_start", log_start}});
    if (flags.client.output == OutputFormat::kJson) continue;
    std::cout << flags.topic.name << '/' << partition << " begins at offset "
              << WithCommas(log_start) << '\n';
  }
  if (flags.client.output == OutputFormat::kJson) {
    std::cout << base::DumpJson(Json{{"topic", flags.topic.name}, {"partitions", rows}}) << '\n';
  }
  return absl::OkStatus();
}

}  // namespace

void AddTopicCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* topic = app.add_subcommand("topic", "Create, inspect, alter and delete topics");
  topic->require_subcommand(1);

  auto [create, create_flags] = AddAdminSubcommand<TopicFlags>(
      *topic, chosen, "create", "Create one or more topics", CreateTopics);
  create->add_option("NAME", create_flags->names, "Topic names")->required();
  AddNumber(*create, "-p,--partitions", create_flags->topic.partition_count,
            "Number of partitions (default: the node's default_partitions, usually 1)")
      ->type_name("N")
      ->check(CLI::Range(1, 10'000));
  AddNumber(
      *create, "-r,--replication-factor", create_flags->topic.replication_factor,
      "Number of replicas per partition (default: 3, or the number of nodes if there are fewer)")
      ->type_name("N")
      ->check(CLI::Range(1, 7));
  AddSettings(*create, create_flags->topic.settings);

  AddAdminSubcommand<TopicFlags>(*topic, chosen, "list", "List topics",
                                 [](Admin& admin, const TopicFlags& flags) {
                                   const auto topics = admin.ListTopics();
                                   if (topics.ok()) PrintList(*topics, flags.client.output);
                                   return topics.status();
                                 });

  auto [describe, describe_flags] = AddAdminSubcommand<TopicFlags, StandbyReader>(
      *topic, chosen, "describe", "Show a topic's settings and partitions", DescribeWithMirror);
  describe->add_option("NAME", describe_flags->topic.name, "Topic name")->required();

  auto [alter, alter_flags] = AddAdminSubcommand<TopicFlags>(
      *topic, chosen, "alter", "Change a topic's settings",
      [](Admin& admin, const TopicFlags& flags) -> absl::Status {
        CAIRN_RETURN_IF_ERROR(CheckLeaderRacks(admin, flags));
        if (flags.partition_count && !flags.moves_keys) {
          CAIRN_ASSIGN_OR_RETURN(const auto client, Connect(flags.client));
          CAIRN_RETURN_IF_ERROR(CheckKeysMayMove(client, flags.topic.name, *flags.partition_count));
        }
        const auto altered = admin.AlterTopic(flags.topic.name, flags.topic.settings,
                                              flags.replication_factor, flags.partition_count);
        return PrintOr(flags.replication_factor ? WarnOfTwoReplicas(altered) : altered,
                       flags.client.output);
      });
  alter->add_option("NAME", alter_flags->topic.name, "Topic name")->required();
  AddNumber(*alter, "-r,--replication-factor", alter_flags->replication_factor,
            "Number of replicas per partition; 0 for the cluster default")
      ->type_name("N")
      ->check(CLI::Range(0, 7));
  AddNumber(*alter, "-p,--partitions", alter_flags->partition_count,
            "Increase the number of partitions to this value. Existing keys may then map to "
            "different partitions")
      ->type_name("N")
      ->check(CLI::Range(2, 10'000));
  alter
      ->add_flag("--move-keys", alter_flags->moves_keys,
                 "Add partitions to a compacted topic, although keys keep their old values")
      ->needs("--partitions");
  AddSettings(*alter, alter_flags->topic.settings);
  alter
      ->add_option("--delete-config", alter_flags->topic.settings.use_default,
                   "Reset a Kafka topic config to its default; may be repeated")
      ->type_name("KEY")
      ->allow_extra_args(false);

  auto [remove, delete_flags] = AddAdminSubcommand<TopicFlags>(
      *topic, chosen, "delete", "Delete a topic and its records", DeleteTopic);
  remove->add_option("NAME", delete_flags->topic.name, "Topic name")->required();
  remove->add_flag("--dry-run", delete_flags->dry_run, "Show the changes without applying them");
  AddYesFlag(*remove, delete_flags->yes);

  auto [records, records_flags] = AddAdminSubcommand<TopicFlags>(
      *topic, chosen, "delete-records", "Permanently delete the oldest records of a topic",
      DeleteRecords);
  records->add_option("NAME", records_flags->topic.name, "Topic name")->required();
  records
      ->add_option("--before", records_flags->before,
                   "Delete records before this offset, age (1h), date or time. -N keeps the last N "
                   "records of each partition; end deletes all records")
      ->type_name("POSITION")
      ->required();
  AddNumber(*records, "-p,--partition", records_flags->partitions,
            "Limit the deletion to this partition; may be repeated")
      ->type_name("N");
  AddYesFlag(*records, records_flags->yes);

  AddTopicVerifyCommand(*topic, chosen);
}

}  // namespace cairn::apps

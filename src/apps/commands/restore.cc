// cairn restore --from SOURCE [--list | --copy]: lists a backup or an archive, and restores topics
// from it.
#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "apps/backup/restore_schemas.h"
#include "apps/backup/restore_state.h"
#include "apps/backup/restore_work.h"
#include "apps/backup/store_list.h"
#include "apps/command.h"
#include "apps/opened_store.h"
#include "apps/records/start_position.h"
#include "apps/report.h"
#include "archive/tree_owner.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cairn/admin.h"
#include "cairn/error.h"
#include "env/waiting.h"

namespace cairn::apps {
namespace {

using Json = nlohmann::ordered_json;

struct RestoreFlags {
  ClientFlags client;
  archive::StoreSettings store{.patience_ms = 60'000};
  std::string source;
  RestoreChoice choice;
  std::string at;  // the text of choice.until_ms
  std::string offsets = "consistent";
  bool list = false;
  bool copy = false;
  bool dry_run = false;
  bool keep_all = false;
};

void PrintJson(const RestoreWork& work, bool dry_run) {
  Json rows = Json::array();
  for (const PartitionWork& one : work.partitions) {
    rows.push_back({{"topic", work.topics[one.topic].archived.name},
                    {"as", one.target.topic},
                    {"partition", one.target.partition},
                    {"first_offset", one.chain.first_offset},
                    {"end_offset", one.chain.end_offset},
                    {"records", one.chain.records},
                    {"written", one.written},
                    {"left_out", one.chain.left_out}});
  }
  std::cout << base::DumpJson(Json{{"dry_run", dry_run},
                                   {"partitions", std::move(rows)},
                                   {"findings", work.findings},
                                   {"notes", work.notes},
                                   {"state", work.state},
                                   {"warnings", work.warnings}})
            << '\n';
}

void PrintText(const RestoreWork& work, bool dry_run) {
  uint64_t records = 0;
  uint64_t written = 0;
  for (const PartitionWork& one : work.partitions) {
    const backup::ChainPlan& chain = one.chain;
    if (one.refused) continue;
    records += chain.records;
    written += one.written;
    if (dry_run) {
      std::cout << one.target.topic << '/' << one.target.partition << "  offsets ["
                << chain.first_offset << ", " << chain.end_offset << ")\n";
    }
    if (chain.left_out > 0) {
      std::cout << one.target.topic << '/' << one.target.partition << "  "
                << WithCommas(chain.left_out)
                << " records skipped: they precede a gap, and a log must be contiguous\n";
    }
  }
  for (const std::string& subject : work.state) {
    std::cout << (dry_run ? "would restore " : "restored ") << subject << '\n';
  }
  for (const std::string& warning : work.warnings)
    std::cerr << "warning: " << Printable(warning) << '\n';
  for (const std::string& note : work.notes) std::cout << Printable(note) << '\n';
  for (const std::string& finding : work.findings) {
    std::cout << "NOT RESTORED  " << Printable(finding) << '\n';
  }
  std::cout << (dry_run ? "would restore " : "restored ") << WithCommas(records)
            << (records == 1 ? " record" : " records");
  if (!dry_run) std::cout << ", " << WithCommas(records - written) << " of them already present";
  std::cout << '\n';
}

// Errors: INVALID_ARGUMENT naming the text that is not a time.
absl::Status ReadTime(RestoreFlags& flags) {
  if (flags.at.empty()) return absl::OkStatus();
  const auto read = ParseStartAt("--at", flags.at, absl::Now(), absl::LocalTimeZone());
  if (!read.ok() || read->at.kind != StartAt::Kind::kTimestamp) {
    return absl::InvalidArgumentError(base::StrCat("--at '", flags.at,
                                                   "' is not a valid time; use a timestamp such as "
                                                   "2026-11-22T10:00:00Z, or an age such as 90m"));
  }
  if (!read->note.empty()) std::cerr << "--at " << read->note << '\n';
  flags.choice.until_ms = read->at.value;
  return absl::OkStatus();
}

// Whether the nodes of the cluster wrote this: then they can read it, too.
absl::StatusOr<bool> IsArchive(env::ObjectStore& store, const base::Uuid& cluster) {
  const auto tree = env::Await<absl::StatusOr<base::Uuid>>([&](auto done) {
    archive::ReadTree(store, cluster, archive::TreeOwner::kArchive, std::move(done));
  });
  if (tree.ok()) return true;
  if (absl::IsFailedPrecondition(tree.status())) return false;
  return tree.status();
}

// The nodes claim the store after they have tried it, soon after their start. A slow store takes
// more than 10 seconds for that.
constexpr absl::Duration kClaimTime = absl::Seconds(30);

absl::Status CheckIsShared(env::ObjectStore& store, const base::Uuid& into) {
  const absl::Time deadline = absl::Now() + kClaimTime;
  while (true) {
    const auto shared = IsArchive(store, into);
    if (!absl::IsNotFound(shared.status())) return shared.status();
    if (absl::Now() > deadline) {
      return absl::FailedPreconditionError(
          "this cluster does not archive to this location, so it cannot read the records in place: "
          "set it as the nodes' --archive-url, or use --copy");
    }
    absl::SleepFor(absl::Milliseconds(200));
  }
}

absl::StatusOr<RestoreWork> PlanOnly(env::ObjectStore& store, const RestoreFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(RestoreWork work, ChooseTopics(store, flags.choice));
  if (!flags.copy) {
    CAIRN_ASSIGN_OR_RETURN(const bool is_archive, IsArchive(store, work.cluster));
    for (TopicWork& topic : work.topics) {
      if (is_archive && !topic.archived.MayLackRecords()) topic.how = TopicWork::How::kLink;
    }
  }
  CAIRN_RETURN_IF_ERROR(PlanPartitions(store, flags.choice, work));
  CAIRN_ASSIGN_OR_RETURN(auto state, ChooseState(store, flags.choice, work));
  CAIRN_RETURN_IF_ERROR(RestoreState(nullptr, std::move(state), work));
  return work;
}

// Asking about one topic needs no permission on the cluster. A copy works without the id, so it is
// nil for a user who has no topic left.
absl::StatusOr<base::Uuid> FindClusterId(Admin& admin) {
  auto cluster = admin.DescribeCluster();
  if (absl::IsPermissionDenied(cluster.status())) {
    CAIRN_ASSIGN_OR_RETURN(const auto topics, admin.ListTopics());
    if (topics.empty()) return base::Uuid();
    if (!topics.empty()) cluster = admin.DescribeCluster(topics.front().name);
  }
  CAIRN_RETURN_IF_ERROR(cluster.status());
  return base::Uuid::Parse(cluster->id);
}

absl::StatusOr<RestoreWork> Restore(env::ObjectStore& store, RestoreFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const auto client, Connect(flags.client));
  Admin admin(client);
  CAIRN_ASSIGN_OR_RETURN(flags.choice.into, FindClusterId(admin));
  CAIRN_ASSIGN_OR_RETURN(RestoreWork work, ChooseTopics(store, flags.choice));
  // A copy needs this only to word a warning.
  const absl::StatusOr<bool> is_archive = IsArchive(store, work.cluster);
  if (!flags.copy) CAIRN_RETURN_IF_ERROR(is_archive.status());
  if (!flags.copy && *is_archive) {
    // Reading in place needs the id, so this reports the missing permission.
    if (flags.choice.into.is_nil()) CAIRN_RETURN_IF_ERROR(admin.DescribeCluster().status());
    CAIRN_RETURN_IF_ERROR(CheckIsShared(store, flags.choice.into));
    CAIRN_RETURN_IF_ERROR(ChooseLinked(admin, work));
  }
  CAIRN_RETURN_IF_ERROR(PlanPartitions(store, flags.choice, work));
  CAIRN_RETURN_IF_ERROR(CheckEarlierLinks(*client, work));
  CAIRN_RETURN_IF_ERROR(RestoreSchemas(
      client, store, is_archive.value_or(false) ? StoreKind::kArchive : StoreKind::kBackup,
      flags.choice, work));
  CAIRN_RETURN_IF_ERROR(LinkTopics(admin, store, flags.keep_all, flags.choice.into, work));
  CAIRN_RETURN_IF_ERROR(CopyTopics(client, store, flags.keep_all, work));
  CAIRN_ASSIGN_OR_RETURN(auto state, ChooseState(store, flags.choice, work));
  CAIRN_RETURN_IF_ERROR(RestoreState(client, std::move(state), work));
  return work;
}

int Run(const Chosen& chosen, RestoreFlags& flags) {
  const bool json = flags.client.output == OutputFormat::kJson;
  if (!flags.choice.as.empty() && flags.choice.topics.size() != 1) {
    return Fail(chosen, absl::InvalidArgumentError(
                            "--as applies to a single topic: select one with --topic"));
  }
  if (absl::Status time = ReadTime(flags); !time.ok()) return Fail(chosen, time);
  if (flags.offsets == "newest") flags.choice.offsets = RestoreChoice::Offsets::kNewest;
  if (flags.offsets == "none") flags.choice.offsets = RestoreChoice::Offsets::kNone;
  archive::StoreSettings settings = flags.store;
  const auto url = StoreUrlOf(flags.source);
  if (!url.ok()) return Fail(chosen, url.status());
  settings.url = *url;
  OpenedStore opened;
  if (absl::Status status = opened.Open(settings); !status.ok()) return Fail(chosen, status);
  if (flags.list) {
    const auto list = ListStore(opened.store());
    if (!list.ok()) return Fail(chosen, list.status());
    if (json) {
      std::cout << list->dump(-1, ' ', false, Json::error_handler_t::replace) << '\n';
    } else {
      PrintList(*list);
    }
    return kDone;
  }
  const auto work =
      flags.dry_run ? PlanOnly(opened.store(), flags) : Restore(opened.store(), flags);
  if (!work.ok()) return Fail(chosen, work.status());
  json ? PrintJson(*work, flags.dry_run) : PrintText(*work, flags.dry_run);
  return work->findings.empty() ? kDone : kFailed;
}

}  // namespace

void AddRestoreCommand(CLI::App& app, Chosen& chosen) {
  auto flags = std::make_shared<RestoreFlags>();
  CLI::App* restore =
      app.add_subcommand("restore",
                         "Restore topics and group offsets from a backup or from a cluster's "
                         "archive. Run it again to resume after an interruption");
  restore
      ->add_option("--from", flags->source,
                   "Location of the backup or archive: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, "
                   "az://CONTAINER/PREFIX, or a directory")
      ->type_name("SOURCE")
      ->required();
  CLI::Option* list =
      restore->add_flag("--list", flags->list,
                        "List the clusters and topics in the source. Does not require a server");
  restore
      ->add_flag(
          "--copy", flags->copy,
          "Copy the records into the cluster, preserving offsets and timestamps. A backup is "
          "always copied. For an archive without --copy, "
          "the nodes read the records in place, and SOURCE must be their --archive-url")
      ->excludes(list);
  restore->add_option("--topic", flags->choice.topics, "Restore only this topic; may be repeated")
      ->type_name("TOPIC")
      ->allow_extra_args(false);
  restore->add_option("--as", flags->choice.as, "Restore the topic under this name")
      ->type_name("NAME");
  restore
      ->add_option("--at", flags->at,
                   "Restore to a point in time, omitting later records: 2026-11-22T10:00:00Z, or "
                   "90m for 90 minutes ago")
      ->type_name("TIME")
      ->excludes(list);
  restore
      ->add_option("--cluster", flags->choice.cluster,
                   "Cluster to restore from, if the source contains more than one")
      ->type_name("UUID");
  restore->add_flag("--dry-run", flags->dry_run,
                    "Show what would be restored. Does not require a server");
  restore->add_flag(
      "--keep-all", flags->keep_all,
      "Disable retention on the restored topics, so that old records are not deleted again");
  restore->add_flag(
      "--allow-incomplete", flags->choice.allow_incomplete,
      "Restore a compacted topic even if its last backup did not finish, so that it may lack keys");
  restore
      ->add_option("--offsets", flags->offsets,
                   "Which group offsets to restore. Consistent ones are never ahead of the results "
                   "that their applications wrote")
      ->type_name("WHICH")
      ->transform(CLI::IsMember({"consistent", "newest", "none"}, CLI::ignore_case))
      ->capture_default_str();
  restore->add_flag("--access", flags->choice.access, "Also restore users, ACLs and quotas");
  restore->add_flag("--without-schemas", flags->choice.without_schemas,
                    "Neither import nor compare the schemas of the topics. Their records may then "
                    "be decoded wrongly");
  AddStoreFlags(*restore, flags->store);
  AddClientFlags(*restore, flags->client);
  OnChosen(*restore, chosen, flags->client.output,
           [&chosen, flags] { return Run(chosen, *flags); });
}

}  // namespace cairn::apps

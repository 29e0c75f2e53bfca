// cairn restore --from SOURCE [--list | --copy]: lists a backup or an archive, and restores topics
// from it.
#include "restore/restore.h"

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "apps/backup/restore_target.h"
#include "apps/backup/store_list.h"
#include "apps/command.h"
#include "apps/output/command_result.h"
#include "apps/records/start_position.h"
#include "apps/report.h"
#include "apps/storage/opened_store.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

using Json = nlohmann::ordered_json;
using restore::PartitionWork;
using restore::RestoreChoice;
using restore::RestoreWork;

struct RestoreFlags {
  ClientFlags client;
  archive::StoreSettings store{.patience_ms = 60'000};
  std::string source;
  RestoreChoice choice;
  std::string at;  // the text of choice.until_ms
  std::string offsets = "consistent";
  bool list = false;
  bool dry_run = false;
};

void PrintJson(const RestoreWork& work, const CommandResult& result, bool dry_run) {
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
  Json source = {{"cluster", work.cluster.ToString()}};
  if (const auto newest_ms = work.NewestRecordMs()) source["newest_ms"] = *newest_ms;
  std::cout << base::DumpJson(result.AddedTo(Json{{"dry_run", dry_run},
                                                  {"source", std::move(source)},
                                                  {"partitions", std::move(rows)},
                                                  {"findings", work.findings},
                                                  {"notes", work.notes},
                                                  {"state", work.state},
                                                  {"warnings", work.warnings}}))
            << '\n';
}

void PrintText(const RestoreWork& work, const CommandResult& result, bool dry_run) {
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
  std::cout << result.Text("NOT RESTORED");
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

absl::StatusOr<RestoreWork> RestoreOrPlan(env::ObjectStore& store, const RestoreFlags& flags) {
  const auto host = NewRestoreHost(store);
  if (flags.dry_run) return restore::PlanRestore(*host, flags.choice);
  CAIRN_ASSIGN_OR_RETURN(auto client, Connect(flags.client));
  return restore::Restore(*host, *NewRestoreTarget(std::move(client)), flags.choice);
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
  const auto work = RestoreOrPlan(opened.store(), flags);
  if (!work.ok()) return Fail(chosen, work.status());

  CommandResult result;
  result.AddMissing(work->findings);
  json ? PrintJson(*work, result, flags.dry_run) : PrintText(*work, result, flags.dry_run);
  return result.exit_status();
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
          "--copy", flags->choice.copies,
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
                   "Cluster to restore from, if several in the source have records of the topics")
      ->type_name("UUID");
  restore->add_flag("--dry-run", flags->dry_run,
                    "Show what would be restored. Does not require a server");
  restore->add_flag(
      "--keep-all", flags->choice.keeps_all,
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

// cairn backup DEST [TOPIC…]: copies topics to a directory or a bucket. Later runs copy only new
// records.

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "apps/backup/backup_state.h"
#include "apps/backup/copy_partitions.h"
#include "apps/backup/remote_partition.h"
#include "apps/backup/topic_list_update.h"
#include "apps/command.h"
#include "apps/report.h"
#include "apps/storage/opened_store.h"
#include "archive/object_names.h"
#include "archive/sole_writer.h"
#include "archive/topic_list.h"
#include "archive/tree_owner.h"
#include "backup/partition_backup.h"
#include "backup/store_verify.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/compaction_settings.h"
#include "broker/internal_topic.h"
#include "broker/schema_topic.h"
#include "broker/topic.h"
#include "cairn/admin.h"
#include "env/posix.h"
#include "env/waiting.h"
#include "state/snapshots.h"

namespace cairn::apps {
namespace {

using Json = nlohmann::ordered_json;

struct BackupFlags {
  ClientFlags client;
  archive::StoreSettings store{.patience_ms = 60'000};
  std::string place;
  std::vector<std::string> topics;
  bool verify = false;
  bool verify_all = false;
  bool existing = false;
  bool with_verifiers = false;
};

struct PartitionRow {
  std::string topic;
  archive::ChainIdentity chain;
  std::string folder;
  int64_t delete_retention_ms = 0;
  backup::PartitionBackup done;
};

struct BackupResult : BackupOmissions {
  bool is_new = false;  // the store had no backup of this cluster
  std::vector<PartitionRow> partitions;
  std::vector<std::string> findings;  // faults of single partitions; the other partitions went on
};

// The topics to copy. Errors: NOT_FOUND (UNKNOWN_TOPIC).
absl::StatusOr<std::vector<TopicInfo>> TopicsToBackUp(Admin& admin,
                                                      const std::vector<std::string>& names) {
  std::vector<TopicInfo> topics;
  if (names.empty()) {
    CAIRN_ASSIGN_OR_RETURN(topics, admin.ListTopics());
    // Only nodes write there, so it could not be restored.
    std::erase_if(topics, [](const TopicInfo& one) { return broker::IsInternalName(one.name); });
    return topics;
  }
  for (const std::string& name : std::set(names.begin(), names.end())) {
    CAIRN_ASSIGN_OR_RETURN(TopicInfo topic, admin.DescribeTopic(name));
    topics.push_back(std::move(topic));
  }
  return topics;
}

// Marks the store as a backup, unless it is one. Returns true when it had no backup of this
// cluster: then all records are copied, which the user may not expect.
absl::StatusOr<bool> Claim(env::ObjectStore& store, const base::Uuid& cluster,
                           const BackupFlags& flags) {
  using Owner = absl::StatusOr<base::Uuid>;
  const auto there = env::Await<Owner>([&](auto done) {
    archive::ReadTree(store, cluster, archive::TreeOwner::kBackup, std::move(done));
  });
  if (there.ok()) return false;
  if (!absl::IsNotFound(there.status())) return there.status();
  if (flags.existing) {
    return absl::NotFoundError(
        base::StrCat("no backup of this cluster found in ", flags.place, "; is the disk mounted?"));
  }
  const auto claimed = env::Await<Owner>([&](auto done) {
    archive::ClaimTree(store, cluster, archive::TreeOwner::kBackup, base::Uuid(), std::move(done));
  });
  CAIRN_RETURN_IF_ERROR(claimed.status());
  return true;
}

// A restore finds objects only through listings, which some stores return in another form or order.
absl::Status CheckListing(env::ObjectStore& store, const base::Uuid& cluster) {
  const std::string name = archive::TreeOwnerName(cluster);
  CAIRN_ASSIGN_OR_RETURN(const auto listed, env::ListObjects(store, name, ""));
  if (!listed.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      base::StrCat("the store does not list ", name, ", so a backup there could not be restored"));
}

std::vector<PartitionRow> RowsOf(const archive::TopicList& list, const base::Uuid& cluster,
                                 const std::vector<TopicInfo>& topics) {
  std::vector<PartitionRow> rows;
  for (const TopicInfo& topic : topics) {
    const archive::ArchivedTopic& archived = *list.Find(topic.name);
    const broker::CompactionSettings compaction =
        broker::CompactionOf({.kept = topic.settings.kafka_configs});
    for (int32_t i = 0; i < topic.partition_count; ++i) {
      const PartitionId partition(i);
      rows.push_back({.topic = topic.name,
                      .chain = {.cluster = cluster,
                                .topic = topic.name,
                                .topic_id = archived.id,
                                .partition = partition},
                      .folder = archive::ChainFolder(cluster, archived.folder(), partition),
                      .delete_retention_ms = compaction.delete_retention_ms,
                      .done = {}});
    }
  }
  return rows;
}

// For a partition that one run copies twice.
void AddCounts(const backup::PartitionBackup& earlier, backup::PartitionBackup& total) {
  total.records += earlier.records;
  total.objects += earlier.objects;
  total.bytes += earlier.bytes;
  total.skipped += earlier.skipped;
  total.copied_anew = total.copied_anew || earlier.copied_anew;
  if (total.not_pruned.empty()) total.not_pruned = earlier.not_pruned;
}

absl::Status BackUpPartitions(const std::shared_ptr<Client>& client, env::ObjectStore& store,
                              bool verify, std::span<PartitionRow> rows, BackupResult& result) {
  const size_t count = rows.size();
  if (count == 0) return absl::OkStatus();
  return CopyPartitions(
      {.count = count,
       .copy = [&](size_t i, backup::CopyProgress& progress) -> absl::Status {
         PartitionRow& row = rows[i];
         RemotePartition source(client, row.topic, row.chain.partition.value());
         const backup::PartitionBackup earlier = row.done;
         CAIRN_ASSIGN_OR_RETURN(
             row.done, backup::BackUpPartition(source,
                                               {.store = &store,
                                                .clock = &env::SystemClock(),
                                                .random = &env::SystemRandom(),
                                                .folder = row.folder,
                                                .verify = verify,
                                                .delete_retention_ms = row.delete_retention_ms},
                                               row.chain, progress));
         AddCounts(earlier, row.done);
         return absl::OkStatus();
       },
       .is_finding =
           [](const absl::Status& status) {
             return absl::IsDataLoss(status) || absl::IsFailedPrecondition(status);
           },
       .part =
           [count](const backup::CopyProgress& progress) {
             return static_cast<double>(progress.partitions) / static_cast<double>(count);
           }},
      result.findings);
}

void WarnIfBehind(const state::Document& snapshot, BackupResult& result) {
  state::LogEnds copied;
  for (const PartitionRow& row : result.partitions) {
    copied[row.chain.topic_id.ToString()].push_back(row.done.end_offset);
  }
  const auto behind = FindTopicBehind(snapshot, copied);
  for (const auto& [name, id] : snapshot.topic_ids) {
    if (id != behind) continue;
    result.warnings.push_back(base::StrCat(
        "the backup of ", name,
        " stops before its end, as it does at an open transaction; until a later run gets further, "
        "a restore uses the group offsets of an earlier run, if there is one"));
  }
}

absl::Status VerifyAll(env::ObjectStore& store, const base::Uuid& cluster,
                       const std::vector<std::string>& topics, BackupResult& result) {
  for (const std::string& topic : topics.empty() ? std::vector<std::string>{""} : topics) {
    CAIRN_ASSIGN_OR_RETURN(const auto verifier, backup::VerifyStore(store, cluster.ToString() + "/",
                                                                    topic, /*deep=*/true));
    result.findings.insert(result.findings.end(), verifier.findings().begin(),
                           verifier.findings().end());
    for (const std::string& object : verifier.unchecked())
      result.findings.push_back("not checked: " + object);
  }
  return absl::OkStatus();
}

void PrintJson(const base::Uuid& cluster, const BackupResult& result) {
  Json rows = Json::array();
  for (const PartitionRow& row : result.partitions) {
    rows.push_back({{"topic", row.topic},
                    {"partition", row.chain.partition.value()},
                    {"end_offset", row.done.end_offset},
                    {"records", row.done.records},
                    {"objects", row.done.objects},
                    {"bytes", row.done.bytes},
                    {"skipped", row.done.skipped},
                    {"copied_anew", row.done.copied_anew}});
    if (!row.done.not_pruned.empty()) rows.back()["not_pruned"] = row.done.not_pruned;
  }
  std::cout << base::DumpJson(result.outcome.AddedTo(
                   Json{{"cluster", cluster.ToString()},
                        {"new", result.is_new},
                        {"whole", result.findings.empty()},
                        {"complete", result.findings.empty() && result.warnings.empty()},
                        {"partitions", std::move(rows)},
                        {"findings", result.findings},
                        {"warnings", result.warnings}}))
            << '\n';
}

void PrintText(const std::string& place, const BackupResult& result) {
  uint64_t records = 0;
  uint64_t bytes = 0;
  for (const PartitionRow& row : result.partitions) {
    records += row.done.records;
    bytes += row.done.bytes;
    if (row.done.copied_anew) {
      std::cout << row.topic << '/' << row.chain.partition
                << "  copied anew: compaction may have removed tombstones since the last backup\n";
    }
    if (!row.done.not_pruned.empty()) {
      std::cout << row.topic << '/' << row.chain.partition
                << "  superseded copies not deleted: " << Printable(row.done.not_pruned) << '\n';
    }
    if (row.done.skipped > 0) {
      std::cout << row.topic << '/' << row.chain.partition << "  " << WithCommas(row.done.skipped)
                << " offsets skipped: already deleted by retention\n";
    }
  }
  for (const std::string& warning : result.warnings) {
    std::cerr << "warning: " << Printable(warning) << '\n';
  }
  for (const std::string& finding : result.findings) {
    std::cout << "WRONG  " << Printable(finding) << '\n';
  }
  std::cout << "backed up " << WithCommas(records)
            << (records == 1 ? " new record, " : " new records, ")
            << HumanBytes(static_cast<double>(bytes)) << ", to " << Printable(place)
            << (result.is_new ? ", which had no backup of this cluster" : "")
            << (result.warnings.empty() ? "\n" : "; INCOMPLETE, see the warnings\n");
}

int BackUp(const Chosen& chosen, const BackupFlags& flags) {
  archive::StoreSettings settings = flags.store;
  const auto url = StoreUrlOf(flags.place);
  if (!url.ok()) return Fail(chosen, url.status());
  settings.url = *url;
  OpenedStore opened;
  if (absl::Status status = opened.Open(settings); !status.ok()) return Fail(chosen, status);
  const auto client = Connect(flags.client);
  if (!client.ok()) return Fail(chosen, client.status());
  Admin admin(*client);
  const auto topics = TopicsToBackUp(admin, flags.topics);
  if (!topics.ok()) return Fail(chosen, topics.status());
  if (topics->empty()) return Fail(chosen, absl::NotFoundError("there are no topics to back up"));

  base::Uuid cluster;
  BackupResult result;
  const absl::Status status = [&]() -> absl::Status {
    archive::SoleWriter store(opened.store());
    // Ask about one topic: that needs only the right to describe it.
    CAIRN_ASSIGN_OR_RETURN(const ClusterInfo info, admin.DescribeCluster(topics->front().name));
    CAIRN_ASSIGN_OR_RETURN(cluster, base::Uuid::Parse(info.id));
    CAIRN_ASSIGN_OR_RETURN(result.is_new, Claim(store, cluster, flags));
    CAIRN_RETURN_IF_ERROR(CheckListing(store, cluster));
    CAIRN_ASSIGN_OR_RETURN(const archive::TopicList list,
                           UpdateTopicList(admin, store, cluster, *topics,
                                           flags.topics.empty() ? archive::TopicList::Given::kAll
                                                                : archive::TopicList::Given::kSome,
                                           result.warnings));
    result.partitions = RowsOf(list, cluster, *topics);
    const StateBackup of_state{.cluster = cluster,
                               .topics = *topics,
                               .list = list,
                               .is_whole = flags.topics.empty(),
                               .with_verifiers = flags.with_verifiers,
                               .verify = flags.verify};
    CAIRN_ASSIGN_OR_RETURN(const auto snapshot, BackUpState(*client, store, of_state, result));
    // The schemas come last, so that the backup has those of all its records.
    std::vector<PartitionRow>& rows = result.partitions;
    const auto first_schema = std::stable_partition(
        rows.begin(), rows.end(),
        [](const PartitionRow& row) { return row.topic != broker::kSchemasTopic; });
    const std::span schemas(first_schema, rows.end());
    // An interrupted run has the schemas as of its start. The second call repeats any warning.
    BackupResult repeated;
    CAIRN_RETURN_IF_ERROR(schemas.empty()
                              ? BackUpSchemas(*client, store, of_state, repeated)
                              : BackUpPartitions(*client, store, flags.verify, schemas, repeated));
    CAIRN_RETURN_IF_ERROR(
        BackUpPartitions(*client, store, flags.verify, {rows.begin(), first_schema}, result));
    CAIRN_RETURN_IF_ERROR(BackUpPartitions(*client, store, flags.verify, schemas, result));
    CAIRN_RETURN_IF_ERROR(BackUpSchemas(*client, store, of_state, result));
    WarnIfBehind(snapshot, result);
    return flags.verify_all ? VerifyAll(store, cluster, flags.topics, result) : absl::OkStatus();
  }();
  if (!status.ok()) return Fail(chosen, status);

  result.outcome.AddMissing(result.findings);
  flags.client.output == OutputFormat::kJson ? PrintJson(cluster, result)
                                             : PrintText(flags.place, result);
  return result.outcome.exit_status();
}

}  // namespace

void AddBackupCommand(CLI::App& app, Chosen& chosen) {
  auto flags = std::make_shared<BackupFlags>();
  CLI::App* backup = app.add_subcommand("backup",
                                        "Back up topics and the cluster's state to a directory or "
                                        "a bucket. Subsequent runs are incremental");
  backup
      ->add_option("DEST", flags->place,
                   "Destination: s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX, or "
                   "a directory such as /mnt/backup")
      ->required();
  backup->add_option("TOPIC", flags->topics, "Topics to back up (default: all)");
  backup->add_flag("--verify", flags->verify,
                   "Read back the newly written data and verify its checksums");
  backup->add_flag("--verify-all", flags->verify_all,
                   "Read back the entire backup and verify its checksums. Exits with status 1 if "
                   "verification fails");
  backup->add_flag(
      "--existing", flags->existing,
      "Fail unless the destination already contains a backup. Guards against an unmounted disk");
  backup->add_flag("--password-verifiers", flags->with_verifiers,
                   "Include the users' SCRAM credentials. Requires a super user");
  backup->footer(
      "An interrupted backup resumes on the next run. Use `cairn restore` to restore topics.\n"
      "Credentials come from the provider's standard variables, profiles or roles, or from a "
      "credentials file.");
  AddStoreFlags(*backup, flags->store);
  AddClientFlags(*backup, flags->client);
  OnChosen(*backup, chosen, flags->client.output,
           [&chosen, flags] { return BackUp(chosen, *flags); });
}

}  // namespace cairn::apps

#include "apps/backup/backup_state.h"

#include <algorithm>
#include <set>
#include <thread>
#include <utility>

#include "apps/report.h"
#include "apps/schema/registry_client.h"
#include "apps/state/cairn_state.h"
#include "base/status_macros.h"
#include "broker/internal_topic.h"
#include "broker/schema_topic.h"
#include "env/posix.h"
#include "env/waiting.h"
#include "restore/saved_schemas.h"
#include "schemas/transfer/transfer.h"
#include "state/snapshots.h"

namespace cairn::apps {
namespace {

// Stream processors commit several times a second. A stuck one must not hold up the backup.
constexpr int64_t kOpenTransactionWaitMs = 10'000;

void KeepBackedUpTopics(state::Document& snapshot, bool is_whole) {
  state::KeepListedTopics(snapshot);
  state::ClusterState& state = snapshot.state;
  if (is_whole || !state.offsets || !state.groups) return;
  std::erase_if(*state.groups,
                [&](const auto& one) { return !state.offsets->contains(one.first); });
}

absl::StatusOr<state::Document> TakeSnapshot(const std::shared_ptr<Client>& client,
                                             const StateBackup& backup,
                                             std::vector<std::string>& warnings) {
  state::StateRequest request{.with_verifiers = backup.with_verifiers};
  if (!backup.is_whole && !backup.with_verifiers) {
    request.sections = {state::Section::kTopics, state::Section::kGroups, state::Section::kOffsets};
  }
  CAIRN_ASSIGN_OR_RETURN(state::StateReading read, ReadCairnState(client, request));
  warnings.insert(warnings.end(), read.warnings.begin(), read.warnings.end());
  state::Document snapshot{.state = std::move(read.state)};
  CAIRN_ASSIGN_OR_RETURN(const auto topics, Admin(client).ListTopics());
  std::set<std::string> existing;
  for (const TopicInfo& topic : topics) existing.insert(topic.id);
  for (const TopicInfo& topic : backup.topics) {
    // A topic loses its offsets with its deletion, so a restore must use an earlier snapshot.
    if (broker::IsInternalName(topic.name) || !existing.contains(topic.id)) continue;
    snapshot.topic_ids[topic.name] = topic.id;
  }
  KeepBackedUpTopics(snapshot, backup.is_whole);
  if (!snapshot.state.offsets || snapshot.state.offsets->empty()) return snapshot;
  // Results may also be in a partition that was created meanwhile, or that another run backs up.
  for (const TopicInfo& topic : topics) {
    if (broker::IsInternalName(topic.name)) continue;
    if (!backup.is_whole && backup.list.Find(topic.name) == nullptr) continue;
    CAIRN_ASSIGN_OR_RETURN(snapshot.log_ends[topic.id], ReadLogEnds(client, topic));
  }
  return snapshot;
}

absl::StatusOr<std::optional<schemas::Bundle>> ReadSchemasToSave(
    const std::shared_ptr<Client>& client, const std::vector<TopicInfo>& topics,
    std::vector<std::string>& warnings) {
  if (std::ranges::contains(topics, broker::kSchemasTopic, &TopicInfo::name)) return std::nullopt;
  // A user who may not see the topic may still read some of its schemas.
  const absl::Status seen =
      Admin(client).DescribeTopic(std::string(broker::kSchemasTopic)).status();
  if (absl::IsNotFound(seen)) return schemas::Bundle();

  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const TopicInfo& topic : topics) {
    names.push_back(topic.name);
    const auto copied = schemas::TopicToCopyOf(topic.name, topic.settings.kafka_configs);
    if (copied.uses_record_names && absl::IsPermissionDenied(seen)) {
      warnings.push_back(base::StrCat(topic.name, ": ", schemas::kHiddenRecordNames));
    }
  }
  RegistryClient registry(client->impl().options());
  return schemas::FetchForTopics(registry.Getter(), names);
}

// Returns the snapshot that is now the newest.
absl::StatusOr<state::Document> StoreSnapshot(env::ObjectStore& store, const StateBackup& backup,
                                              state::Document snapshot) {
  CAIRN_ASSIGN_OR_RETURN(const auto list,
                         env::Await<absl::StatusOr<state::SnapshotList>>([&](auto done) {
                           state::ListSnapshots(store, backup.cluster, std::move(done));
                         }));
  if (!list.empty()) {
    auto newest = state::ReadSnapshot(store, list.back().name);
    // The new snapshot supersedes a corrupt one.
    if (!absl::IsDataLoss(newest.status())) CAIRN_RETURN_IF_ERROR(newest.status());
    if (newest.ok() && Fingerprint(*newest) == Fingerprint(snapshot)) return newest;
  }
  const std::string name =
      backup::NextSnapshot(backup.cluster, list, env::SystemClock().WallMs()).name;
  const auto put = env::Await<absl::StatusOr<env::PutResult>>(
      [&](auto done) { state::PutSnapshot(store, name, snapshot, std::move(done)); });
  // A concurrent backup has written its snapshot in the same millisecond.
  if (!absl::IsAlreadyExists(put.status())) CAIRN_RETURN_IF_ERROR(put.status());
  if (backup.verify) return state::ReadSnapshot(store, name);
  return snapshot;
}

// A backup ends at the last stable offset, and committed results may follow an open transaction.
void AwaitStableEnds(const std::shared_ptr<Client>& client, const std::vector<TopicInfo>& topics,
                     const state::LogEnds& ends) {
  const int64_t limit_ms = std::min(kOpenTransactionWaitMs, client->impl().options().timeout_ms);
  const Stopwatch watch;
  for (const TopicInfo& topic : topics) {
    const auto goal = ends.find(topic.id);
    for (int attempt = 0; goal != ends.end(); ++attempt) {
      const auto ranges = ReadLeaderRanges(client, topic);
      // The copy reports an unavailable partition, and whether it has reached the ends.
      if (!ranges.ok() || watch.seconds() * 1000 > static_cast<double>(limit_ms)) return;
      bool is_open = false;
      for (size_t i = 0; i < std::min(ranges->size(), goal->second.size()); ++i) {
        is_open = is_open || (*ranges)[i].open_transaction.value_or(UINT64_MAX) < goal->second[i];
      }
      if (!is_open) break;
      std::this_thread::sleep_for(client::BackOff(attempt));
    }
  }
}

}  // namespace

void BackupOmissions::LeaveOut(std::string_view what, const absl::Status& why) {
  warnings.push_back(base::StrCat("left out ", what, ": ", why.message()));
  // Another run with this user, against this release, would leave it out again.
  if (absl::IsPermissionDenied(why) || absl::IsUnimplemented(why)) return;
  outcome.AddMissing(warnings.back() + "; run the backup again");
}

absl::StatusOr<state::Document> BackUpState(const std::shared_ptr<Client>& client,
                                            env::ObjectStore& store, const StateBackup& backup,
                                            BackupOmissions& omissions) {
  auto snapshot = TakeSnapshot(client, backup, omissions.warnings);
  if (snapshot.ok()) {
    snapshot = StoreSnapshot(store, backup, *std::move(snapshot));
    if (!absl::IsOutOfRange(snapshot.status())) CAIRN_RETURN_IF_ERROR(snapshot.status());
  }
  if (snapshot.ok()) AwaitStableEnds(client, backup.topics, snapshot->log_ends);
  if (snapshot.ok() || backup.with_verifiers) return snapshot;
  omissions.LeaveOut("the group offsets and the rest of the cluster's state", snapshot.status());
  return state::Document();
}

absl::Status BackUpSchemas(const std::shared_ptr<Client>& client, env::ObjectStore& store,
                           const StateBackup& backup, BackupOmissions& omissions) {
  const auto bundle = ReadSchemasToSave(client, backup.topics, omissions.warnings);
  if (!bundle.ok()) {
    omissions.LeaveOut("the schemas, without which records with schema IDs are unreadable",
                       bundle.status());
    return absl::OkStatus();
  }

  std::set<std::string> ids;
  for (const TopicInfo& topic : backup.topics) ids.insert(topic.id);
  return restore::SaveSchemas(store, backup.cluster, ids, *bundle);
}

}  // namespace cairn::apps

#include "apps/backup/backup_state.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "apps/report.h"
#include "apps/state/cairn_state.h"
#include "base/status_macros.h"
#include "broker/internal_topic.h"
#include "env/posix.h"
#include "env/waiting.h"
#include "state/snapshots.h"

namespace cairn::apps {
namespace {

// Stream processors commit several times a second. A stuck one must not hold up the backup.
constexpr int64_t kOpenTransactionWaitMs = 10'000;

void KeepBackedUpTopics(state::Document& snapshot, bool is_whole) {
  state::ClusterState& state = snapshot.state;
  const auto& ids = snapshot.topic_ids;
  std::erase_if(*state.topics, [&](const auto& topic) { return !ids.contains(topic.first); });
  if (!state.offsets) return;
  for (auto& [group, offsets] : *state.offsets) {
    std::erase_if(offsets, [&](const auto& one) { return !ids.contains(one.first.first); });
  }
  std::erase_if(*state.offsets, [](const auto& group) { return group.second.empty(); });
  if (is_whole || !state.groups) return;
  std::erase_if(*state.groups,
                [&](const auto& one) { return !state.offsets->contains(one.first); });
}

absl::StatusOr<state::Document> TakeSnapshot(const std::shared_ptr<Client>& client,
                                             const StateBackup& backup,
                                             std::vector<std::string>& warnings) {
  StateRequest request{.with_verifiers = backup.with_verifiers};
  if (!backup.is_whole && !backup.with_verifiers) {
    request.sections = {state::Section::kTopics, state::Section::kGroups, state::Section::kOffsets};
  }
  CAIRN_ASSIGN_OR_RETURN(StateReading read, ReadCairnState(client, request));
  warnings.insert(warnings.end(), read.warnings.begin(), read.warnings.end());
  state::Document snapshot{.state = std::move(read.state)};
  for (const TopicInfo& topic : backup.topics) {
    if (!broker::IsInternalName(topic.name)) snapshot.topic_ids[topic.name] = topic.id;
  }
  KeepBackedUpTopics(snapshot, backup.is_whole);
  if (!snapshot.state.offsets || snapshot.state.offsets->empty()) return snapshot;
  // Results may also be in a partition that was created meanwhile, or that another run backs up.
  CAIRN_ASSIGN_OR_RETURN(const auto topics, Admin(client).ListTopics());
  for (const TopicInfo& topic : topics) {
    if (broker::IsInternalName(topic.name)) continue;
    if (!backup.is_whole && backup.list.Find(topic.name) == nullptr) continue;
    CAIRN_ASSIGN_OR_RETURN(snapshot.log_ends[topic.id], ReadLogEnds(client, topic));
  }
  return snapshot;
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

absl::StatusOr<state::Document> BackUpState(const std::shared_ptr<Client>& client,
                                            env::ObjectStore& store, const StateBackup& backup,
                                            std::vector<std::string>& warnings) {
  auto snapshot = TakeSnapshot(client, backup, warnings);
  if (snapshot.ok()) {
    snapshot = StoreSnapshot(store, backup, *std::move(snapshot));
    if (!absl::IsOutOfRange(snapshot.status())) CAIRN_RETURN_IF_ERROR(snapshot.status());
  }
  if (snapshot.ok()) AwaitStableEnds(client, backup.topics, snapshot->log_ends);
  if (snapshot.ok() || backup.with_verifiers) return snapshot;
  warnings.push_back(
      base::StrCat("left out the group offsets and the rest of the cluster's state: ",
                   snapshot.status().message()));
  return state::Document();
}

}  // namespace cairn::apps

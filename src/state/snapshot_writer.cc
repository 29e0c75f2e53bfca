#include "state/snapshot_writer.h"

#include <algorithm>
#include <utility>

#include "base/escaped_name.h"
#include "base/json_bytes.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "groups/group_errors.h"

namespace cairn::state {
namespace {

// Each attempt asks for the offsets of all groups, so the interval has a lower bound, too.
constexpr int64_t kMinSnapshotIntervalMs = 1'000;
constexpr int64_t kMaxSnapshotIntervalMs = 60'000;
// An unchanged state is written again, before a lifecycle rule moves it to an offline tier.
constexpr int64_t kSnapshotRefreshMs = 86'400'000;
// Ends before the node that waits for the flush gives up (cluster::kInquiryTimeoutNs).
constexpr int64_t kFlushWaitNs = 3'000'000'000;
// A few attempts may fail during elections.
constexpr int kToleratedFailures = 5;

}  // namespace

SnapshotWriter::SnapshotWriter(Dependencies dependencies)
    : dependencies_(std::move(dependencies)),
      duty_(dependencies_.node->duties(), telemetry::Duty::kStateSnapshots,
            "the cluster's state in the archive") {
  const int64_t interval_ms =
      std::clamp(dependencies_.delay_ms, kMinSnapshotIntervalMs, kMaxSnapshotIntervalMs);
  scope_.Every(interval_ms * 1'000'000, [this] {
    Begin();
    return true;
  });
}

void SnapshotWriter::Stop() {
  scope_.Stop();
  AnswerFlushes(flushed_);
}

void SnapshotWriter::Flush(FlushDone done) {
  if (scope_.stopped()) return done(false);
  flushed_ = begun_ + 1;
  flushes_.emplace(flushed_, std::move(done));
  scope_.After(kFlushWaitNs, [this, attempt = flushed_] { AnswerFlushes(attempt); });
  Begin();
}

void SnapshotWriter::AnswerFlushes(uint64_t attempt) {
  while (!flushes_.empty() && flushes_.begin()->first <= attempt) {
    flushes_.extract(flushes_.begin()).mapped()(!scope_.stopped());
  }
}

absl::Status SnapshotWriter::Check() const {
  const base::MutexLock lock(mutex_);
  if (failures_ <= kToleratedFailures) return absl::OkStatus();
  return {error_.code(), base::StrCat("cannot archive the cluster's state: ", error_.message())};
}

void SnapshotWriter::Begin() {
  if (begun_ > ended_) return;
  ++begun_;
  duty_.MarkDue();
  const cluster::Node& node = *dependencies_.node;
  if (!node.gate().caught_up() || node.LeaderOf(cluster::kControllerGroup) != node.id() ||
      !dependencies_.is_store_ready()) {
    written_.clear();  // another node may write meanwhile
    return End(absl::OkStatus());
  }
  ReadMetadata();
  dependencies_.groups->List(scope_.Bind([this](const auto& groups) {
    if (!groups.ok()) return End(groups.status());
    for (const auto& [name, group] : *groups) unread_groups_.push_back(name);
    ReadNextGroup();
  }));
}

void SnapshotWriter::ReadMetadata() {
  ClusterState& state = snapshot_.state;
  state.topics.emplace();
  for (const broker::TopicInfo& topic : dependencies_.node->ListTopics()) {
    if (broker::IsInternalName(topic.name)) continue;
    (*state.topics)[topic.name] = StateOf(topic);
    snapshot_.topic_ids[topic.name] = topic.id.ToString();
  }
  const auto view = dependencies_.node->metadata();
  state.users.emplace();
  for (const auto& [name, user] : view->metadata.users.users) {
    (*state.users)[name] = dependencies_.with_verifiers ? user.passwords : Verifiers();
  }
  state.acls.emplace();
  for (const auto& [principal, rules] : view->metadata.acls.by_principal) {
    state.acls->insert(rules.begin(), rules.end());
  }
  state.quotas.emplace();
  for (const auto& [entity, limits] : view->metadata.quotas) (*state.quotas)[entity] = limits;
  state.groups.emplace();
  for (const auto& [id, settings] : view->metadata.group_settings) (*state.groups)[id] = settings;
  state.offsets.emplace();
}

void SnapshotWriter::ReadNextGroup() {
  if (unread_groups_.empty()) {
    ForgetDeletedTopics();
    const bool is_recent = dependencies_.node->clock().WallMs() - written_ms_ < kSnapshotRefreshMs;
    if (is_recent && Fingerprint(snapshot_) == written_) return End(absl::OkStatus());
    return snapshot_.state.offsets->empty() ? Put() : ReadLogEnds();
  }
  groups::Ask<groups::ReadOffsetsCall>(
      *dependencies_.groups, {.group = unread_groups_.back(), .with_finished = true},
      groups::kCallNs, scope_.Bind([this](const absl::StatusOr<groups::OffsetsAnswer>& answer) {
        const std::string& group = unread_groups_.back();
        const absl::Status status =
            answer.ok() ? groups::StatusOf(answer->error, group) : answer.status();
        if (!status.ok()) return End(status);
        TakeOffsets(base::EscapeName(group), *answer);
        unread_groups_.pop_back();
        ReadNextGroup();
      }));
}

void SnapshotWriter::TakeOffsets(const std::string& group, const groups::OffsetsAnswer& answer) {
  for (const groups::CommittedOffset& one : answer.offsets) {
    const auto id = snapshot_.topic_ids.find(one.topic);
    if (one.offset < 0 || id == snapshot_.topic_ids.end() ||
        id->second != one.topic_id.ToString()) {
      continue;
    }
    (*snapshot_.state.offsets)[group][{one.topic, one.partition}] = {
        static_cast<uint64_t>(one.offset), base::IsUtf8(one.metadata) ? one.metadata : "",
        one.of_queue.value_or(false), one.finished.value_or("")};
  }
}

// A topic loses its offsets with its deletion, so a restore must use an earlier snapshot.
void SnapshotWriter::ForgetDeletedTopics() {
  const auto view = dependencies_.node->metadata();
  std::erase_if(snapshot_.topic_ids, [&view](const auto& known) {
    const cluster::Topic* const topic = view->metadata.FindTopic(known.first);
    return topic == nullptr || topic->id.ToString() != known.second;
  });
  KeepListedTopics(snapshot_);
}

void SnapshotWriter::ReadLogEnds() {
  std::vector<groups::FindOffsetsCall::Place> places;
  std::vector<std::string> ids;  // of each place's topic
  // Listed again, because results may be in a partition that was created meanwhile.
  for (const broker::TopicInfo& topic : dependencies_.node->ListTopics()) {
    if (broker::IsInternalName(topic.name)) continue;
    for (int32_t i = 0; i < topic.partition_count; ++i) places.push_back({topic.name, i});
    ids.resize(places.size(), topic.id.ToString());
  }
  dependencies_.groups->FindOffsets(
      places, -1, scope_.Bind([this, topics = std::move(ids)](const auto& found) {
        if (!found.ok()) return End(found.status());
        for (size_t i = 0; i < topics.size(); ++i) {
          snapshot_.log_ends[topics[i]].push_back(static_cast<uint64_t>((*found)[i].end));
        }
        Put();
      }));
}

void SnapshotWriter::Put() {
  const base::Uuid cluster = dependencies_.node->cluster_id();
  const int64_t time_ms = dependencies_.node->clock().WallMs();
  const auto put_after = [this, cluster, time_ms](absl::StatusOr<SnapshotList> list) {
    if (!list.ok()) return End(list.status());
    list->push_back(backup::NextSnapshot(cluster, *list, time_ms));
    PutSnapshot(
        *dependencies_.store, list->back().name, snapshot_,
        scope_.Bind([this, time_ms, expired = backup::ExpiredSnapshots(*list)](const auto& put) {
          if (!put.ok()) return End(put.status());
          written_ = Fingerprint(snapshot_);
          written_ms_ = time_ms;
          DeleteExpired(expired);
        }));
  };
  ListSnapshots(*dependencies_.store, cluster, scope_.Guard(put_after));
}

void SnapshotWriter::DeleteExpired(SnapshotList expired) {
  if (expired.empty()) return End(absl::OkStatus());
  std::string name = std::move(expired.back().name);
  expired.pop_back();
  dependencies_.store->Delete(
      std::move(name),
      scope_.Guard([this, rest = std::move(expired)](const absl::Status& status) mutable {
        // An archive without the permission to delete keeps everything.
        if (absl::IsPermissionDenied(status)) return End(absl::OkStatus());
        status.ok() ? DeleteExpired(std::move(rest)) : End(status);
      }));
}

void SnapshotWriter::End(const absl::Status& status) {
  {
    const base::MutexLock lock(mutex_);
    failures_ = status.ok() ? 0 : failures_ + 1;
    error_ = status;
  }
  duty_.Report(status);
  snapshot_ = {};
  unread_groups_.clear();
  AnswerFlushes(++ended_);
  if (ended_ < flushed_) Begin();
}

}  // namespace cairn::state

#include "mirror/mirror.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::mirror {
namespace {

constexpr int64_t kRefreshIntervalMs = 5'000;
// After an error the topics are refreshed sooner, but this takes at most a third of the time.
constexpr int64_t kMinRefreshPauseMs = 100;
constexpr int64_t kRefreshPauseFactor = 2;
constexpr int64_t kLogStartIntervalMs = 300'000;

void AddPartition(const PartitionProgress::Values& partition, size_t number, int64_t now_ms,
                  TopicStats& topic) {
  ++topic.partitions;
  if (partition.is_known) ++topic.checked_partitions;
  topic.lag_offsets += partition.lag();
  topic.lag_ms = std::max(topic.lag_ms, now_ms - partition.complete_at_ms);
  topic.passed_offsets +=
      partition.copied_end - std::min(partition.copied_end, partition.first_offset);
  topic.records += partition.records;
  topic.bytes += partition.bytes;
  topic.lost_offsets += partition.lost_offsets;
  if (!partition.stopped.ok()) {
    ++topic.stopped_partitions;
    topic.error.Update(About(base::StrCat(topic.topic, "/", number), partition.stopped));
  } else if (!partition.is_known || partition.copied_end < partition.first_goal) {
    topic.is_catching_up = true;
  }
}

}  // namespace

Mirror::Mirror(const Context& context, FollowOptions options, uint64_t bytes_per_second)
    : context_(context),
      options_(std::move(options)),
      notes_(context),
      rate_(bytes_per_second),
      follower_(context, notes_, options_),
      groups_synced_ms_(context.NowMs()) {}

absl::Status Mirror::Start() { return Refresh(); }

void Mirror::Follow() {
  topics_thread_.Post([this] {
    int64_t due_ms = context_.NowMs() + kRefreshIntervalMs;
    for (int64_t pause_ms = kMinRefreshPauseMs; context_.stop().Pause(pause_ms);) {
      pause_ms = kMinRefreshPauseMs;
      const int64_t began_ms = context_.NowMs();
      if (!is_stale_.exchange(false) && began_ms < due_ms) continue;
      if (const absl::Status status = Refresh(); !status.ok()) notes_.Retrying("topics", status);
      due_ms = context_.NowMs() + kRefreshIntervalMs;
      pause_ms = std::clamp(kRefreshPauseFactor * (context_.NowMs() - began_ms), kMinRefreshPauseMs,
                            kRefreshIntervalMs);
    }
  });
}

absl::Status Mirror::Refresh() {
  if (has_new_topic_.exchange(false)) follower_.ExpectNewTopics();
  auto topics = follower_.Refresh();
  reachable_ = topics.ok();
  CAIRN_RETURN_IF_ERROR(topics.status());
  auto assignments = Assign(*std::move(topics));
  for (const auto& [address, partitions] : assignments) {
    if (copiers_.contains(address)) continue;
    copiers_[address] = std::make_unique<BrokerCopier>(BrokerCopier::Dependencies{
        context_, notes_, rate_, [this] { is_stale_ = true; }, options_.before_records});
  }
  for (const auto& [address, copier] : copiers_) copier->Assign(std::move(assignments[address]));
  std::erase_if(copiers_, [](const auto& entry) { return entry.second->is_idle(); });
  return absl::OkStatus();
}

std::map<std::string, std::vector<Assignment>> Mirror::Assign(FollowedTopics topics) {
  std::map<std::string, std::vector<Assignment>> assignments;
  const int64_t now_ms = context_.NowMs();
  const base::MutexLock lock(mutex_);
  ignored_ = follower_.ignored();
  std::erase_if(topics_, [&topics](const auto& entry) { return !topics.contains(entry.first); });
  for (auto& [name, followed] : topics) {
    TopicState& state =
        topics_.try_emplace(name, TopicState{.first_seen_ms = now_ms}).first->second;
    if (IsStopped(followed.status)) {
      if (followed.status != state.followed.status) {
        notes_.Always(
            base::StrCat(name, ": ", StateOf(followed.status), ": ", followed.status.message()));
      }
    } else if (!followed.status.ok()) {
      notes_.Retrying(name, followed.status);
      if (IsRetriable(followed.status)) is_stale_ = true;
    }
    state.followed = std::move(followed);
    const std::shared_ptr<const broker::TopicInfo>& topic = state.followed.topic;
    if (topic == nullptr) continue;
    if (std::exchange(state.id, topic->id) != topic->id) state.partitions.clear();
    for (const Route& route : state.followed.routes) {
      const auto index = static_cast<size_t>(route.partition);
      if (index == state.partitions.size()) {
        state.partitions.push_back(std::make_shared<PartitionProgress>(now_ms));
      }
      // The copier of the address "" reports that its partitions have no leader.
      assignments[route.address].push_back({route, topic, state.partitions[index]});
    }
  }
  return assignments;
}

// Kafka Streams deletes the records that it has processed. So log starts are read before the group
// offsets and applied after them. While the offsets are held back, a failover needs those records.
void Mirror::FollowGroups() {
  groups_thread_.Post([this] {
    GroupFollower groups = NewGroupFollower(PendingCommits::kIgnore);
    Trims trims;
    int64_t trim_due_ms = 0;
    while (context_.stop().Pause(GroupSync::kIntervalMs)) {
      if (context_.NowMs() >= trim_due_ms) {
        trims = ReadLogStarts();
        trim_due_ms = context_.NowMs() + kLogStartIntervalMs;
      }
      if (const absl::Status status = SyncGroups(groups); status.ok()) {
        Trim(std::exchange(trims, {}));
      } else {
        notes_.Retrying("consumer groups", status);
      }
    }
  });
}

absl::Status Mirror::SyncOnce() {
  const Trims trims = ReadLogStarts();
  GroupFollower groups = NewGroupFollower(PendingCommits::kReject);
  CAIRN_RETURN_IF_ERROR(context_.Retry([&] { return SyncGroups(groups); }));
  Trim(trims);
  return groups.CheckNoConflict();
}

GroupFollower Mirror::NewGroupFollower(PendingCommits pending) {
  return {context_, notes_, options_.topics, pending,
          [this](const Place& place) { return CopiedEnd(place); }};
}

absl::StatusOr<std::optional<uint64_t>> Mirror::CopiedEnd(const Place& place) {
  const base::MutexLock lock(mutex_);
  if (ignored_.contains(place.first)) return std::nullopt;
  const auto state = topics_.find(place.first);
  const auto index = static_cast<size_t>(place.second);
  if (state != topics_.end()) {
    const FollowedTopic& followed = state->second.followed;
    if (!followed.status.ok() && !IsRetriable(followed.status) && !followed.has_mirror) {
      return std::nullopt;
    }
    CAIRN_RETURN_IF_ERROR(followed.status);
  }
  if (state == topics_.end() || index >= state->second.partitions.size()) {
    has_new_topic_ = is_stale_ = true;
    return Waiting("the mirror does not have the partition yet");
  }
  const PartitionProgress::Values progress = state->second.partitions[index]->Get();
  CAIRN_RETURN_IF_ERROR(progress.stopped);
  if (!progress.is_known) return Waiting("the partition could not be checked yet");
  return progress.copied_end;
}

absl::Status Mirror::SyncGroups(GroupFollower& groups) {
  const int64_t began_ms = context_.NowMs();
  MirrorEpochs epochs;
  {
    const base::MutexLock lock(mutex_);
    for (const auto& [name, state] : topics_) {
      if (state.followed.topic) epochs[name] = state.followed.topic->settings.mirror->epoch;
    }
  }
  CAIRN_RETURN_IF_ERROR(groups.Run(std::move(epochs)));
  groups_synced_ms_ = began_ms;
  return absl::OkStatus();
}

Mirror::Trims Mirror::ReadLogStarts() {
  if (options_.retention == Retention::kKeepAll) return {};
  std::map<std::string, TopicState> topics;
  {
    const base::MutexLock lock(mutex_);
    topics = topics_;
  }
  KafkaClient kafka(context_.source);
  Trims trims;
  for (const auto& [name, state] : topics) {
    if (state.followed.topic == nullptr || context_.stop().is_set()) continue;
    if (state.followed.topic->settings.mirror->keeps_all) continue;

    const std::vector<Route>& routes = state.followed.routes;
    const auto ranges = ReadSourceRanges(kafka, SourceTopic{.partitions = routes});
    LogStarts starts;
    for (size_t i = 0; i < ranges.size(); ++i) {
      const PartitionProgress::Values progress = state.partitions[i]->Get();
      if (!ranges[i].ok()) {
        notes_.Retrying(routes[i].name(), About("cannot follow the log start", ranges[i].status()));
      } else if (progress.is_known && progress.stopped.ok() && ranges[i]->start > 0) {
        starts[routes[i].partition] = std::min(ranges[i]->start, progress.copied_end);
      }
    }
    trims.emplace_back(state.followed.topic, std::move(starts));
  }
  return trims;
}

void Mirror::Trim(const Trims& trims) {
  for (const auto& [topic, starts] : trims) {
    {
      const base::MutexLock lock(mutex_);
      if (!topics_.contains(topic->name)) continue;  // it was promoted meanwhile
    }
    const absl::Status status = FollowLogStarts(context_, *topic, starts);
    if (!status.ok()) notes_.Retrying("log starts", status);
  }
}

RunStats Mirror::Stats() const {
  const int64_t now_ms = context_.NowMs();
  RunStats stats{.clusters_reachable = reachable_, .groups_lag_ms = now_ms - groups_synced_ms_};
  const base::MutexLock lock(mutex_);
  for (const auto& [name, state] : topics_) {
    const absl::Status& status = state.followed.status;
    TopicStats& topic = stats.topics.emplace_back();
    topic.topic = name;
    topic.error = About(name, status);
    for (size_t i = 0; i < state.partitions.size(); ++i) {
      AddPartition(state.partitions[i]->Get(), i, now_ms, topic);
    }
    if (status.ok()) continue;
    if (state.partitions.empty()) topic.lag_ms = now_ms - state.first_seen_ms;
    topic.is_catching_up = IsRetriable(status);
    if (!topic.is_catching_up) topic.stopped_partitions = std::max<uint64_t>(topic.partitions, 1);
  }
  return stats;
}

}  // namespace cairn::mirror

#include "mirror/topic_follower.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/items.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/replication_warning.h"
#include "log/log.h"
#include "mirror/compare.h"
#include "mirror/source/source_logs.h"
#include "mirror/tail_check.h"

namespace cairn::mirror {
namespace {

constexpr int64_t kConfigIntervalMs = 20'000;
// A source is large if it has so many topics besides the selected ones.
constexpr size_t kManyOtherTopics = 100;

absl::Status CannotAdopt(const Route& route, std::string_view why) {
  return Stopped(base::StrCat(
      "cannot adopt partition ", route.partition, ": ", why,
      "; save the records that only this cluster has, and delete the topic to copy it again"));
}

// A mirror topic gets no markers, so the transaction would stay open forever.
absl::Status CheckNoOpenTransaction(const Context& context, const broker::TopicInfo& topic) {
  const auto ranges = context.target.Ranges(topic);
  for (size_t i = 0; i < ranges.size(); ++i) {
    CAIRN_ASSIGN_OR_RETURN(const Range range, ranges[i]);
    if (!range.open_transaction) continue;
    const auto id = context.target.FindOpenTransaction(topic.name, static_cast<int32_t>(i));
    return Stopped(base::StrCat(
        "cannot adopt partition ", i, ": ", id.ok() ? "the transaction " + *id : "a transaction",
        " is open at offset ", *range.open_transaction,
        "; wait for its timeout, or end it with `cairn transaction abort`"));
  }
  return absl::OkStatus();
}

// With equal retention, the records that only the source still has are about to expire there.
bool HasOtherRetention(const Configs& source, const broker::TopicInfo& topic) {
  const Configs other = MissingConfigs(SelectConfigs(source, Retention::kAsSource).configs, topic);
  return other.contains("retention.ms") || other.contains("retention.bytes") ||
         other.contains("cleanup.policy");
}

// For a partition that begins after its source: checks that the records in between are expiring.
// Otherwise a failback would delete their only copy.
absl::Status CheckExpired(const Context& context, KafkaClient& kafka, const Route& route,
                          const broker::TopicInfo& topic, const Configs& source, const Tail& tail) {
  const std::string deleted = base::StrCat("it has deleted offsets ", tail.source.start, " to ",
                                           tail.mirror.start - 1, ", which the source keeps");
  if (HasOtherRetention(source, topic))
    return CannotAdopt(route, deleted + " with another retention");
  // Each cluster applies a size limit and compaction at its own segment boundaries.
  const log::RetentionPolicy policy = broker::RetentionOf(topic.settings);
  if (policy.bytes >= 0 || broker::IsCompacted(topic.settings)) return absl::OkStatus();

  const int64_t now_ms = context.source.clock.WallMs();
  const int64_t since_ms = policy.ms < 0 ? 0 : now_ms - std::min(policy.ms, now_ms);
  CAIRN_ASSIGN_OR_RETURN(const auto unexpired, FindSourceOffset(kafka, route, since_ms));
  if (!unexpired || *unexpired >= tail.mirror.start) return absl::OkStatus();
  return CannotAdopt(route, deleted + ", unless you delete them there, too");
}

// Checks that a writable partition holds nothing that its source lacks.
absl::Status CheckAdoptable(const Context& context, KafkaClient& kafka, const Route& route,
                            const broker::TopicInfo& topic, const absl::StatusOr<Tail>& tail) {
  if (IsStopped(tail.status())) {
    return CannotAdopt(route, "it ends with records that the source does not have");
  }
  CAIRN_RETURN_IF_ERROR(tail.status());
  if (tail->last_timestamp_ms && tail->source.start >= tail->mirror.end) {
    return CannotAdopt(route, "the source has deleted the records to compare it with");
  }
  if (!tail->last_timestamp_ms && tail->source.start < tail->mirror.start) {
    return CannotAdopt(route,
                       "it has no record left to compare, and would skip records of the source");
  }
  // The source may have compacted the last record away.
  if (!broker::IsCompacted(topic.settings)) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const Comparison comparison,
                         ComparePartition(context, kafka, route, topic));
  if (comparison.difference) return CannotAdopt(route, comparison.difference->ToString());
  return absl::OkStatus();
}

}  // namespace

std::vector<std::string> TopicFollower::SelectNames(const SourceMetadata& metadata,
                                                    const LocalTopics& local) {
  const std::vector<std::string> named = options_.topics.names();
  std::set<std::string> names(named.begin(), named.end());
  ignored_.clear();
  for (const auto& [name, source] : metadata.topics) {
    const auto here = local.find(name);
    // Every cairn cluster has its own default topic.
    if (name == broker::kDefaultTopic && here != local.end() && !here->second.settings.mirror) {
      if (options_.topics.Matches(name) && !names.contains(name)) {
        ignored_.insert(name);
        notes_.Once("default: not mirrored, because this cluster has its own default topic");
      }
    } else if (options_.topics.Matches(name)) {
      names.insert(name);
    }
  }
  for (const auto& [name, topic] : local) {
    const broker::SharedMirror& mirror = topic.settings.mirror;
    if (!mirror || !options_.topics.Matches(name)) continue;
    const bool has_this_source =
        mirror->source_cluster_id == metadata.cluster_id ||
        mirror->source_address == base::JoinItems(context_.source.bootstrap, ",");
    if (has_this_source && !mirror->is_promoted()) names.insert(name);
    if (has_this_source && mirror->is_promoted() && !options_.adopt) {
      names.erase(name);
      ignored_.insert(name);
      notes_.Once(base::StrCat(
          name, ": is promoted, and no longer mirrored; --adopt --once mirrors it again"));
    }
  }
  std::set<std::string> visible;
  for (const auto& [name, source] : metadata.topics) visible.insert(name);
  for (const std::string& line : options_.topics.FindUnusedPrefixes(visible))
    notes_.Once("warning: " + line);
  return {names.begin(), names.end()};
}

absl::StatusOr<FollowedTopics> TopicFollower::Refresh() {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<broker::TopicInfo> listed, context_.target.ListTopics());
  LocalTopics local;
  for (const broker::TopicInfo& topic : listed) local[topic.name] = topic;
  const bool all_due = context_.NowMs() >= configs_due_ms_;
  // A mirror topic that another process has created must not seem deleted at the source.
  if (all_due || std::exchange(local_topics_, local.size()) != local.size()) known_names_.clear();
  CAIRN_ASSIGN_OR_RETURN(
      const SourceMetadata metadata,
      ReadMetadata(kafka_,
                   known_names_.empty() ? options_.topics.metadata_request() : known_names_));
  const std::vector<std::string> names = SelectNames(metadata, local);

  if (known_names_.empty() && metadata.topics.size() > names.size() + kManyOtherTopics) {
    known_names_ = names;
    known_names_.insert(known_names_.end(), ignored_.begin(), ignored_.end());
  }
  if (all_due) configs_due_ms_ = context_.NowMs() + kConfigIntervalMs;
  std::vector<std::string> due = names;
  std::erase_if(due, [&](const std::string& name) {
    return !metadata.topics.contains(name) || (!all_due && local.contains(name));
  });
  const auto configs = ReadConfigs(kafka_, due);

  FollowedTopics result;
  for (const std::string& name : names) {
    if (context_.stop().is_set()) return absl::CancelledError("interrupted");
    const auto of_topic = configs.find(name);
    auto topic =
        Follow(name, metadata, local, of_topic == configs.end() ? nullptr : &of_topic->second);
    FollowedTopic& followed = result[name];
    followed.status = topic.status();
    followed.has_mirror = local.contains(name) && local.at(name).settings.mirror.is_read_only();
    if (!topic.ok() || options_.dry_run) continue;
    followed.routes = metadata.topics.at(name).partitions;
    // A broker's metadata may lag behind an earlier response.
    followed.routes.resize(
        std::min(followed.routes.size(), static_cast<size_t>(topic->partition_count)));
    followed.topic = std::make_shared<const broker::TopicInfo>(*std::move(topic));
  }
  if (options_.admit) options_.admit(result, listed);
  for (const std::string& name : names) {
    if (!result.contains(name)) {
      ignored_.insert(name);
    } else if (!result[name].status.ok()) {
      result[name].topic = nullptr;
    }
  }
  return result;
}

absl::StatusOr<broker::TopicInfo> TopicFollower::Follow(const std::string& name,
                                                        const SourceMetadata& metadata,
                                                        const LocalTopics& local,
                                                        const absl::StatusOr<Configs>* configs) {
  const auto here = local.find(name);
  if (here != local.end() && here->second.settings.mirror.is_read_only()) {
    CAIRN_ASSIGN_OR_RETURN(const SourceTopic* const source,
                           FindSourceTopic(metadata, here->second));
    return Update(here->second, *source, configs);
  }
  if (!options_.topics.Matches(name)) return Stopped("internal topics are not mirrored");
  const auto found = metadata.topics.find(name);
  if (found == metadata.topics.end()) return Stopped("the source has no such topic");
  const SourceTopic& source = found->second;
  CAIRN_RETURN_IF_ERROR(source.status);
  broker::TopicMirror mirror{
      .source_address = base::JoinItems(context_.source.bootstrap, ","),
      .source_cluster_id = metadata.cluster_id,
      .source_topic_id = source.id,
      .epoch = broker::TopicMirror::kFirstEpoch,
      .keeps_all =
          KeepsAll(here == local.end() ? broker::SharedMirror() : here->second.settings.mirror)};
  if (here == local.end()) {
    CAIRN_RETURN_IF_ERROR(configs->status());
    return Create(name, source, std::move(mirror), **configs);
  }
  if (here->second.id.ToString() == source.id) {
    return Stopped("the source is this cluster; --from and --addr must name different clusters");
  }
  if (!options_.adopt) {
    return Stopped(
        "this cluster has a writable topic of that name; delete it, or use --adopt if it is a "
        "prefix of the source topic");
  }
  CAIRN_ASSIGN_OR_RETURN(broker::TopicInfo adopted, Adopt(here->second, source, std::move(mirror)));
  return Update(std::move(adopted), source, configs);
}

bool TopicFollower::KeepsAll(const broker::SharedMirror& stored) const {
  return options_.retention ? options_.retention == Retention::kKeepAll
                            : stored && stored->keeps_all;
}

Configs TopicFollower::WantedConfigs(const std::string& name, const Configs& source,
                                     bool keeps_all) {
  MirroredConfigs selected =
      SelectConfigs(source, keeps_all ? Retention::kKeepAll : Retention::kAsSource);
  for (const std::string& why : selected.rejected) notes_.Once(base::StrCat(name, ": ", why));
  return std::move(selected.configs);
}

absl::StatusOr<broker::TopicInfo> TopicFollower::Create(const std::string& name,
                                                        const SourceTopic& source,
                                                        broker::TopicMirror mirror,
                                                        const Configs& configs) {
  std::vector<uint64_t> first_offsets;
  uint64_t offsets = 0;
  for (const auto& range : ReadSourceRanges(kafka_, source)) {
    CAIRN_RETURN_IF_ERROR(range.status());
    first_offsets.push_back(range->start);
    offsets += range->end - std::min(range->end, range->start);
  }
  const client::MirrorTarget::Change change{
      .kafka_configs = ConfigsForCreation(WantedConfigs(name, configs, mirror.keeps_all)),
      .mirror = std::move(mirror)};
  const std::string size =
      base::StrCat(first_offsets.size(), first_offsets.size() == 1 ? " partition" : " partitions",
                   ", ", offsets, " offsets to copy");
  if (options_.dry_run) {
    notes_.Once(base::StrCat(name, ": would be created with ", size));
    return broker::TopicInfo();
  }
  auto topic = context_.target.CreateTopic(name, first_offsets, change);
  // Another mirror process was faster.
  if (absl::IsAlreadyExists(topic.status())) return absl::AbortedError(topic.status().message());
  if (topic.ok()) notes_.Always(base::StrCat(name, ": created with ", size));
  if (topic.ok()) WarnOfTwoReplicas(*topic);
  return topic;
}

void TopicFollower::WarnOfTwoReplicas(const broker::TopicInfo& topic) {
  if (topic.replication_factor != 2) return;
  notes_.Once(base::StrCat(topic.name, ": warning: ", broker::kTwoReplicasWarning));
}

absl::StatusOr<broker::TopicInfo> TopicFollower::Adopt(const broker::TopicInfo& topic,
                                                       const SourceTopic& source,
                                                       broker::TopicMirror mirror) {
  if (std::cmp_greater(topic.partition_count, source.partitions.size())) {
    return Stopped("cannot adopt the topic: it has more partitions than the source topic");
  }
  WarnOfTwoReplicas(topic);
  CAIRN_RETURN_IF_ERROR(CheckNoOpenTransaction(context_, topic));
  CAIRN_ASSIGN_OR_RETURN(const Configs configs, ReadConfigs(kafka_, {topic.name}).at(topic.name));
  const auto tails = CheckTails(context_, kafka_, source, topic);
  for (size_t i = 0; i < tails.size(); ++i) {
    CAIRN_RETURN_IF_ERROR(CheckAdoptable(context_, kafka_, source.partitions[i], topic, tails[i]));
    if (tails[i]->source.start >= tails[i]->mirror.start) continue;
    CAIRN_RETURN_IF_ERROR(
        CheckExpired(context_, kafka_, source.partitions[i], topic, configs, *tails[i]));
  }
  if (options_.dry_run) {
    notes_.Once(base::StrCat(topic.name, ": would become a read-only mirror topic"));
    return topic;
  }
  const int32_t last_epoch = topic.settings.mirror ? topic.settings.mirror->epoch : 0;
  mirror.epoch = std::clamp(last_epoch, broker::TopicMirror::kFirstEpoch, INT32_MAX - 1) + 1;
  auto adopted = context_.target.AlterTopic(topic.name, {.mirror = std::move(mirror)});
  if (adopted.ok()) notes_.Always(base::StrCat(topic.name, ": is now a read-only mirror topic"));
  return adopted;
}

// A change that fails does not hold back the records of the existing partitions.
absl::StatusOr<broker::TopicInfo> TopicFollower::Update(broker::TopicInfo topic,
                                                        const SourceTopic& source,
                                                        const absl::StatusOr<Configs>* configs) {
  const auto apply = [&](const client::MirrorTarget::Change& change, const std::string& what) {
    if (options_.dry_run) return notes_.Once(base::StrCat(topic.name, ": would get ", what));
    auto altered = context_.target.AlterTopic(topic.name, change);
    if (!altered.ok()) return notes_.Retrying(topic.name, About(what, altered.status()));
    notes_.Always(base::StrCat(topic.name, ": now has ", what));
    topic = *std::move(altered);
  };
  if (const auto count = static_cast<int32_t>(source.partitions.size());
      count > topic.partition_count) {
    apply({.partition_count = count}, base::StrCat(count, " partitions"));
  }
  if (configs == nullptr) return topic;
  const bool keeps_all = KeepsAll(topic.settings.mirror);
  if (topic.settings.mirror.is_read_only() && topic.settings.mirror->epoch != 0 &&
      topic.settings.mirror->keeps_all != keeps_all) {
    broker::TopicMirror mirror = *topic.settings.mirror;
    mirror.keeps_all = keeps_all;
    apply({.mirror = std::move(mirror)}, keeps_all ? "--keep-all" : "the retention of the source");
  }
  if (!configs->ok()) {
    notes_.Retrying(topic.name, configs->status());
    return topic;
  }
  const Configs missing = MissingConfigs(WantedConfigs(topic.name, **configs, keeps_all), topic);
  std::vector<std::string> texts;
  for (const auto& [name, value] : missing) texts.push_back(base::StrCat(name, "=", value));
  if (!missing.empty()) apply({.kafka_configs = missing}, base::JoinItems(texts, ", "));
  return topic;
}

}  // namespace cairn::mirror

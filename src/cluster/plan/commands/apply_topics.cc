// The effect of the commands that create, change and delete topics and their partitions.
#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/schema_topic.h"
#include "cluster/plan/commands/apply_parts.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/identity/producer_ids.h"
#include "cluster/plan/validate.h"

namespace cairn::cluster {
namespace {

absl::Status UnknownTopic(std::string_view name) {
  return base::MakeError(
      absl::StatusCode::kNotFound,
      base::StrCat("there is no topic \"", name, "\"; create it with: cairn topic create NAME"),
      base::reason::kUnknownTopic, {{"topic", std::string(name)}});
}

absl::Status CheckRoom(const Metadata& metadata, std::string_view topic, size_t new_partitions) {
  CAIRN_RETURN_IF_ERROR(CheckPartitionQuotas(metadata, topic, new_partitions));
  const int64_t count = metadata.partition_count();
  if (count + static_cast<int64_t>(new_partitions) <= kMaxPartitionsPerCluster) {
    return absl::OkStatus();
  }
  return absl::ResourceExhaustedError(base::StrCat(
      "the cluster has ", count, " partitions; the limit is ", kMaxPartitionsPerCluster));
}

// Compaction needs all records on the disks. The disks may lack the oldest records of a topic that
// was restored without a copy, or had local retention.
absl::Status CheckCompactable(const broker::TopicSettings& settings,
                              std::string_view restored_from) {
  const bool all_on_disks = restored_from.empty() && !settings.was_trimmed;
  if (!broker::IsCompacted(settings) || all_on_disks) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the topic cannot be compacted, because its older records exist only in the archive; use "
      "`cairn restore --copy --as` to create a topic that has them on local disk");
}

// Notes in `now` the settings that this change ends. Skipped while some nodes do not know such
// notes; no topic is compacted before those nodes are gone.
void NotePast(const Metadata& metadata, const broker::TopicSettings& before,
              broker::TopicSettings& now) {
  if (!LiveNodesHave(metadata, feature::kCompaction)) return;
  if (broker::IsCompacted(before) && !broker::IsCompacted(now)) now.was_compacted = true;
  // Disks are trimmed only when the cluster has named its store.
  if (broker::HasLocalRetention(before) && !broker::HasLocalRetention(now) &&
      !metadata.archive_store.is_nil()) {
    now.was_trimmed = true;
  }
}

absl::StatusOr<PartitionInfo*> FindPartition(Topic& topic, PartitionId partition) {
  const auto count = static_cast<int32_t>(topic.partitions.size());
  if (partition >= PartitionId(0) && partition < PartitionId(count)) {
    return &topic.partitions[static_cast<size_t>(partition.value())];
  }
  return base::MakeError(absl::StatusCode::kNotFound,
                         base::StrCat("topic \"", topic.name, "\" has partitions 0 to ", count - 1,
                                      ", not ", partition.value()),
                         base::reason::kUnknownPartition,
                         {{"partition_count", base::StrCat(count)}});
}

void AddGap(base::OffsetSpan added, PartitionInfo& partition) {
  base::OffsetSpans all = std::exchange(partition.gaps, {});
  all.push_back(added);
  std::ranges::sort(all, {}, &base::OffsetSpan::first);
  for (const base::OffsetSpan gap : all) base::AppendSpan(gap, partition.gaps);
  if (partition.gaps.size() > kMaxRecordedGaps) partition.gaps.erase(partition.gaps.begin());
}

// Adds a topic, or replaces the one with its number.
CommandResult Store(Metadata& metadata, Topic topic) {
  const TopicNumber number = topic.number;
  if (const Topic* const old = metadata.FindTopic(number)) {
    metadata.well_protected_topics -= CountsAsWellProtected(*old);
  }
  metadata.well_protected_topics += CountsAsWellProtected(topic);
  metadata.topics.Set(number, std::move(topic));
  return {.topic = number};
}

// Requires that the command's lists of offsets are valid.
absl::Status SetRestoredOffsets(const CreateTopic& c, Topic& topic) {
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    PartitionInfo& partition = topic.partitions[i];
    if (!c.first_offsets.empty()) partition.first_offset = c.first_offsets[i];
    if (!c.deleted_before.empty())
      partition.deleted_before = std::min(c.deleted_before[i], partition.first_offset);
    if (!c.restored_ends.empty()) partition.restored_end = c.restored_ends[i];
  }

  for (const broker::PartitionGap& gap : c.gaps) {
    CAIRN_ASSIGN_OR_RETURN(PartitionInfo * partition, FindPartition(topic, gap.partition));
    if (gap.first < 0 || std::cmp_greater(gap.end, partition->first_offset.value()))
      return absl::InvalidArgumentError("a gap lies outside the archived records");
    AddGap({gap.first, gap.end}, *partition);
  }
  return absl::OkStatus();
}

// `topic` is a copy, which an error leaves half changed.
absl::Status Grow(const Metadata& metadata, int32_t first, const NewReplicas& partitions,
                  Topic& topic) {
  const size_t count = topic.partitions.size() + partitions.size();
  if (partitions.empty() || count > broker::kMaxPartitionsPerTopic) {
    return absl::InvalidArgumentError(base::StrCat(
        "a topic can have at most ", broker::kMaxPartitionsPerTopic, " partitions, not ", count));
  }
  CAIRN_RETURN_IF_ERROR(broker::CheckSchemaTopic(topic.name, count, topic.settings));
  if (static_cast<size_t>(first) != topic.partitions.size()) {
    return absl::AbortedError(base::StrCat("topic \"", topic.name, "\" now has ",
                                           topic.partitions.size(), " partitions; try again"));
  }
  CAIRN_RETURN_IF_ERROR(CheckRoom(metadata, topic.name, partitions.size()));
  for (const auto& replicas : partitions) {
    CAIRN_RETURN_IF_ERROR(ValidateReplicas(metadata, replicas));
    topic.partitions.push_back({.replicas = replicas, .initial = replicas, .founders = replicas});
  }
  return absl::OkStatus();
}

absl::Status UnknownTopic(TopicNumber number) {
  return base::MakeError(absl::StatusCode::kNotFound,
                         base::StrCat("there is no topic number ", number.value()),
                         base::reason::kUnknownTopic);
}

}  // namespace

ApplyResult ApplyTo(Metadata& metadata, const CreateTopic& c) {
  CAIRN_RETURN_IF_ERROR(CheckTime(c.time_ms));
  CAIRN_RETURN_IF_ERROR(broker::ValidateTopicName(c.name));
  if (c.partitions.empty() || c.partitions.size() > broker::kMaxPartitionsPerTopic) {
    return absl::InvalidArgumentError(base::StrCat("a topic must have 1 to ",
                                                   broker::kMaxPartitionsPerTopic,
                                                   " partitions, not ", c.partitions.size()));
  }
  CAIRN_RETURN_IF_ERROR(ValidateFirstOffsets(c.first_offsets, c.partitions.size()));
  CAIRN_RETURN_IF_ERROR(ValidateFirstOffsets(c.deleted_before, c.partitions.size()));
  CAIRN_RETURN_IF_ERROR(ValidateFirstOffsets(c.restored_ends, c.partitions.size()));
  CAIRN_RETURN_IF_ERROR(ValidateFactor(metadata, c.replication_factor));
  CAIRN_RETURN_IF_ERROR(broker::ValidateTopicSettings(c.settings));
  CAIRN_RETURN_IF_ERROR(broker::CheckSchemaTopic(c.name, c.partitions.size(), c.settings));
  CAIRN_RETURN_IF_ERROR(CheckCompactable(c.settings, c.restored_from));

  if (metadata.FindTopic(c.name) != nullptr) {
    return base::MakeError(absl::StatusCode::kAlreadyExists,
                           base::StrCat("topic \"", c.name, "\" already exists"),
                           base::reason::kTopicExists, {{"topic", c.name}});
  }
  CAIRN_RETURN_IF_ERROR(CheckRoom(metadata, c.name, c.partitions.size()));
  if (metadata.next_topic >= TopicNumber(kMaxTopicNumber)) {
    return absl::ResourceExhaustedError("topic numbers are exhausted");
  }
  if (c.restored_from.size() > kMaxRestoredFromBytes) {
    return absl::InvalidArgumentError(base::StrCat("restored_from has ", c.restored_from.size(),
                                                   " bytes; up to ", kMaxRestoredFromBytes,
                                                   " are allowed"));
  }

  Topic topic;
  topic.number = metadata.next_topic;
  topic.name = c.name;
  topic.id = c.id;
  topic.replication_factor = c.replication_factor;
  topic.settings = c.settings;
  topic.created_ms = c.time_ms;
  topic.restored_from = c.restored_from;
  for (const auto& replicas : c.partitions) {
    CAIRN_RETURN_IF_ERROR(ValidateReplicas(metadata, replicas));
    topic.partitions.push_back({.replicas = replicas, .initial = replicas, .founders = replicas});
  }
  CAIRN_RETURN_IF_ERROR(SetRestoredOffsets(c, topic));

  ++metadata.next_topic;
  // A random base already keeps the IDs apart. Without one, only the first lost cluster counts:
  // producers of a second one may have IDs that were given out here since.
  const bool may_reserve = !HasProducerBase(metadata) && metadata.foreign_producers.end == 0;
  if (may_reserve && c.foreign_producers_end > metadata.next_producer_id) {
    metadata.foreign_producers = {metadata.next_producer_id, c.foreign_producers_end};
    metadata.next_producer_id = c.foreign_producers_end;
  }

  topic.newer_producers.first = metadata.next_producer_id;
  metadata.topic_names.Set(topic.name, topic.number);
  return Store(metadata, std::move(topic));
}

ApplyResult ApplyTo(Metadata& metadata, const AlterTopic& c) {
  const Topic* old = metadata.FindTopic(c.name);
  if (old == nullptr) return UnknownTopic(c.name);
  broker::TopicSettings settings = broker::Apply(old->settings, c.settings);
  CAIRN_RETURN_IF_ERROR(broker::ValidateTopicSettings(settings));
  CAIRN_RETURN_IF_ERROR(broker::CheckSchemaTopic(c.name, old->partitions.size(), settings));
  CAIRN_RETURN_IF_ERROR(broker::CheckSchemaTopicChange(c.name, old->settings, settings));
  NotePast(metadata, old->settings, settings);
  CAIRN_RETURN_IF_ERROR(CheckCompactable(settings, old->restored_from));
  if (c.replication_factor) CAIRN_RETURN_IF_ERROR(ValidateFactor(metadata, *c.replication_factor));
  Topic topic = *old;
  topic.settings = std::move(settings);
  topic.replication_factor = c.replication_factor.value_or(topic.replication_factor);
  if (!c.new_partitions.empty()) {
    CAIRN_RETURN_IF_ERROR(Grow(metadata, c.first_new_partition, c.new_partitions, topic));
  }
  return Store(metadata, std::move(topic));
}

ApplyResult ApplyTo(Metadata& metadata, const AddPartitions& c) {
  const Topic* old = metadata.FindTopic(c.name);
  if (old == nullptr) return UnknownTopic(c.name);
  Topic topic = *old;
  CAIRN_RETURN_IF_ERROR(Grow(metadata, c.first, c.partitions, topic));
  return Store(metadata, std::move(topic));
}

// Raises `stored` in the partition of each place to the place's `offset`.
template <typename Place>
ApplyResult RaiseOffsets(Metadata& metadata, const std::vector<Place>& places,
                         Offset Place::*offset, Offset PartitionInfo::*stored) {
  std::map<TopicNumber, Topic> changed;
  for (const Place& place : places) {
    const auto topic = metadata.topics.find(place.topic);
    if (topic == metadata.topics.end()) continue;
    const auto copy = changed.try_emplace(place.topic, topic->second).first;
    CAIRN_ASSIGN_OR_RETURN(PartitionInfo * partition, FindPartition(copy->second, place.partition));
    partition->*stored = std::max(partition->*stored, place.*offset);
  }
  for (auto& [number, topic] : changed) metadata.topics.Set(number, std::move(topic));
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const DeleteRecords& c) {
  return RaiseOffsets(metadata, c.places, &DeleteRecords::Place::before,
                      &PartitionInfo::deleted_before);
}

ApplyResult ApplyTo(Metadata& metadata, const RecordArchivedEnds& c) {
  return RaiseOffsets(metadata, c.places, &RecordArchivedEnds::Place::end,
                      &PartitionInfo::archived_end);
}

ApplyResult ApplyTo(Metadata& metadata, const RecordGap& c) {
  const Topic* const found = metadata.FindTopic(c.topic);
  if (found == nullptr) return CommandResult{};
  Topic topic = *found;
  CAIRN_ASSIGN_OR_RETURN(PartitionInfo * partition, FindPartition(topic, c.partition));

  AddGap({c.first, c.end}, *partition);
  metadata.topics.Set(c.topic, std::move(topic));
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const DeleteTopic& c) {
  const Topic* topic = metadata.FindTopic(c.name);
  if (topic == nullptr) return UnknownTopic(c.name);
  CAIRN_RETURN_IF_ERROR(broker::CheckSchemaTopicDeletion(c.name, topic->settings));
  const TopicNumber number = topic->number;
  metadata.well_protected_topics -= CountsAsWellProtected(*topic);
  metadata.topic_names.erase(topic->name);
  metadata.topics.erase(number);
  return CommandResult{.topic = number};
}

ApplyResult ApplyTo(Metadata& metadata, const Reassign& c) {
  CAIRN_RETURN_IF_ERROR(CheckTime(c.time_ms));
  const Topic* const old = metadata.FindTopic(c.topic);
  if (old == nullptr) return UnknownTopic(c.topic);
  CAIRN_ASSIGN_OR_RETURN(const std::optional<int32_t> factor, FactorAfter(metadata, *old, c));
  Topic topic = *old;
  topic.replication_factor = factor.value_or(topic.replication_factor);
  for (const Reassign::Target& target : c.targets) {
    PartitionInfo& partition = topic.partitions[static_cast<size_t>(target.partition.value())];
    partition.Retarget(target.replicas);
    if (c.pins) partition.pinned_ms = std::max<int64_t>(c.time_ms, 1);
  }
  Store(metadata, std::move(topic));
  if (!c.pins) metadata.reassigned_ms = c.time_ms;
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const Unpin& c) {
  const Topic* const old = metadata.FindTopic(c.topic);
  if (old == nullptr) return UnknownTopic(c.topic);
  Topic topic = *old;
  for (const int32_t number : c.partitions) {
    CAIRN_ASSIGN_OR_RETURN(PartitionInfo * partition, FindPartition(topic, PartitionId(number)));
    partition->pinned_ms = 0;
  }
  if (c.partitions.empty()) {
    for (PartitionInfo& partition : topic.partitions) partition.pinned_ms = 0;
  }
  Store(metadata, std::move(topic));
  return CommandResult{};
}

ApplyResult ApplyTo(Metadata& metadata, const SetReplicas& c) {
  const auto topic = metadata.topics.find(c.topic);
  if (topic == metadata.topics.end()) return UnknownTopic(c.topic);
  Topic changed = topic->second;
  CAIRN_ASSIGN_OR_RETURN(PartitionInfo * found, FindPartition(changed, c.partition));
  CAIRN_RETURN_IF_ERROR(ValidateReplicas(metadata, c.replicas));
  found->Retarget(c.replicas);
  metadata.topics.Set(c.topic, std::move(changed));
  return CommandResult{};
}

}  // namespace cairn::cluster

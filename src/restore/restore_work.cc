#include "restore/restore_work.h"

#include <algorithm>
#include <map>
#include <utility>

#include "archive/object_names.h"
#include "backup/store_verify.h"
#include "backup/stored_topics.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "restore/holds.h"
#include "restore/source_choice.h"

namespace cairn::restore {
namespace {

// A restore in place takes seconds for any archive, so it checks only so many objects. Each
// partition gets its share, or the minimum.
constexpr size_t kMaxCheckedObjects = 10'000;
constexpr size_t kMinCheckedObjectsPerPartition = 8;

// The topics that existed at that time, with their present settings.
archive::TopicList ListAt(const archive::TopicList& list, int64_t time_ms) {
  archive::TopicList then;
  for (archive::ArchivedTopic topic : list.topics) {
    if (topic.created_ms > time_ms || topic.deleted_ms.value_or(time_ms + 1) <= time_ms) continue;
    topic.deleted_ms.reset();
    then.topics.push_back(std::move(topic));
  }
  return then;
}

absl::StatusOr<std::vector<TopicWork>> Choose(const archive::TopicList& list,
                                              const RestoreChoice& choice) {
  std::vector<TopicWork> chosen;
  for (const std::string& name : choice.topics) {
    const archive::ArchivedTopic* topic = list.Find(name);
    if (topic == nullptr) {
      return absl::NotFoundError(base::StrCat("there is no topic '", name, "' to restore",
                                              choice.until_ms ? " as of that time" : "",
                                              "; use `--list` to see the available topics"));
    }
    chosen.push_back({.archived = *topic, .name = choice.as.empty() ? name : choice.as});
  }
  if (!choice.topics.empty()) return chosen;
  for (const archive::ArchivedTopic& topic : list.topics) {
    // Only nodes write to the topic of the groups.
    if (topic.deleted_ms || broker::IsInternalName(topic.name)) continue;
    if (list.Find(topic.name) == &topic) chosen.push_back({.archived = topic, .name = topic.name});
  }
  return chosen;
}

std::string LossText(const std::string& partition, const broker::LostRange& lost) {
  const bool is_all = lost.end == archive::ListedChain::kNoEnd;
  return base::StrCat(
      partition, ": the source has lost the records from offset ", lost.first.value(),
      is_all ? " on" : base::StrCat(" to ", lost.end.value() - 1),
      "; restore their objects, or acknowledge the loss with `cairn archive accept`");
}

absl::Status IncompleteBackup(std::string_view partition) {
  return absl::FailedPreconditionError(base::StrCat(
      partition,
      " may lack keys, because its last backup did not finish and compaction had removed their "
      "older values; run the backup again, choose an earlier time with --at, or restore what there "
      "is with --allow-incomplete"));
}

absl::Status PlanLinked(env::ObjectStore& store, const std::string& folder,
                        std::optional<int64_t> until_ms, size_t partition_count,
                        PartitionWork& partition) {
  const size_t checked =
      std::max(kMaxCheckedObjects / partition_count, kMinCheckedObjectsPerPartition);
  CAIRN_ASSIGN_OR_RETURN(partition.link, backup::PlanLink(store, folder, until_ms, checked));

  const broker::ChainCut& cut = partition.link.cut;
  const Offset first = std::max(cut.first, cut.deleted_before);
  const base::OffsetSpan offsets{static_cast<int64_t>(first.value()),
                                 static_cast<int64_t>(cut.end.offset.value())};
  auto records = static_cast<uint64_t>(base::CountOutside(partition.link.gaps, offsets));
  for (const broker::LostRange& hole : partition.link.holes)
    records -= std::min(records, std::max(hole.end, first) - std::max(hole.first, first));
  partition.chain = {.first_offset = first.value(),
                     .end_offset = cut.end.offset.value(),
                     .records = records,
                     .left_out = cut.left_out,
                     .lost = cut.lost,
                     .newest_ms = cut.end.max_timestamp_ms};
  return absl::OkStatus();
}

absl::Status PlanPartition(env::ObjectStore& store, const RestoreWork& work,
                           std::optional<int64_t> until_ms, PartitionWork& partition) {
  const TopicWork& topic = work.topics[partition.topic];
  const std::string folder = archive::ChainFolder(work.cluster, topic.archived.folder(),
                                                  PartitionId(partition.target.partition));
  if (topic.how == TopicWork::How::kCopy) {
    CAIRN_ASSIGN_OR_RETURN(partition.chain, backup::PlanChain(store, folder, until_ms));
  } else {
    CAIRN_RETURN_IF_ERROR(PlanLinked(store, folder, until_ms, work.partitions.size(), partition));
  }

  if (until_ms || partition.chain.lost) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(partition.lost_until,
                         backup::ReadLostEnd(store, folder, Offset(partition.chain.end_offset)));
  return absl::OkStatus();
}

// An interrupted restore continues with the topic that it began with. The archive of the cluster
// itself may already have the unfinished one under the same name.
void ResumeHeldTopics(const std::vector<TopicInfo>& present, RestoreWork& work) {
  for (TopicWork& topic : work.topics) {
    const auto here = std::ranges::find(present, topic.name, &TopicInfo::name);
    const std::optional<HeldSource> source =
        here == present.end() ? std::nullopt : HeldSourceOf(here->settings.kafka_configs);
    if (!source) continue;

    topic.is_held = topic.is_fresh = true;
    const auto original =
        std::ranges::find(work.list.topics, source->topic_id, &archive::ArchivedTopic::id);
    const bool is_same_source = source->cluster == work.cluster &&
                                original != work.list.topics.end() &&
                                original->name == topic.archived.name;
    if (is_same_source) {
      topic.archived = *original;
      continue;
    }
    topic.refused = true;
    work.findings.push_back(
        base::StrCat("topic '", topic.name, "' is being restored from another source, of cluster ",
                     source->cluster.ToString(), "; finish that restore, or delete the topic"));
  }
}

}  // namespace

bool ConcernsTopic(const absl::Status& status) {
  return absl::IsDataLoss(status) || absl::IsFailedPrecondition(status) ||
         absl::IsUnimplemented(status) || env::IsOfflineObject(status);
}

std::vector<PartitionWork*> RestoreWork::PartitionsOf(size_t topic) {
  std::vector<PartitionWork*> found;
  for (PartitionWork& one : partitions) {
    if (one.topic == topic) found.push_back(&one);
  }
  return found;
}

void RestoreWork::Refuse(size_t topic, const absl::Status& why) {
  topics[topic].refused = true;
  findings.emplace_back(why.message());
  std::erase_if(partitions, [&](const PartitionWork& one) { return one.topic == topic; });
}

std::optional<int64_t> RestoreWork::NewestRecordMs() const {
  std::optional<int64_t> newest_ms;
  for (const PartitionWork& one : partitions) newest_ms = std::max(newest_ms, one.chain.newest_ms);
  return newest_ms;
}

absl::StatusOr<RestoreWork> ChooseTopics(env::ObjectStore& store, const RestoreChoice& choice,
                                         const std::vector<TopicInfo>& present) {
  RestoreWork work;
  CAIRN_ASSIGN_OR_RETURN(work.cluster, ChooseSource(store, choice, present));
  CAIRN_ASSIGN_OR_RETURN(auto stored, backup::ReadTopicList(store, work.cluster));
  const bool names_absent = std::ranges::any_of(choice.topics, [&](const std::string& name) {
    const archive::ArchivedTopic* const topic = stored.list.Find(name);
    return topic == nullptr || topic->deleted_ms;
  });
  const bool resumes = std::ranges::any_of(present, [](const TopicInfo& topic) {
    return HeldSourceOf(topic.settings.kafka_configs).has_value();
  });
  if (choice.until_ms || names_absent || resumes) {
    CAIRN_RETURN_IF_ERROR(backup::AddDeletedTopics(store, work.cluster, stored, &work.warnings));
  }
  work.list = std::move(stored.list);
  const archive::TopicList list = choice.until_ms ? ListAt(work.list, *choice.until_ms) : work.list;
  CAIRN_ASSIGN_OR_RETURN(work.topics, Choose(list, choice));
  ResumeHeldTopics(present, work);
  if (!choice.until_ms) CAIRN_RETURN_IF_ERROR(PreferOriginals(store, choice, work));

  for (TopicWork& topic : work.topics) {
    const bool is_gone =
        work.cluster == choice.into &&
        !std::ranges::contains(present, topic.archived.id.ToString(), &TopicInfo::id);
    topic.was_deleted = is_gone || topic.archived.deleted_ms.has_value();
  }
  return work;
}

absl::Status PlanPartitions(Host& host, const RestoreChoice& choice, RestoreWork& work) {
  for (size_t i = 0; i < work.topics.size(); ++i) {
    const TopicWork& topic = work.topics[i];
    if (topic.refused) continue;
    for (int32_t partition = 0; partition < topic.archived.partition_count; ++partition) {
      work.partitions.push_back(
          {.topic = i, .target = {.topic = topic.name, .partition = partition}});
    }
  }
  std::vector<absl::Status> planned(work.partitions.size());
  const auto plan = [&](size_t i) {
    planned[i] = PlanPartition(host.store(), work, choice.until_ms, work.partitions[i]);
    return planned[i].ok() || ConcernsTopic(planned[i]);
  };
  host.ForEach(planned.size(), "inspecting partitions", plan);
  std::map<size_t, absl::Status> refused;
  for (size_t i = 0; i < planned.size(); ++i) {
    if (ConcernsTopic(planned[i])) {
      refused.emplace(work.partitions[i].topic, planned[i]);
    } else if (!planned[i].ok()) {
      return planned[i];
    } else if (const PartitionWork& one = work.partitions[i]; one.chain.may_lack_keys) {
      const std::string name = base::StrCat(one.target.topic, "/", one.target.partition);
      if (choice.allow_incomplete) {
        work.notes.push_back(base::StrCat(name, "  may lack keys: its backup is incomplete"));
      } else {
        refused.emplace(one.topic, IncompleteBackup(name));
      }
    }
  }
  for (const auto& [topic, why] : refused) work.Refuse(topic, why);
  for (const PartitionWork& one : work.partitions) {
    const std::string name = base::StrCat(one.target.topic, "/", one.target.partition);
    if (one.chain.lost) work.findings.push_back(LossText(name, *one.chain.lost));
    if (!one.lost_until) continue;
    work.findings.push_back(
        base::StrCat(name, ": the source has lost its newest records, from offset ",
                     one.chain.end_offset, " to ", one.lost_until->value() - 1));
  }
  return absl::OkStatus();
}

}  // namespace cairn::restore

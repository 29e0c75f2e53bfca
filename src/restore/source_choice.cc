#include "restore/source_choice.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "archive/object_names.h"
#include "backup/stored_topics.h"
#include "base/items.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/internal_topic.h"
#include "env/waiting.h"
#include "restore/holds.h"
#include "restore/new_topic.h"

namespace cairn::restore {
namespace {

std::string ClusterNames(const std::vector<base::Uuid>& clusters) {
  std::vector<std::string> names;
  names.reserve(clusters.size());
  for (const base::Uuid& cluster : clusters) names.push_back(cluster.ToString());
  return base::JoinItems(names, ", ");
}

// The clusters from which the chosen topics are being restored.
std::set<base::Uuid> InterruptedSources(const RestoreChoice& choice,
                                        const std::vector<TopicInfo>& present) {
  std::set<base::Uuid> sources;
  for (const TopicInfo& topic : present) {
    const bool is_chosen = choice.as.empty() ? choice.topics.empty() ||
                                                   std::ranges::contains(choice.topics, topic.name)
                                             : choice.as == topic.name;
    const std::optional<HeldSource> source = HeldSourceOf(topic.settings.kafka_configs);
    if (is_chosen && source) sources.insert(source->cluster);
  }
  return sources;
}

absl::StatusOr<bool> HasStoredRecords(env::ObjectStore& store, const base::Uuid& cluster,
                                      const archive::ArchivedTopic& topic) {
  for (int32_t i = 0; i < topic.partition_count; ++i) {
    const std::string folder = archive::ChainFolder(cluster, topic.folder(), PartitionId(i));
    // An empty partition has no object.
    CAIRN_ASSIGN_OR_RETURN(const auto first,
                           env::Await<absl::StatusOr<std::vector<env::ObjectInfo>>>(
                               [&](auto done) { store.List(folder, "", 1, std::move(done)); }));
    if (!first.empty()) return true;
  }
  return false;
}

// The newest topic of that name that has records, and is no unfinished restore; null if there is
// none.
absl::StatusOr<const archive::ArchivedTopic*> FindOriginal(env::ObjectStore& store,
                                                           const RestoreWork& work,
                                                           const std::string& name) {
  for (size_t i = work.list.topics.size(); i > 0; --i) {
    const archive::ArchivedTopic& topic = work.list.topics[i - 1];
    if (topic.name != name || IsUnfinishedRestore(topic)) continue;
    CAIRN_ASSIGN_OR_RETURN(const bool has_records, HasStoredRecords(store, work.cluster, topic));
    if (has_records) return &topic;
  }
  return nullptr;
}

// Producers are not stopped by a hold, so an unfinished restore may have records of its own.
absl::Status ReportNewerRecords(env::ObjectStore& store, const archive::ArchivedTopic& unfinished,
                                const archive::ArchivedTopic& original, RestoreWork& work) {
  const auto end_of = [&](const archive::ArchivedTopic& topic,
                          int32_t partition) -> absl::StatusOr<uint64_t> {
    if (partition >= topic.partition_count) return 0;
    const std::string folder =
        archive::ChainFolder(work.cluster, topic.folder(), PartitionId(partition));
    CAIRN_ASSIGN_OR_RETURN(const backup::ChainPlan plan,
                           backup::PlanChain(store, folder, std::nullopt));
    return plan.end_offset;
  };

  for (int32_t i = 0; i < unfinished.partition_count; ++i) {
    const absl::StatusOr<uint64_t> old_end = end_of(original, i);
    if (ConcernsTopic(old_end.status())) continue;  // reported when the partition is planned
    CAIRN_RETURN_IF_ERROR(old_end.status());
    const absl::StatusOr<uint64_t> new_end = end_of(unfinished, i);
    if (!ConcernsTopic(new_end.status())) CAIRN_RETURN_IF_ERROR(new_end.status());

    const std::string name = base::StrCat(unfinished.name, "/", i);
    if (!new_end.ok()) {
      work.warnings.push_back(
          base::StrCat(name, ": the unfinished restore was not checked for newer records: ",
                       new_end.status().message()));
    } else if (*new_end > *old_end) {
      work.findings.push_back(
          base::StrCat(name, ": offsets ", *old_end, " to ", *new_end - 1,
                       " were written during an unfinished restore; restore that topic with --as, "
                       "and with --at a time before its deletion"));
    }
  }
  return absl::OkStatus();
}

// One cluster's part of the store.
class StoredCluster {
 public:
  StoredCluster(env::ObjectStore& store, const base::Uuid& id) : store_(store), id_(id) {}

  absl::Status Read() {
    std::vector<std::string> damaged;  // reported if the restore needs the deleted topics
    auto stored = backup::ReadAllTopics(store_, id_, &damaged);
    // A cluster that has just started has no list yet.
    if (absl::IsNotFound(stored.status())) return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(stored.status());
    topics_ = std::move(stored->list.topics);
    std::erase_if(topics_, [](const archive::ArchivedTopic& topic) {
      return broker::IsInternalName(topic.name) || IsUnfinishedRestore(topic);
    });
    return absl::OkStatus();
  }

  // The list may not know of the deletion yet, so `present` decides.
  absl::StatusOr<bool> HasDeletedAll(const std::vector<std::string>& names,
                                     const std::vector<TopicInfo>& present) const {
    for (const std::string& name : names) {
      const auto is_deleted = [&](const archive::ArchivedTopic& topic) {
        return topic.name == name &&
               !std::ranges::contains(present, topic.id.ToString(), &TopicInfo::id);
      };
      CAIRN_ASSIGN_OR_RETURN(const bool has_records, HasRecords(is_deleted));
      if (!has_records) return false;
    }
    return !names.empty();
  }

  absl::StatusOr<bool> HasRecordsFor(const RestoreChoice& choice) const {
    return HasRecords([&](const archive::ArchivedTopic& topic) {
      // What the cluster has linked from another one is no reason to restore it from itself.
      const bool is_linked_from_other = id_ == choice.into && !topic.restored_from.empty() &&
                                        !topic.restored_from.starts_with(id_.ToString());
      if (is_linked_from_other) return false;
      if (!choice.topics.empty()) return std::ranges::contains(choice.topics, topic.name);
      return !topic.deleted_ms || choice.until_ms.has_value();
    });
  }

  // Whether it has a history of its own, and has restored no topic in place from `other`.
  absl::StatusOr<bool> IsIndependentOf(const base::Uuid& other) const {
    const bool succeeds_it = std::ranges::any_of(topics_, [&](const archive::ArchivedTopic& topic) {
      return topic.restored_from.starts_with(other.ToString());
    });
    if (succeeds_it) return false;
    return HasRecords([](const archive::ArchivedTopic& /*topic*/) { return true; });
  }

 private:
  absl::StatusOr<bool> HasRecords(
      const std::function<bool(const archive::ArchivedTopic&)>& selects) const {
    for (const archive::ArchivedTopic& topic : topics_) {
      if (!selects(topic)) continue;
      CAIRN_ASSIGN_OR_RETURN(const bool has_records, HasStoredRecords(store_, id_, topic));
      if (has_records) return true;
    }
    return false;
  }

  env::ObjectStore& store_;
  const base::Uuid id_;
  std::vector<archive::ArchivedTopic> topics_;  // without unfinished restores
};

absl::StatusOr<base::Uuid> ChooseAmong(env::ObjectStore& store, std::vector<base::Uuid> clusters,
                                       const RestoreChoice& choice,
                                       const std::vector<TopicInfo>& present) {
  const std::set<base::Uuid> interrupted = InterruptedSources(choice, present);
  if (interrupted.size() == 1 && std::ranges::contains(clusters, *interrupted.begin()))
    return *interrupted.begin();

  std::optional<StoredCluster> own;
  std::vector<base::Uuid> with_records;
  for (const base::Uuid& id : clusters) {
    StoredCluster cluster(store, id);
    CAIRN_RETURN_IF_ERROR(cluster.Read());
    if (id == choice.into) {
      CAIRN_ASSIGN_OR_RETURN(const bool undeletes, cluster.HasDeletedAll(choice.topics, present));
      if (undeletes) return id;
      own.emplace(cluster);
    }
    CAIRN_ASSIGN_OR_RETURN(const bool has_records, cluster.HasRecordsFor(choice));
    if (has_records) with_records.push_back(id);
  }

  // Without any records, the topics and the state of the replaced cluster remain to be restored.
  std::erase(clusters, choice.into);
  std::vector<base::Uuid> candidates = with_records.empty() ? clusters : with_records;
  if (own && candidates.size() == 1 && candidates.front() != choice.into) {
    // Its own topic may be newer than its last backup.
    CAIRN_ASSIGN_OR_RETURN(const bool is_independent, own->IsIndependentOf(candidates.front()));
    if (is_independent) candidates.push_back(choice.into);
  }
  if (candidates.size() == 1) return candidates.front();

  const bool has_own = std::ranges::contains(candidates, choice.into);
  return absl::InvalidArgumentError(base::StrCat(
      "there are several clusters; choose one with --cluster: ", ClusterNames(candidates),
      has_own ? base::StrCat(" (this cluster is ", choice.into.ToString(), ")") : ""));
}

}  // namespace

absl::StatusOr<base::Uuid> ChooseSource(env::ObjectStore& store, const RestoreChoice& choice,
                                        const std::vector<TopicInfo>& present) {
  CAIRN_ASSIGN_OR_RETURN(std::vector<base::Uuid> clusters, backup::ListClusters(store));
  if (clusters.empty()) return absl::NotFoundError("no backup or archive found");
  if (choice.cluster.empty()) {
    if (clusters.size() == 1) return clusters.front();
    return ChooseAmong(store, std::move(clusters), choice, present);
  }

  const auto named = std::ranges::find(clusters, choice.cluster, &base::Uuid::ToString);
  if (named != clusters.end()) return *named;
  return absl::NotFoundError(base::StrCat("no data found for cluster ", choice.cluster,
                                          "; available clusters: ", ClusterNames(clusters)));
}

absl::Status PreferOriginals(env::ObjectStore& store, const RestoreChoice& choice,
                             RestoreWork& work) {
  bool has_deleted_topics = false;
  for (TopicWork& topic : work.topics) {
    const std::string& name = topic.archived.name;
    const bool is_unfinished = IsUnfinishedRestore(topic.archived);
    if (topic.is_held || (!is_unfinished && choice.topics.empty())) continue;
    if (!is_unfinished) {
      CAIRN_ASSIGN_OR_RETURN(const bool has_records,
                             HasStoredRecords(store, work.cluster, topic.archived));
      if (has_records) continue;
    }

    if (!std::exchange(has_deleted_topics, true)) {
      CAIRN_ASSIGN_OR_RETURN(auto stored,
                             backup::ReadAllTopics(store, work.cluster, &work.warnings));
      work.list.Merge(std::move(stored.list.topics));
    }
    CAIRN_ASSIGN_OR_RETURN(const archive::ArchivedTopic* const original,
                           FindOriginal(store, work, name));
    if (original == nullptr && is_unfinished) {
      work.warnings.push_back(
          "topic '" + name +
          "' was stored during its own restore, so it may lack records and settings");
    } else if (original != nullptr && (is_unfinished || work.cluster == choice.into)) {
      work.notes.push_back(base::StrCat(name, "  the newest topic of this name is ",
                                        is_unfinished ? "an unfinished restore" : "empty",
                                        ", so the one before it is restored"));
      if (is_unfinished)
        CAIRN_RETURN_IF_ERROR(ReportNewerRecords(store, topic.archived, *original, work));
      topic.archived = *original;
    } else if (original != nullptr) {
      work.warnings.push_back(
          "topic '" + name +
          "' is empty, but a deleted topic of that name has records; --at selects it");
    }
  }
  return absl::OkStatus();
}

}  // namespace cairn::restore

#include "sim/checks/archive_check.h"

#include <map>
#include <memory>
#include <string_view>

#include "archive/chain_base.h"
#include "archive/chain_start.h"
#include "archive/object_check.h"
#include "archive/object_names.h"
#include "archive/topic_list.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cluster/plan/group_id.h"
#include "env/waiting.h"
#include "log/loss_gap.h"

namespace cairn::sim {
namespace {

using Objects = std::map<std::string, std::string>;

// Whether the start marker permits a gap before the object at `first`, as a deletion leaves it.
bool MayFollowGap(const Objects& objects, const std::string& folder, Offset first) {
  const std::string markers = archive::StartFolder(folder);
  const auto marker = objects.lower_bound(archive::ObjectName(markers, first));
  return marker != objects.end() && marker->first.starts_with(markers);
}

// Where the chain in `folder` ends.
Offset WalkChain(SimCluster& cluster, const Objects& objects, GroupId group,
                 const std::string& folder) {
  archive::ChainEnd end;
  const auto first = objects.lower_bound(folder);
  // Retention has removed the earlier objects.
  if (first != objects.end()) {
    end.offset = archive::ParseObjectName(folder, first->first).value_or(Offset());
  }
  for (auto at = first; at != objects.end() && at->first.starts_with(folder); ++at) {
    const auto& [name, content] = *at;
    const auto tail = archive::CheckObject(content, [&](const log::EntryHeader& header,
                                                        std::string_view body) {
      const log::Entry entry{.header = header, .buffer = std::make_shared<const std::string>(body)};
      cluster.history().Archived(group, entry);
    });
    if (!tail.ok()) {
      cluster.world().Find(base::StrCat(name, ": ", tail.status().ToString()));
      break;
    }
    if (const Offset begins = tail->summary.first_offset;
        begins > end.offset && MayFollowGap(objects, folder, begins)) {
      end.offset = begins;
    }
    // After an accepted loss, the chain may continue within the gap, at a lower index.
    const bool enters_gap = tail->summary.end.term > end.term &&
                            tail->summary.end.offset - end.offset >= log::kLossGapBatchOffsets / 2;
    if (name != archive::ObjectName(folder, end.offset) ||
        (tail->summary.first_index < end.index && !enters_gap)) {
      cluster.world().Find(base::StrCat(name, " does not continue the chain, which ends at offset ",
                                        end.offset.value()));
      break;
    }
    cluster.world().coverage.Judged("archived-chain");
    end = tail->summary.end;
  }
  return end.offset;
}

// The differences between the store's list of topics and the metadata.
std::string Unlisted(SimCluster& cluster, const cluster::Metadata& metadata) {
  using Found = absl::StatusOr<archive::StoredTopicList>;
  env::SimObjectStore& store = cluster.world().store;
  store.AnswerAtOnce(true);
  const auto stored = env::Await<Found>(
      [&](auto done) { archive::FindTopicList(store, metadata.cluster_id, std::move(done)); });
  store.AnswerAtOnce(false);
  if (!stored.ok()) return stored.status().ToString();
  size_t listed = 0;
  for (const archive::ArchivedTopic& topic : stored->list.topics) {
    if (topic.deleted_ms) continue;
    ++listed;
    const cluster::Topic* const there = metadata.FindTopic(cluster::TopicNumber(topic.number));
    if (there == nullptr) return base::StrCat("topic ", topic.name, " was deleted, and is listed");
    if (there->partitions.size() != static_cast<size_t>(topic.partition_count)) {
      return base::StrCat("topic ", topic.name, " has more partitions than are listed");
    }
  }
  return listed == metadata.topics.size() ? "" : "a topic is not listed";
}

// Reads as a restore does: the base, if there is one, and the chain from its end on. The records
// before `next` may be deleted.
absl::Status ReadChain(const Objects& objects, const std::string& folder,
                       const archive::ChainBase* base, Offset next,
                       const OnArchivedBatch& on_batch) {
  const auto read = [&](const std::string& content) -> absl::Status {
    std::vector<log::Entry> batches;
    const auto keep = [&](const log::EntryHeader& header, std::string_view body) {
      if (header.kind != log::EntryKind::kBatch) return;
      batches.push_back({.header = header, .buffer = std::make_shared<const std::string>(body)});
    };
    CAIRN_RETURN_IF_ERROR(archive::CheckObject(content, keep).status());
    for (const log::Entry& batch : batches) {
      if (batch.header.base_offset > next) {
        return absl::DataLossError(base::StrCat("nothing holds offset ", next.value()));
      }
      on_batch(batch, next);
      next = std::max(next, batch.header.end_offset());
    }
    return absl::OkStatus();
  };
  for (size_t i = 0; base != nullptr && i < base->parts.size(); ++i) {
    const auto part = objects.find(base->InfoOf(folder, base->parts[i]).name);
    if (part == objects.end()) return absl::DataLossError("a part of the newest base is missing");
    CAIRN_RETURN_IF_ERROR(read(part->second));
  }
  for (const auto& [name, content] : objects) {
    if (name.starts_with(folder)) CAIRN_RETURN_IF_ERROR(read(content));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ReadArchived(SimCluster& cluster, std::string_view name, int32_t partition,
                          const OnArchivedBatch& on_batch) {
  env::SimObjectStore& store = cluster.world().store;
  const auto view = cluster.Metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(name);
  const std::string folder = archive::ChainFolder(
      view->metadata.cluster_id, base::StrCat(topic->name, "~", topic->number.value()),
      PartitionId(partition));
  store.AnswerAtOnce(true);
  const auto found = env::Await<absl::StatusOr<archive::FoundBases>>(
      [&](auto done) { archive::FindBases(store, folder, std::move(done)); });
  store.AnswerAtOnce(false);
  CAIRN_RETURN_IF_ERROR(found.status());
  const absl::Status read = ReadChain(
      store.Objects(), folder, found->bases.empty() ? nullptr : &found->bases.back(),
      cluster.history().MayBeginAt(topic->group(static_cast<size_t>(partition))), on_batch);
  return read.ok() ? absl::OkStatus()
                   : absl::DataLossError(base::StrCat(folder, ": ", read.ToString()));
}

void CompareArchivedTable(SimCluster& cluster, LastValues& values) {
  for (int32_t partition = 0; partition < kTablePartitions; ++partition) {
    LastValues::Table seen;
    const absl::Status read = ReadArchived(
        cluster, kTableTopic, partition,
        [&](const log::Entry& batch, Offset from) { values.Apply(batch, from, seen); });
    if (!read.ok()) return cluster.world().Find(read.ToString());
    if (!values.Of(partition).empty()) cluster.world().coverage.Judged("archived-table");
    values.Compare(base::StrCat("the archive of table ", partition), partition,
                   values.Of(partition), seen);
  }
}

std::string Unarchived(SimCluster& cluster) {
  const auto view = cluster.Metadata();
  if (view == nullptr) return "the metadata are not known";
  const Objects objects = cluster.world().store.Objects();
  for (const auto& [number, topic] : view->metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const GroupId group = topic.group(i);
      const std::string directory = topic.restored_from.empty()
                                        ? base::StrCat(topic.name, "~", number.value())
                                        : archive::RestoredDirectory(topic.name, topic.id);
      const std::string folder =
          archive::ChainFolder(view->metadata.cluster_id, directory, cluster::PartitionOf(group));
      const Offset archived = WalkChain(cluster, objects, group, folder);
      const Offset shown = cluster.history().Shown(group);
      if (archived >= shown) continue;
      return base::StrCat(folder, " ends at offset ", archived.value(), " of ", shown.value());
    }
  }
  return Unlisted(cluster, view->metadata);
}

}  // namespace cairn::sim

#include "sim/checks/heirs.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "archive/chain_retention.h"
#include "archive/chain_start.h"
#include "archive/object_names.h"
#include "archive/object_tail.h"
#include "archive/topic_list.h"
#include "archive/tree_owner.h"
#include "base/status_macros.h"
#include "broker/internal_topic.h"
#include "cluster/plan/group_id.h"
#include "env/random_uuid.h"
#include "env/waiting.h"
#include "log/records.h"
#include "sim/checks/last_values.h"
#include "sim/operators/restored_topic.h"
#include "sim/workload.h"

namespace cairn::sim {
namespace {

constexpr int64_t kHeirsFormMs = 30'000;
constexpr int64_t kHeirAnswerMs = 10'000;
constexpr size_t kReadBackBytes = 64 << 10;
// The bytes of each partition that the heirs keep in the end.
constexpr int64_t kKeptBytes = 32 << 10;
// Retention runs once a minute. It is done when nothing was removed for longer.
constexpr int64_t kLookSeconds = 70;
constexpr int kMostLooks = 10;

struct RestoredPartition {
  std::string topic;
  PartitionId number;
  GroupId old_group;
  std::string old_folder;
  broker::ChainCut cut;
  bool knows_producers = false;

  // Where the partition begins when it is restored.
  Offset start() const { return std::max(cut.first, cut.deleted_before); }
};

// When the first object of a chain was written. A link stays as long as the objects behind it, so
// the first of those counts, too.
absl::StatusOr<int64_t> WrittenMs(const auto& objects, std::string_view object) {
  const auto last = [object](uint64_t bytes) { return object.substr(object.size() - bytes); };
  CAIRN_ASSIGN_OR_RETURN(const uint64_t bytes,
                         archive::TailBytes(last(archive::kTrailerBytes), object.size()));
  CAIRN_ASSIGN_OR_RETURN(const auto tail, archive::DecodeTail(last(bytes), object.size()));
  const archive::ObjectSummary& summary = tail.summary;
  if (!summary.is_link()) return summary.written_ms;
  const auto behind = objects.lower_bound(summary.origin);
  if (behind == objects.end()) return summary.written_ms;
  const auto start = archive::ParseObjectName(summary.origin, behind->first);
  if (!start || *start >= summary.end.offset) return summary.written_ms;
  CAIRN_ASSIGN_OR_RETURN(const int64_t behind_ms, WrittenMs(objects, behind->second));
  return std::max(summary.written_ms, behind_ms);
}

class Restoration {
 public:
  Restoration(SimCluster& lost, SimCluster& heirs, Ledger* ledger)
      : world_(lost.world()), lost_(lost), heirs_(heirs), ledger_(ledger) {}

  uint64_t Run() {
    const base::Uuid old_cluster = lost_.Metadata()->metadata.cluster_id;
    for (const size_t number : lost_.InService()) lost_.machine(number).Retire();
    world_.Note("the cluster is lost");
    for (size_t i = 0; i < heirs_.size(); ++i) heirs_.machine(i).Boot();
    heirs_.StartLooking();
    ExpectSettled("the heirs have not formed a cluster");
    if (world_.failed()) return 0;
    const absl::Status restored = Restore(old_cluster);
    if (!restored.ok()) world_.Find("nothing is restored: " + restored.ToString());
    heirs_.SetLeastTopics(topics_ + 1);
    ExpectSettled("the restored topics are not there");
    for (const RestoredPartition& one : partitions_) {
      if (!world_.failed()) Examine(one);
    }
    const uint64_t read_back = read_back_;
    if (!world_.failed()) Inherit(old_cluster);
    return read_back;
  }

 private:
  void ExpectSettled(std::string_view what) {
    world_.Expect(kHeirsFormMs, what, [this] { return heirs_.Unsettled(true); });
  }

  // Waits for the value that `ask` hands to its callback; nullopt when nothing comes.
  template <typename Answer, typename Ask>
  std::optional<Answer> Await(Ask ask) {
    auto answer = std::make_shared<std::optional<Answer>>();
    ask([answer](Answer given) { *answer = std::move(given); });
    world_.RunUntil(kHeirAnswerMs, [&] { return answer->has_value() ? "" : "no answer"; });
    return std::move(*answer);
  }

  cluster::Node& node() { return heirs_.machine(0).node(); }

  absl::Status Restore(const base::Uuid& old_cluster) {
    using Found = absl::StatusOr<archive::StoredTopicList>;
    world_.store.AnswerAtOnce(true);
    const auto stored = env::Await<Found>(
        [&](auto done) { archive::FindTopicList(world_.store, old_cluster, std::move(done)); });
    world_.store.AnswerAtOnce(false);
    CAIRN_RETURN_IF_ERROR(stored.status());
    for (const archive::ArchivedTopic& topic : stored->list.topics) {
      // A compacted topic is restored by a copy, not by a link: CompareArchivedTable.
      const bool is_copied =
          topic.name.starts_with(kTableTopic) || topic.name.starts_with(broker::kSchemasTopic);
      if (topic.deleted_ms || broker::IsInternalName(topic.name) || is_copied) continue;
      CAIRN_RETURN_IF_ERROR(RestoreTopic(old_cluster, topic));
      ++topics_;
    }
    return absl::OkStatus();
  }

  absl::Status RestoreTopic(const base::Uuid& old_cluster, const archive::ArchivedTopic& old) {
    // The heirs have a topic of this name already.
    const bool renamed = node().DescribeTopic(old.name).ok();
    const broker::LinkedTopic topic{.cluster = node().cluster_id(),
                                    .name = renamed ? old.name + "-restored" : old.name,
                                    .id = env::RandomUuid(world_.dice),
                                    .old_cluster = old_cluster,
                                    .old = old};
    CAIRN_ASSIGN_OR_RETURN(RestoredTopic restored, LinkTopic(world_, topic));
    for (int32_t i = 0; i < old.partition_count; ++i) {
      const GroupId group = cluster::GroupOf(cluster::TopicNumber(old.number), PartitionId(i));
      lost_.history().Know(group, old.name, i);
      partitions_.push_back(
          {.topic = topic.name,
           .number = PartitionId(i),
           .old_group = group,
           .old_folder = archive::ChainFolder(old_cluster, old.folder(), PartitionId(i)),
           .cut = std::move(restored.cuts[static_cast<size_t>(i)]),
           .knows_producers = !renamed});
    }
    const auto made = Await<absl::StatusOr<broker::TopicInfo>>([&](auto done) {
      node().RestoreTopic(topic.name, restored.past, 0, {.local_retention_bytes = 128 << 10},
                          std::move(done));
    });
    return made ? made->status() : absl::UnavailableError("no answer about " + topic.name);
  }

  void Find(const RestoredPartition& one, std::string_view what) {
    world_.Find(base::StrCat(one.topic, "/", one.number.value(), ", restored: ", what));
  }

  void Examine(const RestoredPartition& one) {
    const auto found = node().FindPartition(one.topic, one.number);
    if (!found.ok()) return Find(one, found.status().ToString());
    broker::Partition& partition = **found;
    if (lost_.history().Shown(one.old_group) != one.cut.end.offset) {
      return Find(one, base::StrCat("ends at offset ", one.cut.end.offset.value(), " of ",
                                    lost_.history().Shown(one.old_group).value()));
    }
    const auto start = AwaitStart(partition);
    if (!start.ok())
      return Find(one, base::StrCat("does not know where it begins: ", start.status().ToString()));
    if (*start != one.start()) {
      return Find(one,
                  base::StrCat("begins at offset ", start->value(), ", not ", one.start().value()));
    }
    const std::optional<log::Entry> last = ReadBack(one, partition, one.start());
    if (world_.failed()) return;
    world_.coverage.Judged("restored-partition");
    if (ledger_ != nullptr && one.topic == kKeptTopic) CompareTransactions(one);
    if (last && one.knows_producers) SendAgain(one, partition, *last);
    if (!world_.failed()) GoOn(one, partition);
  }

  // The batches from `at` to the end of the lost partition, which must be consecutive.
  std::vector<log::Entry> ReadAll(const RestoredPartition& one, broker::Partition& partition,
                                  Offset at) {
    std::vector<log::Entry> batches;
    bool is_first = true;  // of the entries: the log may begin within it
    while (at < one.cut.end.offset && !world_.failed()) {
      const auto fetched = partition.ReadNow(at, kReadBackBytes, broker::ReadSource::kDisk);
      if (!fetched.ok()) {
        Find(one, base::StrCat("at offset ", at.value(), ": ", fetched.status().ToString()));
        break;
      }
      if (fetched->entries.empty()) {
        const auto ready =
            Await<absl::Status>([&](auto done) { partition.AwaitRecords(at, std::move(done)); });
        if (!ready || !ready->ok()) Find(one, base::StrCat("nothing comes at ", at.value()));
        continue;
      }
      for (const log::Entry& entry : fetched->entries) {
        const bool follows = is_first
                                 ? entry.header.base_offset <= at && entry.header.end_offset() > at
                                 : entry.header.base_offset == at;
        is_first = false;
        if (!follows) {
          Find(one,
               base::StrCat("offset ", entry.header.base_offset.value(), " follows ", at.value()));
        }
        at = entry.header.end_offset();
        batches.push_back(entry);
      }
    }
    return batches;
  }

  // Compares the records that are read with the lost cluster's committed records. Returns the last
  // batch of an idempotent producer.
  std::optional<log::Entry> ReadBack(const RestoredPartition& one, broker::Partition& partition,
                                     Offset at) {
    std::optional<log::Entry> last;
    for (const log::Entry& entry : ReadAll(one, partition, at)) {
      lost_.history().Archived(one.old_group, entry);
      read_back_ += entry.header.record_count;
      read_bytes_ += entry.size_bytes();
      // A topic under another name has no state of earlier producers.
      const bool is_own =
          lost_.history().Holder(one.old_group, entry.header.base_offset) == one.old_group;
      if (entry.header.producer_id >= 0 && !entry.header.transactional() && is_own) last = entry;
    }
    return last;
  }

  void CompareTransactions(const RestoredPartition& one) {
    const auto found = node().FindPartition(one.topic, one.number, broker::Isolation::kCommitted);
    if (!found.ok()) return Find(one, found.status().ToString());
    world_.coverage.Judged("restored-transactions");
    ledger_->Compare("the restored cluster", {one.topic, one.number.value()}, one.start(),
                     one.cut.end.offset, ReadAll(one, **found, one.start()));
  }

  absl::StatusOr<broker::ProduceResult> Produce(broker::Partition& partition,
                                                const log::Batch& batch) {
    using Answer = absl::StatusOr<broker::ProduceResult>;
    return Await<Answer>(
               [&](auto done) { partition.Produce(batch, std::nullopt, std::move(done)); })
        .value_or(absl::UnavailableError("no answer"));
  }

  void SendAgain(const RestoredPartition& one, broker::Partition& partition,
                 const log::Entry& stored) {
    const log::EntryHeader& header = stored.header;
    const auto result = Produce(partition, {.records = std::string(stored.body()),
                                            .record_count = header.record_count,
                                            .codec = header.codec(),
                                            .base_timestamp_ms = header.base_timestamp_ms,
                                            .max_timestamp_ms = header.max_timestamp_ms,
                                            .producer_id = header.producer_id,
                                            .producer_epoch = header.producer_epoch,
                                            .base_sequence = header.base_sequence});
    world_.coverage.Judged("restored-producer");
    if (result.ok() && result->duplicate && result->base_offset == header.base_offset) return;
    Find(one, base::StrCat("the retry of what is at offset ", header.base_offset.value(), " got ",
                           result.ok() ? base::StrCat("offset ", result->base_offset.value())
                                       : result.status().ToString()));
  }

  void GoOn(const RestoredPartition& one, broker::Partition& partition) {
    log::BatchBuilder builder;
    builder.Add("heir", "", world_.clock.WallMs());
    const auto result = Produce(partition, builder.Take());
    if (result.ok() && result->base_offset == one.cut.end.offset) return;
    Find(one, base::StrCat("the next record got ",
                           result.ok() ? base::StrCat("offset ", result->base_offset.value())
                                       : result.status().ToString()));
  }

  // The heirs inherit the lost cluster's archive, and keep little of each topic. Of a past that
  // restored topics share, they keep as much as the shortest retention needs. The rest must be
  // whole, and begin at its noted start.
  void Inherit(const base::Uuid& old_cluster) {
    world_.store.AnswerAtOnce(true);
    const auto heir = env::Await<absl::StatusOr<base::Uuid>>([&](auto done) {
      archive::MakeHeir(world_.store, old_cluster, node().cluster_id(), std::move(done));
    });
    world_.store.AnswerAtOnce(false);
    if (!heir.ok() || *heir != node().cluster_id()) return world_.Find("the heirs are no heirs");
    for (const RestoredPartition& one : partitions_) {
      if (one.number != PartitionId(0)) continue;
      const auto altered = Await<absl::StatusOr<broker::TopicInfo>>([&](auto done) {
        node().AlterTopic(one.topic, {.retention_bytes = kKeptBytes}, std::nullopt,
                          std::move(done));
      });
      if (!altered || !altered->ok()) return Find(one, "its retention cannot be changed");
    }
    inherited_ms_ = world_.clock.WallMs();
    world_.fabric.RunFor(archive::ChainRetention::kHeirCheckMs / 1000 * kSecond);
    AwaitRetention(old_cluster);
    for (const RestoredPartition& one : partitions_) {
      if (!world_.failed()) ExamineOldest(one);
    }
    if (world_.failed()) return;
    // Restart the heirs, because they cache the records that they have read.
    for (size_t i = 0; i < heirs_.size(); ++i) {
      heirs_.machine(i).Crash(false);
      heirs_.machine(i).Boot();
    }
    ExpectSettled("the heirs are not there again");
    for (const RestoredPartition& one : partitions_) {
      if (!world_.failed()) ExamineRest(one);
    }
  }

  void AwaitRetention(const base::Uuid& old_cluster) {
    const size_t before = ObjectsOf(old_cluster);
    size_t left = before;
    size_t last = 0;
    for (int i = 0; i < kMostLooks && left != last; ++i) {
      last = left;
      world_.fabric.RunFor(kLookSeconds * kSecond);
      left = ObjectsOf(old_cluster);
    }
    world_.Note(base::StrCat("of ", before, " old objects ", left, " are left"));
    if (left != last) return world_.Find("retention does not come to an end");
  }

  // Without the notes of where chains begin, which retention writes.
  size_t ObjectsOf(const base::Uuid& cluster) const {
    const std::string folder = cluster.ToString();
    return static_cast<size_t>(std::ranges::count_if(world_.store.Objects(), [&](const auto& one) {
      return one.first.starts_with(folder) && !archive::ParseStartMarker(one.first);
    }));
  }

  // A node that becomes the leader forgets the archive's start, and then searches it again.
  absl::StatusOr<Offset> AwaitStart(broker::Partition& partition) {
    constexpr int kMostSearches = 3;
    for (int searches = 1;; ++searches) {
      const auto searched = Await<absl::Status>([&](auto done) {
        partition.AwaitPlace(broker::LogPlace::Start(), broker::EndIs::kAny, std::move(done));
      });
      CAIRN_RETURN_IF_ERROR(searched.value_or(absl::UnavailableError("no answer")));
      auto start = partition.Find(broker::LogPlace::Start());
      if (!absl::IsUnavailable(start.status()) || searches == kMostSearches) return start;
    }
  }

  void ExamineRest(const RestoredPartition& one) {
    const auto found = node().FindPartition(one.topic, one.number);
    if (!found.ok()) return Find(one, found.status().ToString());
    broker::Partition& partition = **found;
    const auto start = AwaitStart(partition);
    if (!start.ok())
      return Find(one, base::StrCat("does not know where it begins: ", start.status().ToString()));
    const Offset begin = *start;
    const uint64_t bytes_before = read_bytes_;
    ReadBack(one, partition, begin);
    // Objects hold more bytes than their records, and those of a quiet topic far more.
    uint64_t header_bytes = 0;
    for (const auto& [name, bytes] : world_.store.Objects()) {
      if (archive::ParseObjectName(one.old_folder, name) >= begin)
        header_bytes += log::kStoreHeaderBytes;
    }
    if (!world_.failed() && begin > one.start() && one.cut.deleted_before == Offset() &&
        !IsShared(one) && 2 * (read_bytes_ - bytes_before) + header_bytes < kKeptBytes) {
      Find(one, base::StrCat("retention has left nothing but ", read_bytes_ - bytes_before,
                             " bytes from offset ", begin.value()));
    }
  }

  // Retention removes whole objects, so the oldest one stays only if the rest would be too little.
  void ExamineOldest(const RestoredPartition& one) {
    const auto found = node().FindPartition(one.topic, one.number);
    if (!found.ok()) return Find(one, found.status().ToString());
    broker::Partition& partition = **found;
    std::vector<Offset> starts;
    const auto objects = world_.store.Objects();
    for (const auto& [name, bytes] : objects) {
      if (const auto start = archive::ParseObjectName(one.old_folder, name))
        starts.push_back(*start);
    }
    if (starts.size() < 2) return;
    const auto written_ms =
        WrittenMs(objects, objects.at(archive::ObjectName(one.old_folder, starts[0])));
    if (!written_ms.ok()) return Find(one, written_ms.status().ToString());
    // New objects stay, and so do those that a clock which was ahead makes look new.
    if (*written_ms > inherited_ms_) return;
    const auto log_start = AwaitStart(partition);
    if (!log_start.ok()) return Find(one, log_start.status().ToString());
    const uint64_t bytes_before = read_bytes_;
    ReadBack(one, partition, std::max(starts[1], *log_start));
    world_.coverage.Judged("inherited-retention");
    if (read_bytes_ - bytes_before >= kKeptBytes) {
      Find(one, base::StrCat("retention keeps the inherited object at offset ", starts[0].value(),
                             ", although ", read_bytes_ - bytes_before, " bytes follow it"));
    }
  }

  // Whether another restored topic shares this topic's past.
  bool IsShared(const RestoredPartition& one) const {
    const auto past = [&](const RestoredPartition& of) {
      return lost_.history().Holder(of.old_group, Offset());
    };
    return std::ranges::count_if(partitions_, [&](const RestoredPartition& other) {
             return past(other) == past(one);
           }) > 1;
  }

  World& world_;
  SimCluster& lost_;
  SimCluster& heirs_;
  Ledger* const ledger_;
  size_t topics_ = 0;
  int64_t inherited_ms_ = 0;
  uint64_t read_back_ = 0;  // records
  uint64_t read_bytes_ = 0;
  std::vector<RestoredPartition> partitions_;
};

}  // namespace

uint64_t RestoreInHeirs(SimCluster& lost, SimCluster& heirs, Ledger* ledger) {
  return Restoration(lost, heirs, ledger).Run();
}

}  // namespace cairn::sim

// Restoring without copying: the new topic's part of the archive begins with links to the old one.
#include <algorithm>
#include <utility>

#include "apps/backup/new_topic.h"
#include "apps/backup/restore_work.h"
#include "apps/workers.h"
#include "archive/object_names.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/chain_link.h"
#include "client/client_impl.h"
#include "env/posix.h"
#include "env/random_uuid.h"

namespace cairn::apps {
namespace {

constexpr size_t kLinksAtATime = 16;

using How = TopicWork::How;

class Linking {
 public:
  Linking(Admin& admin, env::ObjectStore& store, bool keep_all, const base::Uuid& target,
          RestoreWork& work)
      : admin_(admin), store_(store), keep_all_(keep_all), target_(target), work_(work) {}

  absl::Status Run() {
    CAIRN_RETURN_IF_ERROR(FindProducersEnd());
    for (size_t i = 0; i < work_.topics.size(); ++i) {
      const TopicWork& topic = work_.topics[i];
      if (topic.refused || topic.how != How::kLink) continue;
      absl::Status linked = Link(topic, work_.PartitionsOf(i));
      if (absl::IsUnavailable(linked)) return linked;
      if (!linked.ok()) work_.Refuse(i, linked);
    }
    return absl::OkStatus();
  }

 private:
  // The cluster must not give out an id that a producer of the lost cluster may have.
  absl::Status FindProducersEnd() {
    if (work_.cluster == target_) return absl::OkStatus();
    for (const PartitionWork& one : work_.partitions) {
      CAIRN_ASSIGN_OR_RETURN(const int64_t end, broker::EndOfLostProducers(one.cut));
      producers_end_ = std::max(producers_end_, end);
    }
    return absl::OkStatus();
  }

  // A failure leaves a few small, unused objects.
  absl::Status Link(const TopicWork& topic, const std::vector<PartitionWork*>& partitions) {
    const broker::LinkedTopic linked{.cluster = target_,
                                     .name = topic.name,
                                     .id = env::RandomUuid(env::SystemRandom()),
                                     .old_cluster = work_.cluster,
                                     .old = topic.archived};
    std::vector<absl::StatusOr<bool>> put(partitions.size(), false);
    const auto write = [&](size_t i) {
      put[i] = broker::LinkPartition(store_, linked, PartitionId(partitions[i]->target.partition),
                                     partitions[i]->cut, env::SystemClock().WallMs());
      return put[i].ok();
    };
    WorkOn(partitions.size(), kLinksAtATime, write, [] {});
    bool has_past = false;
    for (const auto& one : put) {
      CAIRN_RETURN_IF_ERROR(one.status());
      has_past |= *one;
    }
    absl::Status made = Make(topic, linked.id, partitions, has_past);
    if (absl::IsAlreadyExists(made)) {
      // The topic may be ours, if only the answer was lost.
      const auto here = admin_.DescribeTopic(topic.name);
      if (here.ok() && here->id == linked.id.ToString()) made = absl::OkStatus();
    }
    if (!made.ok()) return made;
    for (PartitionWork* one : partitions) one->written = one->chain.records;
    return absl::OkStatus();
  }

  absl::Status Make(const TopicWork& topic, const base::Uuid& id,
                    const std::vector<PartitionWork*>& partitions, bool has_past) {
    NewTopic wanted = NewTopicOf(topic.archived, topic.name, keep_all_);
    for (const PartitionWork* one : partitions) {
      wanted.first_offsets.push_back(one->cut.end.offset.value());
    }
    if (has_past) {
      wanted.past =
          TopicPast{.id = id.ToString(),
                    .restored_from = archive::TopicFolder(work_.cluster, topic.archived.folder()),
                    .foreign_producers_end = producers_end_};
      for (const PartitionWork* one : partitions) {
        wanted.past->deleted_before.push_back(one->cut.deleted_before.value());
      }
    }
    return MakeTopic(admin_, std::move(wanted), work_.notes);
  }

  Admin& admin_;
  env::ObjectStore& store_;
  const bool keep_all_;
  const base::Uuid target_;
  RestoreWork& work_;
  int64_t producers_end_ = 0;
};

}  // namespace

absl::Status ChooseLinked(Admin& admin, RestoreWork& work) {
  for (TopicWork& topic : work.topics) {
    // Compaction needs all records on the disks.
    if (topic.archived.MayLackRecords()) continue;
    const auto here = admin.DescribeTopic(topic.name);
    if (absl::IsNotFound(here.status())) {
      topic.how = How::kLink;
      continue;
    }
    CAIRN_RETURN_IF_ERROR(here.status());
    // Other topics are copied or compared: every cluster has the topic `default`.
    if (here->restored_from == archive::TopicFolder(work.cluster, topic.archived.folder())) {
      topic.how = How::kThere;
    }
  }
  return absl::OkStatus();
}

absl::Status CheckEarlierLinks(Client& client, RestoreWork& work) {
  for (size_t i = 0; i < work.topics.size(); ++i) {
    if (work.topics[i].how != How::kThere) continue;
    for (const PartitionWork* planned : work.PartitionsOf(i)) {
      const backup::RestoreTarget& target = planned->target;
      const auto range = client::DescribeRange(client.impl(), target.topic, target.partition);
      // The original may have got more partitions since.
      if (!absl::IsNotFound(range.status())) CAIRN_RETURN_IF_ERROR(range.status());
      const uint64_t end = range.ok() ? range->high_watermark : 0;
      if (end >= planned->chain.end_offset) continue;
      work.Refuse(
          i, absl::AlreadyExistsError(base::StrCat(
                 "topic '", target.topic, "' was restored up to an earlier time: partition ",
                 target.partition, " ends at offset ", end, ", not at ", planned->chain.end_offset,
                 "; restore it under another name with --as, or delete it")));
      break;
    }
  }
  return absl::OkStatus();
}

absl::Status LinkTopics(Admin& admin, env::ObjectStore& store, bool keep_all,
                        const base::Uuid& into, RestoreWork& work) {
  return Linking(admin, store, keep_all, into, work).Run();
}

}  // namespace cairn::apps

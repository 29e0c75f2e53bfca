#include "sim/operators/restored_topic.h"

#include <algorithm>
#include <utility>

#include "archive/object_names.h"
#include "base/status_macros.h"

namespace cairn::sim {
namespace {

absl::StatusOr<RestoredTopic> Link(World& world, const broker::LinkedTopic& topic) {
  RestoredTopic restored;
  broker::TopicPast& past = restored.past;
  bool linked = false;
  for (int32_t i = 0; i < topic.old.partition_count; ++i) {
    const PartitionId partition(i);
    CAIRN_ASSIGN_OR_RETURN(
        broker::ChainCut cut,
        broker::CutChain(world.store,
                         archive::ChainFolder(topic.old_cluster, topic.old.folder(), partition),
                         std::nullopt));
    CAIRN_ASSIGN_OR_RETURN(const bool has_past, broker::LinkPartition(world.store, topic, partition,
                                                                      cut, world.clock.WallMs()));
    if (topic.cluster != topic.old_cluster) {
      CAIRN_ASSIGN_OR_RETURN(const int64_t end, broker::EndOfLostProducers(cut));
      past.foreign_producers_end = std::max(past.foreign_producers_end, end);
    }
    past.first_offsets.push_back(cut.end.offset);
    past.deleted_before.push_back(cut.deleted_before);
    linked |= has_past;
    restored.cuts.push_back(std::move(cut));
  }
  if (!linked) {
    past.foreign_producers_end = 0;
    past.deleted_before.clear();
    return restored;
  }
  past.id = topic.id;
  past.restored_from = archive::TopicFolder(topic.old_cluster, topic.old.folder());
  return restored;
}

}  // namespace

absl::StatusOr<RestoredTopic> LinkTopic(World& world, const broker::LinkedTopic& topic) {
  world.store.AnswerAtOnce(true);
  auto restored = Link(world, topic);
  world.store.AnswerAtOnce(false);
  return restored;
}

}  // namespace cairn::sim

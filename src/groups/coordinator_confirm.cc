// A commit without a member names its topic, and a node with outdated metadata would store it for a
// deleted topic of that name. No rebalance would correct that, so the coordinator confirms the
// topics first (docs/adr/0088).
#include <algorithm>
#include <utility>

#include "groups/coordinator.h"
#include "groups/share/share_group.h"

namespace cairn::groups {
namespace {

// True if the offsets look like the progress of a running consumer, and not like a reset: the group
// has an offset in each of their topics, and none moves back.
bool ContinuesStoredOffsets(const GroupTable::Entry* entry,
                            const std::vector<CommittedOffset>& offsets) {
  if (entry == nullptr) return false;
  return std::ranges::all_of(offsets, [entry](const CommittedOffset& offset) {
    const auto same = entry->offsets.find({offset.topic, offset.partition});
    if (same != entry->offsets.end()) {
      return same->second.topic_id == offset.topic_id && same->second.offset <= offset.offset;
    }
    const auto first = entry->offsets.lower_bound({offset.topic, 0});
    return first != entry->offsets.end() && first->second.topic_id == offset.topic_id;
  });
}

}  // namespace

void Coordinator::ConfirmTopics(const std::string& group, const MemberRef& who,
                                std::vector<CommittedOffset> offsets, Confirmed done) {
  const TopicCatalog& topics = dependencies_.topics;
  const auto is_proven = [&topics](const CommittedOffset& offset) {
    return topics.IsEpochOfTopic(offset.topic, offset.topic_id, offset.partition, offset.epoch);
  };
  if (!who.member.empty() || std::ranges::all_of(offsets, is_proven)) {
    return done(std::move(offsets), ErrorCode::kNone);
  }

  barrier_.Await([this, group, waiting = std::move(offsets),
                  then = std::move(done)](bool is_confirmed) mutable {
    if (ended()) return then({}, ended_with_);

    const bool are_current = std::ranges::all_of(waiting, [this](const CommittedOffset& offset) {
      const std::optional<KnownTopic> topic = dependencies_.topics.Find(offset.topic);
      return topic && topic->id == offset.topic_id;
    });
    // Consumers continue without a controller.
    const bool may_store =
        is_confirmed ? are_current : ContinuesStoredOffsets(table_.Find(group), waiting);
    // The client repeats its request, whose names are then looked up again.
    if (!may_store) return then({}, ErrorCode::kCoordinatorLoading);
    then(std::move(waiting), ErrorCode::kNone);
  });
}

void Coordinator::ResetQueue(const std::string& group, const base::PoolUser& user,
                             std::vector<CommittedOffset> offsets, bool ignores_workers,
                             Done done) {
  const auto workers =
      ignores_workers ? ShareGroup::Workers::kIgnored : ShareGroup::Workers::kForbidden;
  auto reset = [this, group, user, workers, then = std::move(done)](
                   std::vector<CommittedOffset> confirmed, ErrorCode error) mutable {
    if (error != ErrorCode::kNone) return then(error);
    OpenShareGroup(group, user,
                   [workers, starts = std::move(confirmed), answer = std::move(then)](
                       ShareGroup* queue, ErrorCode failed) mutable {
                     if (queue == nullptr) return answer(failed);
                     queue->Reset(std::move(starts), std::move(answer), workers);
                   });
  };
  ConfirmTopics(group, {}, std::move(offsets), std::move(reset));
}

}  // namespace cairn::groups

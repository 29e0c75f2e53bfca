#include "cluster/plan/identity/producer_ids.h"

#include <algorithm>
#include <variant>

#include "cluster/plan/commands/features.h"

namespace cairn::cluster {
namespace {

// More IDs than a cluster gives out or skips while it keeps the state of one producer.
constexpr int64_t kOwnProducerIds = int64_t{1} << 36;

}  // namespace

// An upgraded cluster waits for the committed level, because a base would prevent its rollback. One
// without IDs cannot wait: it may be the destination of a restore. Its level proves nothing,
// because its first transaction commits a low one.
bool UsesProducerBase(const Metadata& metadata) {
  if (HasProducerBase(metadata) || metadata.feature_level >= feature::kProducerBase.level)
    return true;
  return metadata.next_producer_id == 0 && Has(metadata, feature::kProducerBase);
}

bool NeedsProducerBase(const Metadata& metadata, const Command& command) {
  const auto* const topic = std::get_if<CreateTopic>(&command);
  const bool concerns_ids = std::holds_alternative<AllocateProducerIds>(command) ||
                            (topic != nullptr && topic->foreign_producers_end != 0);
  return concerns_ids && !HasProducerBase(metadata) && UsesProducerBase(metadata);
}

SetProducerBase ChooseProducerBase(const Metadata& metadata, uint64_t random) {
  const int64_t lowest = std::max(kLowestProducerBase, metadata.next_producer_id);
  // A restore before the upgrade may have moved the IDs beyond the limit.
  const int64_t choices = std::max(kProducerBaseLimit - lowest, kLowestProducerBase);
  const auto offset = static_cast<int64_t>(random % static_cast<uint64_t>(choices));
  return {.base = std::min(lowest, kMaxForeignProducers - offset) + offset};
}

AllocateProducerIds ChooseProducerIdSkip(uint64_t random) {
  constexpr int64_t kLeast = kMaxProducerIdSkip / 2;
  return {.count = kLeast + static_cast<int64_t>(random % kLeast)};
}

bool HasIssued(const Metadata& metadata, int64_t producer_id) {
  return producer_id >= 0 && producer_id < metadata.next_producer_id &&
         !metadata.foreign_producers.Contains(producer_id) &&
         !metadata.skipped_producers.Contains(producer_id);
}

bool IsForeignProducer(const Metadata& metadata, int64_t producer_id) {
  if (producer_id < metadata.next_producer_id) return !HasIssued(metadata, producer_id);
  return HasProducerBase(metadata) && producer_id - metadata.next_producer_id >= kOwnProducerIds;
}

}  // namespace cairn::cluster

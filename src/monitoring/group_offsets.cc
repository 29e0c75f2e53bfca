#include "monitoring/group_offsets.h"

#include <algorithm>

namespace cairn::monitoring {

std::optional<int64_t> KnownEnd(const cluster::Node& node, std::string_view topic,
                                int32_t partition) {
  // Other nodes are not asked, because a scrape may have thousands of partitions.
  const auto view = node.metadata();
  const cluster::Topic* const known = view->metadata.FindTopic(topic);
  const auto number = static_cast<size_t>(partition);
  if (known == nullptr || partition < 0 || number >= known->partitions.size()) return std::nullopt;
  const auto& replicas = known->partitions[number].replicas;
  if (std::ranges::find(replicas, node.id()) == replicas.end()) return std::nullopt;
  const auto found = node.FindPartition(topic, PartitionId(partition));
  if (!found.ok()) return std::nullopt;
  const auto end = (*found)->Find(broker::LogPlace::End());
  if (!end.ok()) return std::nullopt;
  return static_cast<int64_t>(end->value());
}

std::optional<int64_t> LagOf(int64_t committed, std::optional<int64_t> end) {
  if (!end || *end < committed) return std::nullopt;
  return *end - committed;
}

std::vector<groups::CommittedOffset> CurrentOffsets(const cluster::Node& node,
                                                    std::vector<groups::CommittedOffset> offsets) {
  const auto view = node.metadata();
  std::erase_if(offsets, [&](const groups::CommittedOffset& offset) {
    const cluster::Topic* topic = view->metadata.FindTopic(offset.topic);
    return topic == nullptr || topic->id != offset.topic_id;
  });
  return offsets;
}

}  // namespace cairn::monitoring

#include "monitoring/group_offsets.h"

#include <set>

#include "kafka/subscription.h"

namespace cairn::monitoring {

GroupOffsets CurrentOffsets(const cluster::Node& node, std::string_view protocol_type,
                            const std::vector<groups::CommittedOffset>& offsets,
                            const std::vector<std::string>& assignments) {
  const auto view = node.metadata();
  GroupOffsets current;
  std::set<const cluster::Topic*> committed_topics;
  for (const groups::CommittedOffset& offset : offsets) {
    const cluster::Topic* topic = view->metadata.FindTopic(offset.topic);
    if (topic == nullptr || topic->id != offset.topic_id) continue;
    current[{offset.topic, offset.partition}] = offset.offset;
    committed_topics.insert(topic);
  }

  bool has_assignment = false;
  for (const std::string& bytes : assignments) {
    // Members write the assignments, so these may be any bytes and name any partition.
    const auto assignment = kafka::DecodeAssignment(bytes);
    if (!assignment.ok()) continue;
    for (const kafka::TopicPartitions& assigned : *assignment) {
      const cluster::Topic* topic = view->metadata.FindTopic(assigned.topic);
      for (const int32_t partition : assigned.partitions) {
        if (topic == nullptr || static_cast<size_t>(partition) >= topic->partitions.size())
          continue;
        current.try_emplace({assigned.topic, partition});
        has_assignment = true;
      }
    }
  }

  // A group that never had members may read any subset of the partitions.
  if (has_assignment || protocol_type != kafka::kConsumerProtocol) return current;
  for (const cluster::Topic* topic : committed_topics) {
    for (size_t partition = 0; partition < topic->partitions.size(); ++partition) {
      current.try_emplace({topic->name, static_cast<int32_t>(partition)});
    }
  }
  return current;
}

void SetQueueRanges(const rpc::LogRanges& ranges, std::vector<groups::QueuePartition>& partitions) {
  for (groups::QueuePartition& one : partitions) {
    const auto range = ranges.find({one.topic, one.partition});
    if (range != ranges.end()) one.SetRange(range->second);
  }
}

}  // namespace cairn::monitoring

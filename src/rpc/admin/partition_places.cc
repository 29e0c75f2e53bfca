#include "rpc/admin/partition_places.h"

#include <algorithm>

#include "base/status_macros.h"

namespace cairn::rpc {

using groups::FindOffsetsCall;

absl::StatusOr<std::vector<FindOffsetsCall::Place>> PlacesOf(
    const ServiceContext& context, const std::string& topic,
    const google::protobuf::RepeatedField<int32_t>& partitions) {
  CAIRN_ASSIGN_OR_RETURN(const broker::TopicInfo info, context.broker.DescribeTopic(topic));
  std::vector<FindOffsetsCall::Place> places;
  for (const int32_t partition : partitions) {
    CAIRN_RETURN_IF_ERROR(context.broker.FindPartition(topic, PartitionId(partition)).status());
    const FindOffsetsCall::Place place{topic, partition};
    if (!std::ranges::contains(places, place)) places.push_back(place);
  }
  for (int32_t partition = 0; partitions.empty() && partition < info.partition_count; ++partition) {
    places.push_back({topic, partition});
  }
  return places;
}

}  // namespace cairn::rpc

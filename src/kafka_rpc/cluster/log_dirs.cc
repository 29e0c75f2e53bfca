// DescribeLogDirs: what the replicas on this node take of its disk.
#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "kafka_rpc/handlers.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::DescribeLogDirsRequest;
using kafka::DescribeLogDirsResponse;
using kafka::ErrorCode;

bool IsAsked(const DescribeLogDirsRequest& request, std::string_view topic, int32_t partition) {
  if (!request.topics) return true;
  return std::ranges::any_of(*request.topics, [&](const DescribeLogDirsRequest::Topic& asked) {
    return asked.name == topic && std::ranges::contains(asked.partitions, partition);
  });
}

DescribeLogDirsResponse::Partition Measure(const broker::HostedReplica& hosted, int32_t partition) {
  DescribeLogDirsResponse::Partition result{.partition = partition};
  if (hosted.replica == nullptr) return result;  // it could not be opened
  const auto log = hosted.log();
  result.size_bytes = static_cast<int64_t>(log->size_bytes());
  const Offset committed = hosted.partition->high_watermark();
  const Offset end = log->end_offset();
  if (committed > end) result.lag = static_cast<int64_t>(committed.value() - end.value());
  return result;
}

void MeasureDisk(const cluster::Node& node, DescribeLogDirsResponse::Result& directory) {
  const auto free = node.FreeDiskBytes();
  const auto used = node.UsedDiskBytes();
  if (!free.ok() || !used.ok()) {
    directory.error = Code(ErrorCode::kStorageError);
    return;
  }
  directory.usable_bytes = static_cast<int64_t>(*free);
  directory.total_bytes = static_cast<int64_t>(*free + *used);
}

}  // namespace

void Handle(const Services& services, const CallPtr& call, kafka::DescribeLogDirsRequest request) {
  if (!call->Permits()) {
    return call->Answer(DescribeLogDirsResponse{.error = Code(ErrorCode::kClusterNotPermitted)});
  }
  const bool queued = services.workers.Submit([&services, call, request = std::move(request)] {
    const auto view = services.node.metadata();
    std::map<std::string_view, std::vector<DescribeLogDirsResponse::Partition>> topics;
    for (const auto& hosted : services.node.host().All()) {
      const cluster::Topic* topic = view->metadata.FindTopic(cluster::TopicOf(hosted->spec.group));
      const int32_t partition = cluster::PartitionOf(hosted->spec.group).value();
      if (topic == nullptr || !IsAsked(request, topic->name, partition)) continue;
      topics[topic->name].push_back(Measure(*hosted, partition));
    }
    DescribeLogDirsResponse response;
    DescribeLogDirsResponse::Result& directory = response.results.emplace_back();
    directory.directory = services.node.broker_options().data_dir;
    MeasureDisk(services.node, directory);
    const cluster::NodeInfo* const self = view->metadata.FindNode(services.node.id());
    directory.is_cordoned = self != nullptr && self->state == cluster::NodeState::kDraining;
    for (auto& [name, partitions] : topics) {
      std::ranges::sort(partitions, {}, &DescribeLogDirsResponse::Partition::partition);
      directory.topics.push_back({.name = name, .partitions = std::move(partitions)});
    }
    call->Answer(response);
  });
  if (!queued) call->Refuse("too many requests are waiting for the disk");
}

}  // namespace cairn::kafka_rpc

// DescribeTopicPartitions: what Metadata says of topics, page by page in the order of their names.
#include <algorithm>
#include <set>
#include <string_view>

#include "broker/internal_topic.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/topics/cluster_view.h"
#include "operations/authorized_operations.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::DescribeTopicPartitionsRequest;
using kafka::DescribeTopicPartitionsResponse;
using kafka::ErrorCode;

// Kafka's default.
constexpr int32_t kMaxPartitionsOfPage = 2000;

// One answer. What the response borrows lives in it.
class PartitionPage {
 public:
  PartitionPage(const Services& services, const Call& call,
                const DescribeTopicPartitionsRequest& request)
      : call_(call),
        cluster_(services, call),
        first_(request.cursor.value_or(kafka::PartitionCursor())),
        room_(static_cast<size_t>(std::clamp(request.max_partitions, 1, kMaxPartitionsOfPage))) {
    std::set<std::string_view> names;
    for (const auto& topic : request.topics) names.insert(topic.name);
    const bool lacks_cursor = request.cursor && !names.empty() && !names.contains(first_.topic);
    if (lacks_cursor || first_.partition < 0) {
      // The response has no error of its own.
      if (names.empty()) names.insert(first_.topic);
      for (const std::string_view name : names) AddError(name, ErrorCode::kInvalidRequest);
    } else if (names.empty()) {
      AddAll();
    } else {
      AddNamed(names);
    }
  }

  const DescribeTopicPartitionsResponse& response() const { return response_; }

 private:
  void AddAll() {
    const cluster::Metadata& metadata = cluster_.metadata();
    for (const auto& [name, number] : metadata.topic_names) {
      if (name < first_.topic || !call_.client().May(operations::kListTopics, name)) continue;
      AddTopic(metadata.topics.at(number));
      if (response_.next_cursor) return;
    }
  }

  void AddNamed(const std::set<std::string_view>& names) {
    for (auto name = names.lower_bound(first_.topic); name != names.end(); ++name) {
      const cluster::Topic* const topic = cluster_.metadata().FindTopic(*name);
      if (!call_.Permits(*name)) {
        AddError(*name, ErrorCode::kTopicNotPermitted);
      } else if (topic != nullptr) {
        AddTopic(*topic);
      } else {
        AddError(*name, broker::ValidateTopicName(*name).ok() ? ErrorCode::kUnknownTopicOrPartition
                                                              : ErrorCode::kInvalidTopic);
      }
      if (response_.next_cursor) return;
    }
  }

  void AddError(std::string_view name, ErrorCode error) {
    response_.topics.push_back({.error = Code(error), .name = name});
  }

  // Sets the next cursor if the page is full before the topic's end.
  void AddTopic(const cluster::Topic& topic) {
    if (room_ == 0) {
      response_.next_cursor = {.topic = topic.name};
      return;
    }
    DescribeTopicPartitionsResponse::Topic& row = response_.topics.emplace_back();
    row.name = topic.name;
    row.topic_id = topic.id;
    row.internal = broker::IsInternalName(topic.name);
    row.operations =
        AuthorizedOperations(call_.client(), security::AclResource::kTopic, topic.name);
    size_t next = topic.name == first_.topic ? static_cast<size_t>(first_.partition) : 0;
    for (; next < topic.partitions.size() && room_ > 0; ++next, --room_) {
      DescribeTopicPartitionsResponse::Partition& partition = row.partitions.emplace_back();
      cluster_.DescribePartition(topic, next, partition);
      // Raft elects no replica that lacks committed records.
      partition.eligible.emplace();
      partition.last_eligible.emplace();
    }
    if (next < topic.partitions.size()) {
      response_.next_cursor = {.topic = topic.name, .partition = static_cast<int32_t>(next)};
    }
  }

  const Call& call_;
  ClusterView cluster_;
  const kafka::PartitionCursor first_;
  size_t room_;  // for partitions
  DescribeTopicPartitionsResponse response_;
};

}  // namespace

void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeTopicPartitionsRequest& request) {
  call->Answer(PartitionPage(services, *call, request).response());
}

}  // namespace cairn::kafka_rpc

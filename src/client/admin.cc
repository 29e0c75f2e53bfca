// The part of Admin for topics. The files admin_*.cc have the other subjects.
#include "cairn/admin.h"

#include <grpcpp/channel.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "cairn/v1/admin.grpc.pb.h"
#include "client/any_node_call.h"

namespace cairn {

using client::AskAnyNode;
using AdminStub = v1::Admin::Stub;

namespace {

void ToProto(const TopicSettings& from, v1::TopicSettings& to) {
  if (from.retention_bytes) to.set_retention_bytes(*from.retention_bytes);
  if (from.retention_ms) to.set_retention_ms(*from.retention_ms);
  if (from.segment_bytes) to.set_segment_bytes(*from.segment_bytes);
  if (from.segment_ms) to.set_segment_ms(*from.segment_ms);
  if (from.max_record_bytes) to.set_max_record_bytes(*from.max_record_bytes);
  if (from.max_batch_bytes) to.set_max_batch_bytes(*from.max_batch_bytes);
  if (from.local_retention_bytes) to.set_local_retention_bytes(*from.local_retention_bytes);
  if (from.local_retention_ms) to.set_local_retention_ms(*from.local_retention_ms);
  if (from.cleanup_policy) {
    to.set_cleanup_policy(static_cast<v1::CleanupPolicy>(*from.cleanup_policy));
  }
  to.mutable_kafka_configs()->insert(from.kafka_configs.begin(), from.kafka_configs.end());
  for (const std::string& name : from.use_default) to.add_use_default(name);
}

TopicInfo FromProto(const v1::Topic& from) {
  TopicInfo topic{.name = from.name(),
                  .id = from.id(),
                  .partition_count = from.partition_count(),
                  .replication_factor = from.replication_factor(),
                  .settings = {},
                  .created_ms = from.created_ms(),
                  .partitions = {},
                  .restored_from = from.restored_from()};
  const v1::TopicSettings& settings = from.settings();
  if (settings.has_retention_bytes()) topic.settings.retention_bytes = settings.retention_bytes();
  if (settings.has_retention_ms()) topic.settings.retention_ms = settings.retention_ms();
  if (settings.has_segment_bytes()) topic.settings.segment_bytes = settings.segment_bytes();
  if (settings.has_segment_ms()) topic.settings.segment_ms = settings.segment_ms();
  if (settings.has_max_record_bytes())
    topic.settings.max_record_bytes = settings.max_record_bytes();
  if (settings.has_max_batch_bytes()) topic.settings.max_batch_bytes = settings.max_batch_bytes();
  if (settings.has_local_retention_bytes()) {
    topic.settings.local_retention_bytes = settings.local_retention_bytes();
  }
  if (settings.has_local_retention_ms()) {
    topic.settings.local_retention_ms = settings.local_retention_ms();
  }
  if (settings.has_cleanup_policy()) {
    topic.settings.cleanup_policy = static_cast<CleanupPolicy>(settings.cleanup_policy());
  }
  for (const auto& config : settings.kafka_configs()) {
    topic.settings.kafka_configs[config.first] = config.second;
  }
  topic.inherited_settings.assign(from.inherited_settings().begin(),
                                  from.inherited_settings().end());
  topic.settings_hidden = from.settings_hidden();
  for (const v1::Partition& partition : from.partitions()) {
    topic.partitions.push_back(
        {.partition = partition.partition(),
         .log_start = partition.log_start(),
         .high_watermark = partition.high_watermark(),
         .error = partition.error(),
         .leader = partition.leader(),
         .replicas = {partition.replicas().begin(), partition.replicas().end()}});
    if (partition.has_last_stable_offset())
      topic.partitions.back().last_stable_offset = partition.last_stable_offset();
    for (const v1::OffsetGap& gap : partition.gaps())
      topic.partitions.back().gaps.push_back({gap.first(), gap.end()});
  }
  return topic;
}

// The topic after a request with `requested`. An older server ignores the fields it does not know.
absl::StatusOr<TopicInfo> ChangedTopic(const v1::Topic& topic, const TopicSettings& requested) {
  const bool needs_support = !requested.kafka_configs.empty() || !requested.use_default.empty();
  if (!needs_support || topic.supports_kafka_configs()) return FromProto(topic);
  return absl::UnimplementedError(
      "the server is too old to set Kafka configs or reset settings; it has applied the rest of "
      "the request");
}

}  // namespace

Admin::Admin(std::shared_ptr<Client> client) : client_(std::move(client)) {}

absl::StatusOr<TopicInfo> Admin::CreateTopic(const NewTopic& topic) {
  v1::CreateTopicRequest request;
  request.set_name(topic.name);
  request.set_partition_count(topic.partition_count);
  request.set_replication_factor(topic.replication_factor);
  ToProto(topic.settings, *request.mutable_settings());
  request.mutable_first_offsets()->Add(topic.first_offsets.begin(), topic.first_offsets.end());
  if (topic.past) {
    v1::TopicPast& past = *request.mutable_past();
    past.set_id(topic.past->id);
    past.set_restored_from(topic.past->restored_from);
    past.set_foreign_producers_end(topic.past->foreign_producers_end);
    past.mutable_deleted_before()->Add(topic.past->deleted_before.begin(),
                                       topic.past->deleted_before.end());
    for (const auto& [partition, gaps] : topic.past->gaps) {
      for (const OffsetGap& gap : gaps) {
        v1::TopicPast::Gap& added = *past.add_gaps();
        added.set_partition(partition);
        added.mutable_offsets()->set_first(gap.first);
        added.mutable_offsets()->set_end(gap.end);
      }
    }
  }
  request.mutable_restored_ends()->Add(topic.restored_ends.begin(), topic.restored_ends.end());
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client_->impl(), &AdminStub::CreateTopic, request));
  return ChangedTopic(response.topic(), topic.settings);
}

absl::StatusOr<std::vector<TopicInfo>> Admin::ListTopics() {
  CAIRN_ASSIGN_OR_RETURN(const auto response, AskAnyNode(client_->impl(), &AdminStub::ListTopics,
                                                         v1::ListTopicsRequest()));
  std::vector<TopicInfo> topics;
  topics.reserve(static_cast<size_t>(response.topics_size()));
  for (const v1::Topic& topic : response.topics()) topics.push_back(FromProto(topic));
  return topics;
}

absl::StatusOr<TopicInfo> Admin::DescribeTopic(const std::string& name) {
  v1::DescribeTopicRequest request;
  request.set_name(name);
  CAIRN_ASSIGN_OR_RETURN(const auto response, AskAnyNode(client_->impl(), &AdminStub::DescribeTopic,
                                                         request, client::Repeatable::kYes));
  client_->impl().brokers().Learn(name, response);
  return FromProto(response.topic());
}

absl::StatusOr<TopicInfo> Admin::AlterTopic(const std::string& name, const TopicSettings& change,
                                            std::optional<int32_t> replication_factor) {
  return AlterTopic(name, change, replication_factor, std::nullopt);
}

absl::StatusOr<TopicInfo> Admin::AlterTopic(const std::string& name, const TopicSettings& change,
                                            std::optional<int32_t> replication_factor,
                                            std::optional<int32_t> partition_count) {
  v1::AlterTopicRequest request;
  request.set_name(name);
  ToProto(change, *request.mutable_settings());
  if (replication_factor) request.set_replication_factor(*replication_factor);
  if (partition_count) request.set_partition_count(*partition_count);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client_->impl(), &AdminStub::AlterTopic, request));
  // An older server ignores the field.
  if (response.topic().partition_count() < partition_count.value_or(0)) {
    return absl::UnimplementedError("the server is too old to add partitions to a topic");
  }
  return ChangedTopic(response.topic(), change);
}

absl::StatusOr<TopicInfo> Admin::AddPartitions(const std::string& name, int32_t partition_count) {
  return AlterTopic(name, {}, std::nullopt, partition_count);
}

absl::Status Admin::DeleteTopic(const std::string& name) {
  v1::DeleteTopicRequest request;
  request.set_name(name);
  return AskAnyNode(client_->impl(), &AdminStub::DeleteTopic, request).status();
}

absl::StatusOr<std::map<int32_t, uint64_t>> Admin::DeleteRecords(const RecordDeletion& deletion) {
  v1::DeleteRecordsRequest request;
  request.set_topic(deletion.topic);
  request.mutable_partitions()->Add(deletion.partitions.begin(), deletion.partitions.end());
  switch (deletion.before) {
    case RecordDeletion::Before::kOffset:
      request.set_offset(static_cast<uint64_t>(deletion.value));
      break;
    case RecordDeletion::Before::kTimestamp:
      request.set_timestamp_ms(deletion.value);
      break;
    case RecordDeletion::Before::kLast:
      request.set_last(static_cast<uint64_t>(deletion.value));
      break;
  }
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client_->impl(), &AdminStub::DeleteRecords, request));
  std::map<int32_t, uint64_t> starts;
  for (const v1::PartitionStart& row : response.partitions()) {
    starts[row.partition()] = row.log_start();
  }
  return starts;
}

}  // namespace cairn

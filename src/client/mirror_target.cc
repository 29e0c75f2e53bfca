#include "client/mirror_target.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>

#include <algorithm>
#include <chrono>
#include <set>

#include "base/crc32c.h"
#include "base/escaped_name.h"
#include "base/json_bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "broker/batch_rules.h"
#include "broker/record_limit.h"
#include "broker/topic_setting_table.h"
#include "cairn/v1/admin.grpc.pb.h"
#include "cairn/v1/groups.grpc.pb.h"
#include "cairn/v1/transactions.grpc.pb.h"
#include "client/any_node_call.h"
#include "log/v1/log.grpc.pb.h"

namespace cairn::client {
namespace {

using AdminCalls = v1::Admin::Stub;
using GroupCalls = v1::Groups::Stub;

// A node that hangs must not delay the partitions of the other nodes for long.
constexpr auto kOneNodeTimeout = std::chrono::seconds(5);
constexpr size_t kMaxGroupMetadataBytes = 4096;  // as in groups.proto

absl::StatusOr<broker::TopicInfo> InfoOf(const v1::Topic& topic) {
  broker::TopicInfo info{.name = topic.name(),
                         .partition_count = topic.partition_count(),
                         .replication_factor = topic.replication_factor(),
                         .created_ms = topic.created_ms()};
  CAIRN_ASSIGN_OR_RETURN(info.id, base::Uuid::Parse(topic.id()));
  const v1::TopicSettings& settings = topic.settings();
  const google::protobuf::Reflection& fields = *v1::TopicSettings::GetReflection();
  for (const broker::TopicSetting& setting : broker::kTopicSettings) {
    const auto* field = v1::TopicSettings::descriptor()->FindFieldByName(std::string(setting.name));
    // A setting without a field is among the Kafka configs.
    if (field == nullptr || !fields.HasField(settings, field)) continue;
    info.settings.*setting.value = setting.unit == broker::SettingUnit::kPolicy
                                       ? fields.GetEnumValue(settings, field)
                                       : fields.GetInt64(settings, field);
  }
  for (const auto& config : settings.kafka_configs()) {
    info.settings.kept[config.first] = config.second;
  }
  if (!settings.has_mirror()) return info;
  const v1::TopicMirror& mirror = settings.mirror();
  info.settings.mirror = broker::SharedMirror(
      {.source_address = mirror.source_address(),
       .source_cluster_id = mirror.source_cluster_id(),
       .source_topic_id = mirror.source_topic_id(),
       .promoted_ends = {mirror.promoted_ends().begin(), mirror.promoted_ends().end()},
       .back_producer_id = mirror.has_back_producer_id() ? mirror.back_producer_id() : -1,
       .epoch = mirror.epoch(),
       .keeps_all = mirror.keeps_all()});
  return info;
}

void WriteChange(const MirrorTarget::Change& change, v1::TopicSettings& to) {
  to.mutable_kafka_configs()->insert(change.kafka_configs.begin(), change.kafka_configs.end());
  const auto limit = change.kafka_configs.find(std::string(broker::kRecordLimit));
  if (limit != change.kafka_configs.end()) {
    to.mutable_kafka_configs()->erase(limit->first);
    to.set_max_record_bytes(broker::ParseRecordLimit(limit->second).value_or(0));
    // A limit that equals the default stays unset, because a set one also binds Kafka clients.
    to.add_use_default(limit->first);
  }
  const auto batch_limit = change.kafka_configs.find(std::string(broker::kNativeBatchLimit));
  if (batch_limit != change.kafka_configs.end()) {
    to.mutable_kafka_configs()->erase(batch_limit->first);
    to.set_max_batch_bytes(broker::ParseRecordLimit(batch_limit->second).value_or(0));
    to.add_use_default(std::string(broker::kKafkaBatchLimit));
  }
  if (!change.mirror) return;
  const broker::TopicMirror& from = *change.mirror;
  v1::TopicMirror& mirror = *to.mutable_mirror();
  mirror.set_source_address(from.source_address);
  mirror.set_source_cluster_id(from.source_cluster_id);
  mirror.set_source_topic_id(from.source_topic_id);
  mirror.mutable_promoted_ends()->Add(from.promoted_ends.begin(), from.promoted_ends.end());
  if (from.back_producer_id >= 0) mirror.set_back_producer_id(from.back_producer_id);
  mirror.set_epoch(from.epoch);
  mirror.set_keeps_all(from.keeps_all);
}

absl::Status TooOldForMirrors() {
  return absl::UnimplementedError("mirror topics require cairn 0.4 or later on every node");
}

// The topic as any node describes it, and as each of its reachable leaders does.
absl::StatusOr<std::vector<v1::DescribeTopicResponse>> AskLeaders(const Client::Impl& client,
                                                                  const std::string& topic) {
  v1::DescribeTopicRequest request;
  request.set_name(topic);
  CAIRN_ASSIGN_OR_RETURN(const auto first, AskAnyNode(client, &AdminCalls::DescribeTopic, request));
  client.brokers().Learn(topic, first);
  std::vector<v1::DescribeTopicResponse> views = {first};
  std::set<int32_t> asked = {0, first.node()};
  for (const v1::Partition& row : first.topic().partitions()) {
    if (!asked.insert(row.leader()).second) continue;
    v1::DescribeTopicResponse response;
    const absl::Status status = CallBroker(client, client.brokers().Leader(topic, row.partition()),
                                           BindCall(&AdminCalls::DescribeTopic, request, response),
                                           std::chrono::system_clock::now() + kOneNodeTimeout);
    // The partitions of a leader that does not answer stay unknown.
    if (status.ok()) views.push_back(std::move(response));
  }
  return views;
}

}  // namespace

absl::StatusOr<std::vector<broker::TopicInfo>> MirrorTarget::ListTopics() const {
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client(), &AdminCalls::ListTopics, v1::ListTopicsRequest()));
  std::vector<broker::TopicInfo> topics;
  for (const v1::Topic& topic : response.topics()) {
    // An older node would create an ordinary topic.
    if (!topic.supports_kafka_configs()) return TooOldForMirrors();
    CAIRN_ASSIGN_OR_RETURN(topics.emplace_back(), InfoOf(topic));
  }
  return topics;
}

absl::StatusOr<broker::TopicInfo> MirrorTarget::CreateTopic(
    const std::string& name, const std::vector<uint64_t>& first_offsets,
    const Change& change) const {
  v1::CreateTopicRequest request;
  request.set_name(name);
  request.mutable_first_offsets()->Add(first_offsets.begin(), first_offsets.end());
  WriteChange(change, *request.mutable_settings());
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client(), &AdminCalls::CreateTopic, request));
  if (!response.topic().settings().has_mirror()) return TooOldForMirrors();
  return InfoOf(response.topic());
}

absl::StatusOr<broker::TopicInfo> MirrorTarget::AlterTopic(const std::string& name,
                                                           const Change& change) const {
  v1::AlterTopicRequest request;
  request.set_name(name);
  if (change.partition_count) request.set_partition_count(*change.partition_count);
  WriteChange(change, *request.mutable_settings());
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client(), &AdminCalls::AlterTopic, request));
  if (!response.topic().settings().has_mirror()) return TooOldForMirrors();
  return InfoOf(response.topic());
}

absl::StatusOr<bool> MirrorTarget::IsPromotedEverywhere(const std::string& name) const {
  CAIRN_ASSIGN_OR_RETURN(const auto views, AskLeaders(client(), name));
  return std::ranges::all_of(views, [](const v1::DescribeTopicResponse& view) {
    return view.topic().settings().mirror().promoted_ends_size() > 0;
  });
}

absl::Status MirrorTarget::DeleteBefore(const std::string& topic, int32_t partition,
                                        uint64_t offset) const {
  v1::DeleteRecordsRequest request;
  request.set_topic(topic);
  request.add_partitions(partition);
  request.set_offset(offset);
  return AskAnyNode(client(), &AdminCalls::DeleteRecords, request).status();
}

std::vector<absl::StatusOr<MirrorTarget::Range>> MirrorTarget::Ranges(
    const broker::TopicInfo& topic) const {
  const auto views = AskLeaders(client(), topic.name);
  std::vector<absl::StatusOr<Range>> ranges(
      static_cast<size_t>(topic.partition_count),
      views.ok() ? absl::UnavailableError(
                       "the partition's leader cannot be reached at its advertised address")
                 : views.status());
  if (!views.ok()) return ranges;
  for (const v1::DescribeTopicResponse& view : *views) {
    if (view.topic().id() != topic.id.ToString()) continue;
    for (const v1::Partition& row : view.topic().partitions()) {
      const auto index = static_cast<size_t>(row.partition());
      if (row.leader() != view.node() || index >= ranges.size()) continue;
      if (row.error().empty()) {
        ranges[index] = Range{row.log_start(), row.high_watermark()};
        if (row.has_last_stable_offset() && row.last_stable_offset() < row.high_watermark()) {
          ranges[index]->open_transaction = row.last_stable_offset();
        }
        for (const v1::OffsetGap& gap : row.gaps()) {
          ranges[index]->gaps.push_back(
              {static_cast<int64_t>(gap.first()), static_cast<int64_t>(gap.end())});
        }
      } else {
        ranges[index] = absl::UnavailableError(row.error());
      }
    }
  }
  return ranges;
}

absl::StatusOr<std::vector<log::StoredBatch>> MirrorTarget::Read(const broker::TopicInfo& topic,
                                                                 int32_t partition, uint64_t from,
                                                                 uint32_t max_bytes) const {
  logapi::v1::ConsumeRequest request;
  request.set_topic(topic.name);
  request.set_topic_id(topic.id.ToString());
  request.set_partition(partition);
  request.set_offset(from);
  request.set_as_batches(true);
  request.set_sparse(true);
  request.set_max_bytes(max_bytes);
  logapi::v1::ConsumeResponse response;
  CAIRN_RETURN_IF_ERROR(CallBroker(
      client(), client().brokers().Leader(topic.name, partition),
      BindCall(&logapi::v1::Log::Stub::Consume, request, response),
      std::chrono::system_clock::now() + std::chrono::milliseconds(client().options().timeout_ms)));
  std::vector<log::StoredBatch> batches;
  for (logapi::v1::RecordBatch& batch : *response.mutable_batches()) {
    if (base::Crc32c(batch.records()) != batch.records_crc()) {
      return absl::DataLossError(
          base::StrCat("the batch at offset ", batch.base_offset(), " has a wrong checksum"));
    }
    batches.push_back({.batch = {.records = std::move(*batch.mutable_records()),
                                 .record_count = batch.record_count(),
                                 .removed = batch.removed_records(),
                                 .codec = static_cast<log::Codec>(batch.codec()),
                                 .base_timestamp_ms = batch.base_timestamp_ms(),
                                 .max_timestamp_ms = batch.max_timestamp_ms(),
                                 .append_time = batch.append_time()},
                       .base_offset = batch.base_offset()});
  }
  return batches;
}

absl::StatusOr<std::string> MirrorTarget::FindOpenTransaction(const std::string& topic,
                                                              int32_t partition) const {
  v1::ListTransactionsRequest request;
  request.set_open_ms(0);
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client(), &v1::Transactions::Stub::ListTransactions, request));
  for (const v1::Transaction& transaction : response.transactions()) {
    for (const auto& row : transaction.partitions()) {
      if (row.topic() == topic && row.partition() == partition) return transaction.id();
    }
  }
  return absl::NotFoundError("no transaction is open in the partition");
}

absl::StatusOr<std::vector<std::string>> MirrorTarget::ListGroups() const {
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client(), &GroupCalls::ListGroups, v1::ListGroupsRequest()));
  std::vector<std::string> groups;
  for (const auto& row : response.groups()) groups.push_back(base::UnescapeName(row.group()));
  return groups;
}

absl::StatusOr<MirrorTarget::GroupOffsets> MirrorTarget::FetchOffsets(
    const std::string& group) const {
  v1::FetchOffsetsRequest request;
  request.set_with_finished(true);
  request.set_group(base::EscapeName(group));
  CAIRN_ASSIGN_OR_RETURN(const auto response,
                         AskAnyNode(client(), &GroupCalls::FetchOffsets, request));
  GroupOffsets offsets;
  for (const v1::GroupOffset& row : response.offsets()) {
    if (!row.has_offset()) continue;
    offsets[{row.topic(), row.partition()}] = {
        .offset = row.offset(),
        .metadata = row.metadata(),
        .mirror_epoch = row.mirror_epoch(),
        .copied = row.copied(),
        .of_queue = row.queue(),
        .finished = row.has_finished() ? std::optional(row.finished()) : std::nullopt};
  }
  return offsets;
}

absl::Status MirrorTarget::CommitOffsets(const std::string& group,
                                         const GroupOffsets& offsets) const {
  v1::CommitOffsetsRequest request;
  request.set_group(base::EscapeName(group));
  for (const auto& [place, committed] : offsets) {
    v1::GroupOffset& row = *request.add_offsets();
    row.set_topic(place.first);
    row.set_partition(place.second);
    row.set_offset(committed.offset);
    row.set_queue(committed.of_queue);
    if (committed.finished) row.set_finished(*committed.finished);
    row.set_copied(committed.replaces.has_value());
    if (committed.replaces) row.set_replaces(*committed.replaces);
    if (committed.metadata.size() <= kMaxGroupMetadataBytes && base::IsUtf8(committed.metadata)) {
      row.set_metadata(committed.metadata);
    }
  }
  return AskAnyNode(client(), &GroupCalls::CommitOffsets, request).status();
}

}  // namespace cairn::client

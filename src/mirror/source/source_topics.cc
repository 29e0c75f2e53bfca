#include "mirror/source/source_topics.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "broker/record_limit.h"
#include "env/host_port.h"
#include "kafka/error_code.h"
#include "mirror/errors.h"

namespace cairn::mirror {
namespace {

// Keeps a response well below kafka::kMaxElements.
constexpr size_t kTopicsPerConfigRequest = 500;

SourceTopic TopicOf(const kafka::MetadataResponse::Topic& from,
                    const std::map<int32_t, std::string>& addresses) {
  if (from.error != 0) return {.status = KafkaError(from.error, "describe the topic")};
  SourceTopic topic{.id = from.topic_id.is_nil() ? "" : from.topic_id.ToString()};
  topic.partitions.resize(from.partitions.size());
  for (const kafka::MetadataResponse::Partition& partition : from.partitions) {
    const auto index = static_cast<size_t>(partition.partition);
    if (index >= topic.partitions.size()) continue;
    const auto leader = addresses.find(partition.leader_id);
    topic.partitions[index] = {.topic = std::string(*from.name),
                               .topic_id = from.topic_id,
                               .partition = partition.partition,
                               .address = leader == addresses.end() ? "" : leader->second,
                               .leader_epoch = partition.leader_epoch};
  }
  const auto is_missing = [](const Route& route) { return route.topic.empty(); };
  if (topic.partitions.empty() || std::ranges::any_of(topic.partitions, is_missing)) {
    return {.status = SourceError(absl::StatusCode::kUnavailable,
                                  "the source does not list all partitions of the topic")};
  }
  return topic;
}

// cairn reveals these settings only by name. Other brokers ignore or reject the names.
void AddRecordLimits(KafkaClient& kafka, kafka::DescribeConfigsRequest request,
                     std::map<std::string, absl::StatusOr<Configs>>& configs) {
  for (auto& resource : request.resources)
    resource.names = std::vector{broker::kRecordLimit, broker::kNativeBatchLimit};
  const auto reply = kafka.CallAny<kafka::DescribeConfigsResponse>(request);
  if (!reply.ok()) {
    for (const auto& resource : request.resources)
      configs[std::string(resource.name)] = reply.status();
    return;
  }
  for (const kafka::DescribeConfigsResponse::Result& result : reply->body.results) {
    absl::StatusOr<Configs>& of_topic = configs[std::string(result.name)];
    for (const auto& config : result.configs) {
      if (of_topic.ok() && config.value) (*of_topic)[std::string(config.name)] = *config.value;
    }
  }
}

}  // namespace

std::string Route::name() const { return base::StrCat(topic, "/", partition); }

absl::StatusOr<SourceMetadata> ReadMetadata(KafkaClient& kafka,
                                            const std::vector<std::string>& names) {
  kafka::MetadataRequest request{.auto_create = false};
  if (!names.empty()) request.topics.emplace();
  for (const std::string& name : names) request.topics->push_back({.name = name});
  CAIRN_ASSIGN_OR_RETURN(const auto reply, kafka.CallAny<kafka::MetadataResponse>(request));
  SourceMetadata metadata{.cluster_id = std::string(reply.body.cluster_id.value_or(""))};
  std::map<int32_t, std::string> addresses;
  for (const kafka::MetadataResponse::Node& node : reply.body.nodes) {
    addresses[node.id] = env::FormatHostPort(node.host, static_cast<uint16_t>(node.port));
    metadata.brokers.push_back(addresses[node.id]);
  }
  if (metadata.brokers.empty()) {
    return SourceError(absl::StatusCode::kUnavailable, "the source lists no brokers");
  }
  kafka.SetBrokers(metadata.brokers);
  for (const kafka::MetadataResponse::Topic& topic : reply.body.topics) {
    const bool exists =
        topic.error != static_cast<int16_t>(kafka::ErrorCode::kUnknownTopicOrPartition);
    if (exists && topic.name) metadata.topics[std::string(*topic.name)] = TopicOf(topic, addresses);
  }
  return metadata;
}

std::map<std::string, absl::StatusOr<Configs>> ReadConfigs(KafkaClient& kafka,
                                                           const std::vector<std::string>& names) {
  std::map<std::string, absl::StatusOr<Configs>> configs;
  for (size_t first = 0; first < names.size(); first += kTopicsPerConfigRequest) {
    kafka::DescribeConfigsRequest request;
    for (size_t i = first; i < std::min(names.size(), first + kTopicsPerConfigRequest); ++i) {
      request.resources.push_back(
          {.kind = static_cast<int8_t>(kafka::ResourceKind::kTopic), .name = names[i]});
    }
    const auto reply = kafka.CallAny<kafka::DescribeConfigsResponse>(request);
    for (const auto& resource : request.resources) {
      configs[std::string(resource.name)] =
          reply.ok() ? SourceError(absl::StatusCode::kUnavailable, "the source sent no configs")
                     : reply.status();
    }
    if (!reply.ok()) continue;
    for (const kafka::DescribeConfigsResponse::Result& result : reply->body.results) {
      absl::StatusOr<Configs>& of_topic = configs[std::string(result.name)];
      if (result.error != 0) {
        of_topic = KafkaError(result.error, "describe the topic's configs");
        continue;
      }
      of_topic = Configs();
      for (const auto& config : result.configs) {
        if (config.value) (*of_topic)[std::string(config.name)] = *config.value;
      }
    }
    AddRecordLimits(kafka, std::move(request), configs);
  }
  return configs;
}

}  // namespace cairn::mirror

// CreateTopics.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "broker/topic.h"
#include "broker/topic_configs.h"
#include "groups/groups_topic.h"
#include "kafka_rpc/changes.h"
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/topics/assignment.h"
#include "operations/topic_changes.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::CreateTopicsRequest;
using kafka::CreateTopicsResponse;
using kafka::ErrorCode;
using kafka::Refusal;

// The most topics that one request creates. The others get an error that clients retry.
constexpr size_t kMaxTopics = 1000;
constexpr int16_t kCreateTopicsRejectsSince = 6;

// Reads the nodes that the client has chosen for the replicas.
std::optional<Refusal> ReadAssignments(const cluster::Metadata& metadata,
                                       const CreateTopicsRequest::Topic& topic,
                                       operations::NewTopic& plan) {
  if (topic.partition_count != -1 || topic.replication_factor != -1) {
    return Refusal{ErrorCode::kInvalidRequest,
                   "with an assignment, the partition count and replication factor must be -1"};
  }
  const size_t count = topic.assignments.size();
  plan.placement.resize(count);
  for (const CreateTopicsRequest::Assignment& one : topic.assignments) {
    if (one.partition < 0 || static_cast<size_t>(one.partition) >= count ||
        !plan.placement[static_cast<size_t>(one.partition)].empty()) {
      return Refusal{ErrorCode::kInvalidReplicaAssignment,
                     "the assignment must list each partition exactly once, starting from 0"};
    }
    if (auto refusal = ReadReplicas(metadata, one.nodes, topic.assignments[0].nodes.size(),
                                    plan.placement[static_cast<size_t>(one.partition)])) {
      return refusal;
    }
  }
  plan.partition_count = static_cast<int32_t>(count);
  plan.replication_factor = static_cast<int32_t>(plan.placement[0].size());
  return std::nullopt;
}

std::optional<Refusal> ReadCounts(const cluster::Metadata& metadata,
                                  const CreateTopicsRequest::Topic& topic,
                                  operations::NewTopic& plan) {
  if (topic.partition_count == 0 || topic.partition_count < -1 ||
      topic.partition_count > broker::kMaxPartitionsPerTopic) {
    return Refusal{ErrorCode::kInvalidPartitions,
                   base::StrCat("a topic must have 1 to ", broker::kMaxPartitionsPerTopic,
                                " partitions, not ", topic.partition_count)};
  }
  const auto nodes = static_cast<int64_t>(metadata.node_count(cluster::NodeState::kActive));
  if (topic.replication_factor == 0 || topic.replication_factor < -1 ||
      topic.replication_factor > nodes ||
      topic.replication_factor > cluster::kMaxReplicationFactor) {
    return Refusal{ErrorCode::kInvalidReplicationFactor,
                   base::StrCat("replication factor ", topic.replication_factor,
                                " is not possible with ", nodes, " nodes")};
  }
  plan.partition_count = std::max(topic.partition_count, 0);
  plan.replication_factor = std::max<int32_t>(topic.replication_factor, 0);
  return std::nullopt;
}

// A client that sees one broker cannot choose nodes, and asks for one replica because it knows of
// no room for more. Its topic gets the cluster's default replication factor.
CreateTopicsRequest::Topic ForWholeCluster(CreateTopicsRequest::Topic topic) {
  if (!topic.assignments.empty() && std::ranges::all_of(topic.assignments, [](const auto& one) {
        return NamesOnlyGateway(one.nodes);
      })) {
    topic.partition_count = static_cast<int32_t>(topic.assignments.size());
    topic.replication_factor = static_cast<int16_t>(
        std::min<size_t>(topic.assignments[0].nodes.size(), cluster::kMaxReplicationFactor + 1));
    topic.assignments.clear();
  }
  if (topic.replication_factor == 1) topic.replication_factor = -1;
  return topic;
}

std::optional<Refusal> ReadNewTopic(const Services& services,
                                    const CreateTopicsRequest::Topic& topic,
                                    operations::NewTopic& plan) {
  if (absl::Status name = broker::ValidateTopicName(topic.name); !name.ok()) {
    return Refusal{ErrorCode::kInvalidTopic, std::string(base::StdView(name.message()))};
  }
  if (const absl::Status may = groups::CheckMayCreate(topic.name); !may.ok()) {
    return Refusal{ErrorCode::kInvalidTopic, std::string(base::StdView(may.message()))};
  }
  // Check this first: many programs create their topics at each start, and accept this error.
  const auto view = services.node.metadata();
  if (view->metadata.FindTopic(topic.name) != nullptr) {
    return Refusal{ErrorCode::kTopicExists, base::StrCat("topic ", topic.name, " exists")};
  }
  if (topic.name == kafka::kMetadataTopic) {
    return Refusal{ErrorCode::kInvalidRequest, "the name is reserved for the controller's log"};
  }
  if (auto refusal = topic.assignments.empty() ? ReadCounts(view->metadata, topic, plan)
                                               : ReadAssignments(view->metadata, topic, plan)) {
    return refusal;
  }
  const broker::TopicSettings& defaults = services.node.broker_options().default_settings;
  broker::TopicConfigChange change({.replicas = plan.replication_factor,
                                    .has_archive = services.node.archive_reads() != nullptr},
                                   defaults);
  for (const CreateTopicsRequest::Config& config : topic.configs) {
    if (!config.value) {
      return Refusal{ErrorCode::kInvalidConfig, base::StrCat(config.name, " has no value")};
    }
    if (auto refusal = change.Set(config.name, *config.value)) return refusal;
  }
  plan.settings = change.change();
  return broker::CheckConfigs(broker::NewTopicSettings(defaults, plan.settings));
}

void DescribeCreated(const Services& services, const broker::TopicInfo& topic,
                     Draft<CreateTopicsResponse>& draft, CreateTopicsResponse::Topic& row) {
  row.topic_id = topic.id;
  if (!draft.call->client().May(operations::kSeeNewConfigs, topic.name)) {
    row.config_error.emplace(Code(ErrorCode::kTopicNotPermitted));
    return;
  }
  row.partition_count = topic.partition_count;
  row.replication_factor = static_cast<int16_t>(topic.replication_factor);
  for (const broker::TopicConfig& config :
       draft.Keep(broker::ConfigsOf(topic, services.node.broker_options().default_settings))) {
    row.configs->push_back(
        {.name = config.name,
         .value = config.value,
         .source = static_cast<int8_t>(config.own ? kafka::ConfigSource::kTopic
                                                  : kafka::ConfigSource::kDefault)});
  }
}

void StartCreation(const Services& services, const operations::Context& context,
                   const Reply<CreateTopicsResponse>& reply,
                   const CreateTopicsRequest::Topic& topic, CreateTopicsResponse::Topic& row) {
  const auto decode = [&]() -> absl::StatusOr<operations::NewTopic> {
    operations::NewTopic plan;
    if (const auto refusal = ReadNewTopic(services, topic, plan)) return StatusOf(*refusal);
    return plan;
  };
  operations::CreateTopic(
      context, topic.name, operations::EarlierRecords::kNowhere, decode,
      reply.Part([&services, &row](auto& draft, const absl::StatusOr<broker::TopicInfo>& created) {
        PauseAfterMutation(services, *draft.call, kCreateTopicsRejectsSince, created.status());
        if (!created.ok()) return draft.Refuse(row, created.status());
        DescribeCreated(services, *created, draft, row);
      }));
}

}  // namespace

void Handle(const Services& services, const CallPtr& call, kafka::CreateTopicsRequest request) {
  if (SeesOneBroker(services, *call)) {
    for (auto& topic : request.topics) topic = ForWholeCluster(std::move(topic));
  }
  const Reply<CreateTopicsResponse> reply(call);
  reply->response.topics.resize(request.topics.size());
  const operations::Context context = ContextOf(services, *call,
                                                {.timeout_ms = request.timeout_ms,
                                                 .validate_only = request.validate_only,
                                                 .rejects_debt_since = kCreateTopicsRejectsSince});
  for (size_t i = 0; i < request.topics.size(); ++i) {
    CreateTopicsResponse::Topic& row = reply->response.topics[i];
    row.name = request.topics[i].name;
    row.configs.emplace();  // the Java client cannot handle null
    if (i < kMaxTopics) {
      StartCreation(services, context, reply, request.topics[i], row);
    } else {
      reply->Refuse(row, {ErrorCode::kRequestTimedOut, "too many topics in one request"});
    }
  }
}

}  // namespace cairn::kafka_rpc

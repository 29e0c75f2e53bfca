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
#include "kafka_rpc/handlers.h"
#include "kafka_rpc/throttling.h"
#include "kafka_rpc/topics/assignment.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::CreateTopicsRequest;
using kafka::CreateTopicsResponse;
using kafka::ErrorCode;
using kafka::Refusal;

// The most topics that one request creates. The others get an error that clients retry.
constexpr size_t kMaxTopics = 1000;
constexpr int16_t kCreateTopicsRejectsSince = 6;

// The topic to create. A refusal says why it is not created.
struct Plan {
  int32_t partitions = 0;
  int32_t replicas = 0;
  // The replicas of each partition, if the client chose them.
  std::vector<std::vector<NodeId>> assigned;
  broker::TopicSettingsChange settings;
};

// Reads the nodes that the client has chosen for the replicas.
std::optional<Refusal> ReadAssignments(const cluster::Metadata& metadata,
                                       const CreateTopicsRequest::Topic& topic, Plan& plan) {
  const size_t count = topic.assignments.size();
  plan.assigned.resize(count);
  for (const CreateTopicsRequest::Assignment& one : topic.assignments) {
    if (one.partition < 0 || static_cast<size_t>(one.partition) >= count ||
        !plan.assigned[static_cast<size_t>(one.partition)].empty()) {
      return Refusal{ErrorCode::kInvalidReplicaAssignment,
                     "the assignment must list each partition exactly once, starting from 0"};
    }
    if (auto refusal = ReadReplicas(metadata, one.nodes, topic.assignments[0].nodes.size(),
                                    plan.assigned[static_cast<size_t>(one.partition)])) {
      return refusal;
    }
  }
  plan.partitions = static_cast<int32_t>(count);
  plan.replicas = static_cast<int32_t>(plan.assigned[0].size());
  return std::nullopt;
}

std::optional<Refusal> ReadCounts(const cluster::Metadata& metadata,
                                  const CreateTopicsRequest::Topic& topic, Plan& plan) {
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
  plan.partitions = std::max(topic.partition_count, 0);
  plan.replicas = std::max<int32_t>(topic.replication_factor, 0);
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

std::optional<Refusal> MakePlan(const Services& services, const Call& call,
                                const CreateTopicsRequest::Topic& topic, Plan& plan) {
  if (!call.client().Check(security::Action::kCreate, topic.name)) {
    return Refusal{ErrorCode::kTopicNotPermitted, "not permitted to create this topic"};
  }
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
  if (auto refusal = topic.assignments.empty() ? ReadCounts(view->metadata, topic, plan)
                                               : ReadAssignments(view->metadata, topic, plan)) {
    return refusal;
  }
  const broker::TopicSettings& defaults = services.node.broker_options().default_settings;
  broker::TopicConfigChange change(
      {.replicas = plan.replicas, .has_archive = services.node.archive_reads() != nullptr},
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

// The controller checks the quota of a topic that is really created.
std::optional<Refusal> CheckQuota(const Services& services, std::string_view name,
                                  const Plan& plan) {
  const auto view = services.node.metadata();
  const absl::Status room = cluster::CheckPartitionQuotas(
      view->metadata, name, static_cast<size_t>(std::max(plan.partitions, 1)));
  if (room.ok()) return std::nullopt;
  return Refusal{CodeOf(room), std::string(room.message())};
}

void DescribeCreated(const Services& services, const broker::TopicInfo& topic,
                     Draft<CreateTopicsResponse>& draft, CreateTopicsResponse::Topic& row) {
  row.topic_id = topic.id;
  row.partition_count = topic.partition_count;
  row.replication_factor = static_cast<int16_t>(topic.replication_factor);
  row.configs.emplace();
  for (const broker::TopicConfig& config :
       draft.Keep(broker::ConfigsOf(topic, services.node.broker_options().default_settings))) {
    row.configs->push_back(
        {.name = config.name,
         .value = config.value,
         .source = static_cast<int8_t>(config.own ? kafka::ConfigSource::kTopic
                                                  : kafka::ConfigSource::kDefault)});
  }
}

void StartCreation(const Services& services, const Reply<CreateTopicsResponse>& reply,
                   CreateTopicsResponse::Topic& row, Plan plan) {
  auto done =
      reply.Part([&services, &row](auto& draft, const absl::StatusOr<broker::TopicInfo>& created) {
        if (!created.ok()) return draft.Refuse(row, created.status());
        DescribeCreated(services, *created, draft, row);
      });
  if (plan.assigned.empty()) {
    services.node.CreateTopic(std::string(row.name), plan.partitions, plan.replicas,
                              std::move(plan.settings), std::move(done));
  } else {
    services.node.topics().CreateTopicOn(std::string(row.name), std::move(plan.assigned),
                                         std::move(plan.settings), std::move(done));
  }
}

}  // namespace

void Handle(const Services& services, const CallPtr& call, kafka::CreateTopicsRequest request) {
  if (SeesOneBroker(services, *call)) {
    for (auto& topic : request.topics) topic = ForWholeCluster(std::move(topic));
  }
  const Reply<CreateTopicsResponse> reply(call);
  reply->response.topics.resize(request.topics.size());
  for (size_t i = 0; i < request.topics.size(); ++i) {
    const CreateTopicsRequest::Topic& topic = request.topics[i];
    CreateTopicsResponse::Topic& row = reply->response.topics[i];
    row.name = topic.name;
    Plan plan;
    auto refusal = i < kMaxTopics
                       ? MakePlan(services, *call, topic, plan)
                       : Refusal{ErrorCode::kRequestTimedOut, "too many topics in one request"};
    if (!refusal && request.validate_only) refusal = CheckQuota(services, topic.name, plan);
    if (!refusal && !request.validate_only) {
      refusal = ChargeMutations(services, *call, kCreateTopicsRejectsSince, plan.partitions);
    }
    if (refusal) {
      reply->Refuse(row, *std::move(refusal));
    } else if (request.validate_only) {
      row.partition_count = topic.partition_count;
      row.replication_factor = topic.replication_factor;
    } else {
      StartCreation(services, reply, row, std::move(plan));
    }
  }
}

}  // namespace cairn::kafka_rpc

// CreateTopics.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "broker/topic.h"
#include "broker/topic_configs.h"
#include "groups/groups_topic.h"
#include "kafka_rpc/assignment.h"
#include "kafka_rpc/handlers.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::CreateTopicsRequest;
using kafka::CreateTopicsResponse;
using kafka::ErrorCode;
using kafka::Refusal;

// The most topics that one request creates. The others get an error that clients retry.
constexpr size_t kMaxTopics = 1000;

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

// One running request. Belongs to the call's loop.
class TopicCreation : public std::enable_shared_from_this<TopicCreation> {
 public:
  TopicCreation(const Services& services, CallPtr call, CreateTopicsRequest request)
      : services_(services), call_(std::move(call)), request_(std::move(request)) {}

  void Start() {
    response_.topics.resize(request_.topics.size());
    for (size_t i = 0; i < request_.topics.size(); ++i) {
      response_.topics[i].name = request_.topics[i].name;
      Plan plan;
      auto refusal = i < kMaxTopics
                         ? MakePlan(services_, *call_, request_.topics[i], plan)
                         : Refusal{ErrorCode::kRequestTimedOut, "too many topics in one request"};
      if (refusal) {
        Refuse(response_.topics[i], *std::move(refusal));
      } else if (!request_.validate_only) {
        Create(i, std::move(plan));
      } else {
        response_.topics[i].partition_count = request_.topics[i].partition_count;
        response_.topics[i].replication_factor = request_.topics[i].replication_factor;
      }
    }
    CountDown();
  }

 private:
  void Create(size_t place, Plan plan) {
    ++missing_;
    auto tell = [self = shared_from_this(), place](absl::StatusOr<broker::TopicInfo> made) mutable {
      env::Executor& loop = self->call_->loop();
      loop.Post([self = std::move(self), place, made = std::move(made)] {
        self->Tell(place, made);
        self->CountDown();
      });
    };
    std::string name(request_.topics[place].name);
    if (plan.assigned.empty()) {
      services_.node.CreateTopic(std::move(name), plan.partitions, plan.replicas,
                                 std::move(plan.settings), std::move(tell));
    } else {
      services_.node.topics().CreateTopicOn(std::move(name), std::move(plan.assigned),
                                            std::move(plan.settings), std::move(tell));
    }
  }

  void Tell(size_t place, const absl::StatusOr<broker::TopicInfo>& made) {
    CreateTopicsResponse::Topic& told = response_.topics[place];
    if (!made.ok()) {
      return Refuse(told,
                    {CodeOf(made.status()), std::string(base::StdView(made.status().message()))});
    }
    told.topic_id = made->id;
    told.partition_count = made->partition_count;
    told.replication_factor = static_cast<int16_t>(made->replication_factor);
    told.configs.emplace();
    for (broker::TopicConfig& config :
         broker::ConfigsOf(*made, services_.node.broker_options().default_settings)) {
      told.configs->push_back(
          {.name = texts_.emplace_back(std::move(config.name)),
           .value = texts_.emplace_back(std::move(config.value)),
           .source = static_cast<int8_t>(config.own ? kafka::ConfigSource::kTopic
                                                    : kafka::ConfigSource::kDefault)});
    }
  }

  void Refuse(CreateTopicsResponse::Topic& told, Refusal refusal) {
    call_->NoteRefused(told.name, refusal);
    told.error = Code(refusal.code);
    told.error_text = texts_.emplace_back(std::move(refusal.why));
  }

  void CountDown() {
    if (--missing_ == 0) call_->Answer(response_);
  }

  const Services& services_;
  const CallPtr call_;
  const CreateTopicsRequest request_;
  CreateTopicsResponse response_;
  std::deque<std::string> texts_;  // the texts that the response borrows
  size_t missing_ = 1;             // unanswered topics, plus one for Start
};

}  // namespace

void Handle(const Services& services, const CallPtr& call, kafka::CreateTopicsRequest request) {
  if (SeesOneBroker(services, *call)) {
    for (auto& topic : request.topics) topic = ForWholeCluster(std::move(topic));
  }
  std::make_shared<TopicCreation>(services, call, std::move(request))->Start();
}

}  // namespace cairn::kafka_rpc

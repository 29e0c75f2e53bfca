// CreatePartitions: more partitions for topics that exist.
#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "groups/groups_topic.h"
#include "kafka_rpc/assignment.h"
#include "kafka_rpc/handlers.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::CreatePartitionsRequest;
using kafka::CreatePartitionsResponse;
using kafka::ErrorCode;
using kafka::Refusal;

// The same limit as for topics that one request creates.
constexpr size_t kMaxGrownTopics = 1000;

// The replicas of the new partitions are `assigned`; empty: the cluster chooses.
std::optional<Refusal> Check(const Services& services, const Call& call,
                             const CreatePartitionsRequest::Topic& asked,
                             std::vector<std::vector<NodeId>>& assigned) {
  if (!call.client().Check(security::Action::kAlter, asked.name)) {
    return Refusal{ErrorCode::kTopicNotPermitted, "not permitted to alter this topic"};
  }
  if (const absl::Status may = groups::CheckMayCreate(asked.name); !may.ok()) {
    return Refusal{ErrorCode::kInvalidTopic, std::string(base::StdView(may.message()))};
  }
  const auto topic = services.node.DescribeTopic(asked.name);
  if (!topic.ok()) {
    return Refusal{CodeOf(topic.status()), std::string(base::StdView(topic.status().message()))};
  }
  if (asked.count <= topic->partition_count || asked.count > broker::kMaxPartitionsPerTopic) {
    return Refusal{
        ErrorCode::kInvalidPartitions,
        base::StrCat("the topic has ", topic->partition_count,
                     " partitions; the count can only be increased, up to ",
                     broker::kMaxPartitionsPerTopic, ", so ", asked.count, " is not valid")};
  }
  if (!asked.assignments) return std::nullopt;
  const auto added = static_cast<size_t>(asked.count - topic->partition_count);
  if (asked.assignments->size() != added) {
    return Refusal{ErrorCode::kInvalidReplicaAssignment,
                   base::StrCat("there are ", added, " new partitions, but assignments for ",
                                asked.assignments->size())};
  }
  if (SeesOneBroker(services, call) && std::ranges::all_of(*asked.assignments, [](const auto& one) {
        return NamesOnlyGateway(one.nodes);
      })) {
    return std::nullopt;
  }
  const auto view = services.node.metadata();
  for (const CreatePartitionsRequest::Assignment& one : *asked.assignments) {
    if (auto refusal =
            ReadReplicas(view->metadata, one.nodes, static_cast<size_t>(topic->replication_factor),
                         assigned.emplace_back())) {
      return refusal;
    }
  }
  return std::nullopt;
}

// One running request. Belongs to the call's loop.
class PartitionCreation : public std::enable_shared_from_this<PartitionCreation> {
 public:
  PartitionCreation(const Services& services, CallPtr call, CreatePartitionsRequest request)
      : services_(services), call_(std::move(call)), request_(std::move(request)) {}

  void Start() {
    for (const auto& topic : request_.topics) response_.results.push_back({.name = topic.name});
    for (size_t i = 0; i < request_.topics.size(); ++i) {
      std::vector<std::vector<NodeId>> assigned;
      auto refusal = i < kMaxGrownTopics
                         ? Check(services_, *call_, request_.topics[i], assigned)
                         : Refusal{ErrorCode::kRequestTimedOut, "too many topics in one request"};
      if (refusal) {
        Refuse(i, *std::move(refusal));
      } else if (!request_.validate_only) {
        Create(i, std::move(assigned));
      }
    }
    CountDown();
  }

 private:
  void Create(size_t place, std::vector<std::vector<NodeId>> assigned) {
    ++missing_;
    const CreatePartitionsRequest::Topic& topic = request_.topics[place];
    services_.node.topics().AddPartitions(
        std::string(topic.name), topic.count, std::move(assigned),
        [self = shared_from_this(), place](const absl::StatusOr<broker::TopicInfo>& topic_now) {
          env::Executor& loop = self->call_->loop();
          loop.Post([self, place, status = topic_now.status()] {
            if (!status.ok()) {
              self->Refuse(place, {CodeOf(status), std::string(base::StdView(status.message()))});
            }
            self->CountDown();
          });
        });
  }

  void Refuse(size_t place, Refusal refusal) {
    CreatePartitionsResponse::Result& told = response_.results[place];
    call_->NoteRefused(told.name, refusal);
    told.error = Code(refusal.code);
    told.error_text = texts_.emplace_back(std::move(refusal.why));
  }

  void CountDown() {
    if (--missing_ == 0) call_->Answer(response_);
  }

  const Services& services_;
  const CallPtr call_;
  const CreatePartitionsRequest request_;
  CreatePartitionsResponse response_;
  std::deque<std::string> texts_;  // the texts that the response borrows
  size_t missing_ = 1;             // unanswered topics, plus one for Start
};

}  // namespace

void Handle(const Services& services, const CallPtr& call, kafka::CreatePartitionsRequest request) {
  std::make_shared<PartitionCreation>(services, call, std::move(request))->Start();
}

}  // namespace cairn::kafka_rpc

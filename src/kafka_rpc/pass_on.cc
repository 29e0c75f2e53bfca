#include "kafka_rpc/pass_on.h"

#include <string_view>
#include <utility>

#include "base/strings.h"
#include "groups/groups_topic.h"
#include "groups/limits.h"
#include "kafka/field_codec.h"
#include "kafka_rpc/limits.h"
#include "kafka_rpc/merge_answers.h"
#include "kafka_rpc/passed_calls.h"

namespace cairn::kafka_rpc {
namespace {

constexpr int64_t kNsPerMs = 1'000'000;

// Adds who leads the partition, or 0 for nobody. Nothing when there is no such partition.
void AddLeader(const Services& services, const cluster::Topic* topic, int32_t partition,
               std::set<NodeId>& nodes) {
  const bool known = topic != nullptr && partition >= 0 &&
                     static_cast<size_t>(partition) < topic->partitions.size();
  if (known) nodes.insert(services.node.LeaderOf(topic->group(static_cast<size_t>(partition))));
}

template <typename Request>
std::set<NodeId> LeadersOf(const Services& services, const Request& request) {
  std::set<NodeId> nodes;
  const auto view = services.node.metadata();
  for (const auto& topic : request.topics) {
    const cluster::Topic* const known = view->metadata.FindTopic(topic.name);
    for (const auto& partition : topic.partitions) {
      AddLeader(services, known, partition.partition, nodes);
    }
  }
  return nodes;
}

std::set<NodeId> CoordinatorsOf(const Services& services,
                                const std::vector<std::string_view>& groups) {
  std::set<NodeId> nodes;
  const auto view = services.node.metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(broker::kGroupsTopic);
  for (const std::string_view group : groups) {
    AddLeader(services, topic, groups::PartitionOfGroup(group), nodes);
  }
  return nodes;
}

// Members wait for others as long as these say.
int64_t TimeoutNs(const Call& call) {
  const auto api = static_cast<kafka::ApiKey>(call.header().key);
  const bool waits_for_members =
      api == kafka::ApiKey::kJoinGroup || api == kafka::ApiKey::kSyncGroup;
  return waits_for_members ? groups::kMaxSessionMs * kNsPerMs + kPassedNs : kPassedNs;
}

// One call on its way to several nodes. Belongs to the call's loop.
class PassedOn : public std::enable_shared_from_this<PassedOn> {
 public:
  PassedOn(const Services& services, std::shared_ptr<Call> call, Route route,
           absl::AnyInvocable<void()> answer_here)
      : services_(services),
        call_(std::move(call)),
        route_(std::move(route)),
        answer_here_(std::move(answer_here)),
        missing_(route_.nodes.size()) {}

  void Start() {
    // The client comes again, to another node.
    call_->OnDrain([self = shared_from_this()] { self->AnswerHere(); });
    const std::string payload = kafka::EncodeFields(PassedRequest{
        .subject = call_->client().subject(),
        .address = call_->client().address(),
        .frame = {call_->frame()},
    });
    for (const NodeId node : route_.nodes) {
      auto done = [self = shared_from_this()](absl::StatusOr<std::string> answer) {
        env::Executor& loop = self->call_->loop();
        loop.Post([self, answer = std::move(answer)]() mutable { self->Take(std::move(answer)); });
      };
      if (node == services_.node.id()) {
        AnswerPassed(services_.gateway->here, call_->loop(), payload, std::move(done));
      } else {
        services_.node.CallPeer(node, cluster::PeerMethod::kKafka, payload, TimeoutNs(*call_),
                                std::move(done));
      }
    }
  }

 private:
  void AnswerHere() {
    if (!std::exchange(ended_, true)) answer_here_();
  }

  void Take(absl::StatusOr<std::string> answer) {
    if (answer.ok()) {
      frames_.push_back(*std::move(answer));
    } else if (absl::IsInvalidArgument(answer.status())) {
      malformed_ = answer.status();
    }
    if (--missing_ > 0 || ended_) return;
    if (frames_.empty() && malformed_.ok()) return AnswerHere();
    ended_ = true;
    if (!malformed_.ok()) return call_->Refuse(std::string(base::StdView(malformed_.message())));
    if (route_.nodes.size() == 1) return call_->AnswerFrame(std::move(frames_.front()));
    const bool complete = frames_.size() == route_.nodes.size();
    if (const absl::Status merged = route_.merge(*call_, frames_, complete); !merged.ok()) {
      call_->Refuse(base::StrCat("response from another node: ", base::StdView(merged.message())));
    }
  }

  const Services& services_;
  const std::shared_ptr<Call> call_;
  const Route route_;
  absl::AnyInvocable<void()> answer_here_;
  size_t missing_;  // answers
  std::vector<std::string> frames_;
  absl::Status malformed_;
  bool ended_ = false;
};

}  // namespace

Route RouteOf(const Services& services, const kafka::ListOffsetsRequest& request) {
  return {LeadersOf(services, request), AnswerMerged<kafka::ListOffsetsResponse>};
}
Route RouteOf(const Services& services, const kafka::OffsetForLeaderEpochRequest& request) {
  return {LeadersOf(services, request), AnswerMerged<kafka::OffsetForLeaderEpochResponse>};
}
Route RouteOf(const Services& services, const kafka::DeleteRecordsRequest& request) {
  return {LeadersOf(services, request), AnswerMerged<kafka::DeleteRecordsResponse>};
}

Route RouteOf(const Services& services, const kafka::JoinGroupRequest& request) {
  return {CoordinatorsOf(services, {request.group})};
}
Route RouteOf(const Services& services, const kafka::SyncGroupRequest& request) {
  return {CoordinatorsOf(services, {request.group})};
}
Route RouteOf(const Services& services, const kafka::HeartbeatRequest& request) {
  return {CoordinatorsOf(services, {request.group})};
}
Route RouteOf(const Services& services, const kafka::LeaveGroupRequest& request) {
  return {CoordinatorsOf(services, {request.group})};
}
Route RouteOf(const Services& services, const kafka::OffsetCommitRequest& request) {
  return {CoordinatorsOf(services, {request.group})};
}
Route RouteOf(const Services& services, const kafka::OffsetDeleteRequest& request) {
  return {CoordinatorsOf(services, {request.group})};
}
Route RouteOf(const Services& services, const kafka::ConsumerGroupHeartbeatRequest& request) {
  return {CoordinatorsOf(services, {request.group})};
}

Route RouteOf(const Services& services, const kafka::OffsetFetchRequest& request) {
  std::vector<std::string_view> groups;
  for (const auto& group : request.groups) groups.push_back(group.group);
  if (groups.empty()) groups.push_back(request.group);
  return {CoordinatorsOf(services, groups), AnswerMerged<kafka::OffsetFetchResponse>};
}
Route RouteOf(const Services& services, const kafka::DescribeGroupsRequest& request) {
  return {CoordinatorsOf(services, request.groups), AnswerMerged<kafka::DescribeGroupsResponse>};
}
Route RouteOf(const Services& services, const kafka::DeleteGroupsRequest& request) {
  return {CoordinatorsOf(services, request.groups), AnswerMerged<kafka::DeleteGroupsResponse>};
}
Route RouteOf(const Services& services, const kafka::ConsumerGroupDescribeRequest& request) {
  return {CoordinatorsOf(services, request.groups),
          AnswerMerged<kafka::ConsumerGroupDescribeResponse>};
}
Route RouteOf(const Services& services, const kafka::ListGroupsRequest& /*request*/) {
  Route route{.merge = AnswerMerged<kafka::ListGroupsResponse>};
  const auto view = services.node.metadata();
  const cluster::Topic* const topic = view->metadata.FindTopic(broker::kGroupsTopic);
  for (int32_t i = 0; i < groups::kGroupsPartitions; ++i) {
    AddLeader(services, topic, i, route.nodes);
  }
  return route;
}

void PassOn(const Services& services, const std::shared_ptr<Call>& call, Route route,
            absl::AnyInvocable<void()> answer_here) {
  const bool is_ours = route.nodes.size() == 1 && *route.nodes.begin() == services.node.id();
  if (route.nodes.empty() || is_ours) return answer_here();
  std::make_shared<PassedOn>(services, call, std::move(route), std::move(answer_here))->Start();
}

}  // namespace cairn::kafka_rpc

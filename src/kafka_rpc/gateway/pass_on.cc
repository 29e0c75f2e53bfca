#include "kafka_rpc/gateway/pass_on.h"

#include <string_view>
#include <utility>

#include "base/gather.h"
#include "base/strings.h"
#include "cluster/peers/peer_calls.h"
#include "cluster/plan/commands/features.h"
#include "env/scope.h"
#include "groups/limits.h"
#include "kafka/field_codec.h"
#include "kafka_rpc/gateway/merge_answers.h"
#include "kafka_rpc/gateway/passed_calls.h"
#include "kafka_rpc/limits.h"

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
      if constexpr (std::is_integral_v<std::decay_t<decltype(partition)>>) {
        AddLeader(services, known, partition, nodes);
      } else {
        AddLeader(services, known, partition.partition, nodes);
      }
    }
  }
  return nodes;
}

std::set<NodeId> CoordinatorsOf(const Services& services,
                                const std::vector<std::string_view>& groups) {
  std::set<NodeId> nodes;
  if (!services.groups.exists()) return nodes;
  for (const std::string_view group : groups) nodes.insert(services.groups.LeaderOf(group));
  return nodes;
}

// Older nodes would close the client's connection. This node tells the client to retry instead.
std::set<NodeId> ShareCoordinatorsOf(const Services& services,
                                     const std::vector<std::string_view>& groups) {
  if (!Has(services.node.metadata()->metadata, cluster::feature::kShareGroups)) return {};
  return CoordinatorsOf(services, groups);
}

// Members wait for others as long as these say.
int64_t TimeoutNs(const Call& call) {
  const auto api = static_cast<kafka::ApiKey>(call.header().key);
  const bool waits_for_members =
      api == kafka::ApiKey::kJoinGroup || api == kafka::ApiKey::kSyncGroup;
  return waits_for_members ? groups::kMaxSessionMs * kNsPerMs + kPassedNs : kPassedNs;
}

using PassedAnswers = std::map<NodeId, absl::StatusOr<std::string>>;

// Returns false if no node has answered.
bool AnswerFromNodes(Call& call, const Route& route, PassedAnswers answers) {
  NodeFrames frames;
  for (auto& [node, answer] : answers) {
    if (absl::IsInvalidArgument(answer.status())) {
      call.Refuse(std::string(base::StdView(answer.status().message())));
      return true;
    }
    if (answer.ok()) frames.emplace(node, *std::move(answer));
  }
  if (frames.empty()) return false;
  if (route.nodes.size() == 1) {
    call.AnswerFrame(std::move(frames.begin()->second));
  } else if (const absl::Status merged = route.merge(call, frames, route.nodes); !merged.ok()) {
    call.Refuse(base::StrCat("response from another node: ", base::StdView(merged.message())));
  }
  return true;
}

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
Route RouteOf(const Services& services, const kafka::DescribeProducersRequest& request) {
  return {LeadersOf(services, request), AnswerMerged<kafka::DescribeProducersResponse>};
}
Route RouteOf(const Services& services, const kafka::WriteTxnMarkersRequest& request) {
  Route route{.merge = AnswerMerged<kafka::WriteTxnMarkersResponse>};
  for (const auto& marker : request.markers) route.nodes.merge(LeadersOf(services, marker));
  return route;
}
Route RouteOf(const Services& services, const kafka::DescribeLogDirsRequest& /*request*/) {
  Route route{.merge = AnswerLogDirs};
  const auto view = services.node.metadata();
  // Older nodes reject this request from a gateway.
  if (!Has(view->metadata, cluster::feature::kNewerKafkaVersions)) return route;
  for (const auto& [id, node] : view->metadata.nodes) {
    if (node.holds_name() && services.node.Answers(id)) route.nodes.insert(id);
  }
  return route;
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
  groups.reserve(request.groups.size());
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
  if (!services.groups.exists()) return {};
  return {services.groups.Leaders(), AnswerMerged<kafka::ListGroupsResponse>};
}

Route RouteOf(const Services& services, const kafka::ShareGroupHeartbeatRequest& request) {
  return {ShareCoordinatorsOf(services, {request.group})};
}
Route RouteOf(const Services& services, const kafka::AlterShareGroupOffsetsRequest& request) {
  return {ShareCoordinatorsOf(services, {request.group})};
}
Route RouteOf(const Services& services, const kafka::DeleteShareGroupOffsetsRequest& request) {
  return {ShareCoordinatorsOf(services, {request.group})};
}
Route RouteOf(const Services& services, const kafka::ShareGroupDescribeRequest& request) {
  return {ShareCoordinatorsOf(services, request.groups),
          AnswerMerged<kafka::ShareGroupDescribeResponse>};
}
Route RouteOf(const Services& services, const kafka::DescribeShareGroupOffsetsRequest& request) {
  std::vector<std::string_view> groups;
  groups.reserve(request.groups.size());
  for (const auto& group : request.groups) groups.push_back(group.group);
  return {ShareCoordinatorsOf(services, groups),
          AnswerMerged<kafka::DescribeShareGroupOffsetsResponse>};
}

void PassOn(const Services& services, const std::shared_ptr<Call>& call, const Route& route,
            absl::AnyInvocable<void()> answer_here) {
  const bool is_ours = route.nodes.size() == 1 && *route.nodes.begin() == services.node.id();
  if (route.nodes.empty() || is_ours) return answer_here();
  // Used on the call's loop; null once the call is answered.
  const auto fallback = std::make_shared<absl::AnyInvocable<void()>>(std::move(answer_here));
  // The client then tries another node.
  call->OnDrain([fallback] {
    if (*fallback) std::exchange(*fallback, nullptr)();
  });
  const base::Gather<PassedAnswers> answers(
      env::On(call->loop(), [call, route, fallback](PassedAnswers all) {
        auto here = std::exchange(*fallback, nullptr);
        if (here && !AnswerFromNodes(*call, route, std::move(all))) here();
      }));
  PassedRequest request{.subject = call->client().subject(),
                        .address = call->client().address(),
                        .frame = {call->frame()}};
  if (const auto& principals = call->client().principals()) request.principals = *principals;
  const std::string payload = kafka::EncodeFields(request);
  for (const NodeId node : route.nodes) {
    auto add = answers.Part([node](PassedAnswers& all, absl::StatusOr<std::string> one) {
      all.emplace(node, std::move(one));
    });
    if (node == services.node.id()) {
      AnswerPassed(services.gateway->here, call->loop(), payload, std::move(add));
    } else {
      services.node.CallPeer<cluster::calls::Kafka>(node, payload, std::move(add),
                                                    TimeoutNs(*call));
    }
  }
}

}  // namespace cairn::kafka_rpc

// DescribeQuorum: the controller's Raft group, as Kafka's tools expect its metadata quorum.
#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "cluster/node/reports.h"
#include "env/host_port.h"
#include "kafka_rpc/handlers.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::DescribeQuorumResponse;
using kafka::ErrorCode;
using kafka::kMetadataTopic;

// Each entry of the controller's log has one record or none, so the lag in entries is an estimate
// of the lag in offsets.
DescribeQuorumResponse::Partition DescribeControllerGroup(const Services& services,
                                                          const cluster::GroupView& view) {
  const auto known = services.node.metadata();
  const auto end = static_cast<int64_t>(known->applied.value());
  const int64_t now_ms = services.clock.WallMs();
  DescribeQuorumResponse::Partition result{.leader_id = view.leader.value(),
                                           .leader_epoch = services.node.controller_term().value(),
                                           .high_watermark = end};
  for (const consensus::Member& member : view.configuration.members()) {
    DescribeQuorumResponse::Replica replica{.id = member.node.value()};
    if (const auto* node = known->metadata.FindNode(member.node)) replica.directory_id = node->uuid;
    if (const auto seen = view.members.find(member.node); seen != view.members.end()) {
      if (const auto lag = seen->second.lag_entries) {
        replica.log_end = std::max<int64_t>(0, end - static_cast<int64_t>(*lag));
      }
      if (seen->second.reachable) replica.fetched_ms = now_ms;
    }
    if (view.KeepsUp(member.node)) replica.caught_up_ms = now_ms;
    (member.role == consensus::MemberRole::kVoter ? result.voters : result.observers)
        .push_back(replica);
  }
  return result;
}

// The nodes of the voters. They borrow from `addresses`.
std::vector<DescribeQuorumResponse::Node> VoterNodes(
    const Services& services, const DescribeQuorumResponse::Partition& quorum,
    std::deque<env::HostPort>& addresses) {
  std::vector<DescribeQuorumResponse::Node> nodes;
  for (const DescribeQuorumResponse::Replica& voter : quorum.voters) {
    auto address = services.gateway != nullptr
                       ? services.gateway->advertised
                       : env::ParseHostPort(services.node.AddressOf(NodeId(voter.id)));
    if (!address.ok()) continue;  // this node does not know the voter yet
    const env::HostPort& kept = addresses.emplace_back(*std::move(address));
    nodes.push_back({.id = voter.id, .listeners = {{"CONTROLLER", kept.host, kept.port}}});
  }
  return nodes;
}

}  // namespace

void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeQuorumRequest& request) {
  if (!call->Permits()) {
    return call->Answer(DescribeQuorumResponse{.error = Code(ErrorCode::kClusterNotPermitted)});
  }
  if (request.topics.size() != 1 || request.topics[0].name != kMetadataTopic ||
      request.topics[0].partitions.size() != 1 || request.topics[0].partitions[0].partition != 0) {
    return call->Answer(DescribeQuorumResponse{.error = Code(ErrorCode::kUnknownTopicOrPartition)});
  }
  services.node.reports().Report(
      [&services, call](const absl::StatusOr<cluster::ClusterReport>& report) {
        DescribeQuorumResponse::Partition result{.error = Code(ErrorCode::kNotLeader)};
        if (report.ok() && report->groups.contains(cluster::kControllerGroup)) {
          result = DescribeControllerGroup(services, report->groups.at(cluster::kControllerGroup));
        }
        if (!report.ok()) result.error_text = base::StdView(report.status().message());
        std::deque<env::HostPort> addresses;
        call->Answer(DescribeQuorumResponse{.topics = {{kMetadataTopic, {result}}},
                                            .nodes = VoterNodes(services, result, addresses)});
      });
}

}  // namespace cairn::kafka_rpc

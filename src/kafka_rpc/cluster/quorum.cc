// DescribeQuorum: the controller's Raft group, as Kafka's tools expect its metadata quorum.
#include <algorithm>
#include <string_view>

#include "kafka_rpc/handlers.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::DescribeQuorumResponse;
using kafka::ErrorCode;

constexpr std::string_view kMetadataTopic = "__cluster_metadata";

// Each entry of the controller's log has one record or none, so the lag in entries is an estimate
// of the lag in offsets.
DescribeQuorumResponse::Partition DescribeControllerGroup(const Services& services,
                                                          const cluster::GroupView& view) {
  const auto end = static_cast<int64_t>(services.node.metadata()->applied.value());
  const int64_t now_ms = services.clock.WallMs();
  DescribeQuorumResponse::Partition told{
      .leader_id = view.leader.value(),
      .leader_epoch = services.node.controller_replica()->published_term().value(),
      .high_watermark = end};
  for (const consensus::Member& member : view.configuration.members()) {
    DescribeQuorumResponse::Replica replica{.id = member.node.value()};
    if (const auto seen = view.members.find(member.node); seen != view.members.end()) {
      if (const auto lag = seen->second.lag_entries) {
        replica.log_end = std::max<int64_t>(0, end - static_cast<int64_t>(*lag));
      }
      if (seen->second.reachable) replica.fetched_ms = now_ms;
    }
    if (view.KeepsUp(member.node)) replica.caught_up_ms = now_ms;
    (member.role == consensus::MemberRole::kVoter ? told.voters : told.observers)
        .push_back(replica);
  }
  return told;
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
        DescribeQuorumResponse::Partition told{.error = Code(ErrorCode::kNotLeader)};
        if (report.ok() && report->groups.contains(cluster::kControllerGroup)) {
          told = DescribeControllerGroup(services, report->groups.at(cluster::kControllerGroup));
        }
        call->Answer(DescribeQuorumResponse{.topics = {{kMetadataTopic, {told}}}});
      });
}

}  // namespace cairn::kafka_rpc

// Passes on what clients of a gateway ask and only certain nodes answer: about partitions their
// leaders, about groups their coordinators.
//
// The request travels as the client has sent it, to all nodes that it concerns. Each refuses what
// is another's, as it refuses it to a client that has come to the wrong node; here the answers are
// put together. What no node answers in time this one refuses likewise, and the client tries again.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/types.h"
#include "kafka/messages.h"
#include "kafka_rpc/call.h"
#include "kafka_rpc/services.h"

namespace cairn::kafka_rpc {

// The answers of the nodes that have answered, each a whole frame.
using NodeFrames = std::map<NodeId, std::string>;

// The nodes that answer a request together.
struct Route {
  // Among them 0 when nobody leads a partition that the answer needs.
  std::set<NodeId> nodes;
  // Answers the call from the frames of some of the `asked` nodes. Null: there is one node.
  absl::Status (*merge)(Call& call, const NodeFrames& frames,
                        const std::set<NodeId>& asked) = nullptr;
};

Route RouteOf(const Services& services, const kafka::ListOffsetsRequest& request);
Route RouteOf(const Services& services, const kafka::OffsetForLeaderEpochRequest& request);
Route RouteOf(const Services& services, const kafka::DeleteRecordsRequest& request);
Route RouteOf(const Services& services, const kafka::DescribeProducersRequest& request);
Route RouteOf(const Services& services, const kafka::WriteTxnMarkersRequest& request);
Route RouteOf(const Services& services, const kafka::DescribeLogDirsRequest& request);
Route RouteOf(const Services& services, const kafka::JoinGroupRequest& request);
Route RouteOf(const Services& services, const kafka::SyncGroupRequest& request);
Route RouteOf(const Services& services, const kafka::HeartbeatRequest& request);
Route RouteOf(const Services& services, const kafka::LeaveGroupRequest& request);
Route RouteOf(const Services& services, const kafka::OffsetCommitRequest& request);
Route RouteOf(const Services& services, const kafka::OffsetFetchRequest& request);
Route RouteOf(const Services& services, const kafka::OffsetDeleteRequest& request);
Route RouteOf(const Services& services, const kafka::ListGroupsRequest& request);
Route RouteOf(const Services& services, const kafka::DescribeGroupsRequest& request);
Route RouteOf(const Services& services, const kafka::DeleteGroupsRequest& request);
Route RouteOf(const Services& services, const kafka::ConsumerGroupHeartbeatRequest& request);
Route RouteOf(const Services& services, const kafka::ConsumerGroupDescribeRequest& request);
Route RouteOf(const Services& services, const kafka::ShareGroupHeartbeatRequest& request);
Route RouteOf(const Services& services, const kafka::ShareGroupDescribeRequest& request);
Route RouteOf(const Services& services, const kafka::DescribeShareGroupOffsetsRequest& request);
Route RouteOf(const Services& services, const kafka::AlterShareGroupOffsetsRequest& request);
Route RouteOf(const Services& services, const kafka::DeleteShareGroupOffsetsRequest& request);

// Whether requests of this kind are passed on at all.
template <typename Request>
inline constexpr bool kIsPassedOn = requires(const Services& services, const Request& request) {
  RouteOf(services, request);
};

// Has the nodes of `route` answer the call, or this one by `answer_here` when that is the only one,
// or none answers. On the call's loop.
void PassOn(const Services& services, const std::shared_ptr<Call>& call, const Route& route,
            absl::AnyInvocable<void()> answer_here);

}  // namespace cairn::kafka_rpc

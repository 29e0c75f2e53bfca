// Each call of api_table.h with its request and its answer, for code that treats all calls alike.
#pragma once

#include <tuple>

#include "kafka/messages.h"

namespace cairn::kafka {

template <typename RequestType, typename ResponseType>
struct Exchange {
  using Request = RequestType;
  using Response = ResponseType;
  static_assert(Request::kApi == Response::kApi);
};

using Exchanges = std::tuple<
    Exchange<ProduceRequest, ProduceResponse>, Exchange<FetchRequest, FetchResponse>,
    Exchange<ListOffsetsRequest, ListOffsetsResponse>, Exchange<MetadataRequest, MetadataResponse>,
    Exchange<OffsetCommitRequest, OffsetCommitResponse>,
    Exchange<OffsetFetchRequest, OffsetFetchResponse>,
    Exchange<FindCoordinatorRequest, FindCoordinatorResponse>,
    Exchange<JoinGroupRequest, JoinGroupResponse>, Exchange<HeartbeatRequest, HeartbeatResponse>,
    Exchange<LeaveGroupRequest, LeaveGroupResponse>, Exchange<SyncGroupRequest, SyncGroupResponse>,
    Exchange<DescribeGroupsRequest, DescribeGroupsResponse>,
    Exchange<ListGroupsRequest, ListGroupsResponse>,
    Exchange<SaslHandshakeRequest, SaslHandshakeResponse>,
    Exchange<ApiVersionsRequest, ApiVersionsResponse>,
    Exchange<CreateTopicsRequest, CreateTopicsResponse>,
    Exchange<DeleteTopicsRequest, DeleteTopicsResponse>,
    Exchange<DeleteRecordsRequest, DeleteRecordsResponse>,
    Exchange<InitProducerIdRequest, InitProducerIdResponse>,
    Exchange<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse>,
    Exchange<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse>,
    Exchange<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse>,
    Exchange<EndTxnRequest, EndTxnResponse>,
    Exchange<WriteTxnMarkersRequest, WriteTxnMarkersResponse>,
    Exchange<TxnOffsetCommitRequest, TxnOffsetCommitResponse>,
    Exchange<DescribeAclsRequest, DescribeAclsResponse>,
    Exchange<CreateAclsRequest, CreateAclsResponse>,
    Exchange<DeleteAclsRequest, DeleteAclsResponse>,
    Exchange<DescribeConfigsRequest, DescribeConfigsResponse>,
    Exchange<AlterConfigsRequest, AlterConfigsResponse>,
    Exchange<DescribeLogDirsRequest, DescribeLogDirsResponse>,
    Exchange<SaslAuthenticateRequest, SaslAuthenticateResponse>,
    Exchange<CreatePartitionsRequest, CreatePartitionsResponse>,
    Exchange<DeleteGroupsRequest, DeleteGroupsResponse>,
    Exchange<ElectLeadersRequest, ElectLeadersResponse>,
    Exchange<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>,
    Exchange<AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse>,
    Exchange<ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse>,
    Exchange<OffsetDeleteRequest, OffsetDeleteResponse>,
    Exchange<DescribeClientQuotasRequest, DescribeClientQuotasResponse>,
    Exchange<AlterClientQuotasRequest, AlterClientQuotasResponse>,
    Exchange<DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse>,
    Exchange<AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse>,
    Exchange<DescribeQuorumRequest, DescribeQuorumResponse>,
    Exchange<DescribeClusterRequest, DescribeClusterResponse>,
    Exchange<DescribeProducersRequest, DescribeProducersResponse>,
    Exchange<DescribeTransactionsRequest, DescribeTransactionsResponse>,
    Exchange<ListTransactionsRequest, ListTransactionsResponse>,
    Exchange<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>,
    Exchange<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>,
    Exchange<ListConfigResourcesRequest, ListConfigResourcesResponse>,
    Exchange<DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse>,
    Exchange<ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse>,
    Exchange<ShareGroupDescribeRequest, ShareGroupDescribeResponse>,
    Exchange<ShareFetchRequest, ShareFetchResponse>,
    Exchange<ShareAcknowledgeRequest, ShareAcknowledgeResponse>,
    Exchange<DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse>,
    Exchange<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>,
    Exchange<DeleteShareGroupOffsetsRequest, DeleteShareGroupOffsetsResponse>>;
static_assert(std::tuple_size_v<Exchanges> == kApis.size(), "each call has its messages");

// Calls visitor(Exchange<…>()) for each call.
template <typename Visitor>
void ForEachExchange(Visitor&& visitor) {
  std::apply([&](auto... exchange) { (visitor(exchange), ...); }, Exchanges());
}

}  // namespace cairn::kafka

// The handlers of the APIs: each answers or refuses its call, now or later. What a request borrows
// lives in the call. On the loop of the call's connection.
#pragma once

#include <memory>

#include "kafka/error_code.h"
#include "kafka/messages.h"
#include "kafka_rpc/call.h"
#include "kafka_rpc/reply.h"
#include "kafka_rpc/services.h"

namespace cairn::kafka_rpc {

using CallPtr = std::shared_ptr<Call>;

// acls.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeAclsRequest& request);
void Handle(const Services& services, const CallPtr& call, const kafka::CreateAclsRequest& request);
void Handle(const Services& services, const CallPtr& call, const kafka::DeleteAclsRequest& request);
// api_versions.cc
void Handle(const Services& services, const CallPtr& call, kafka::ApiVersionsRequest request);
// Of an ApiVersions request whose version nobody knows: the list, in the form of version 0.
void AnswerUnknownVersion(const CallPtr& call);
// client_quotas.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeClientQuotasRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::AlterClientQuotasRequest& request);
// config_resources.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::ListConfigResourcesRequest& request);
// configs.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeConfigsRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::AlterConfigsRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::IncrementalAlterConfigsRequest& request);
// consumer_group_calls.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::ConsumerGroupHeartbeatRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::ConsumerGroupDescribeRequest& request);
// describe_cluster.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeClusterRequest& request);
// fetch.cc
void Handle(const Services& services, const CallPtr& call, const kafka::FetchRequest& request);
// group_calls.cc
void Handle(const Services& services, const CallPtr& call, kafka::FindCoordinatorRequest request);
void Handle(const Services& services, const CallPtr& call, const kafka::JoinGroupRequest& request);
void Handle(const Services& services, const CallPtr& call, const kafka::SyncGroupRequest& request);
void Handle(const Services& services, const CallPtr& call, kafka::HeartbeatRequest request);
void Handle(const Services& services, const CallPtr& call, kafka::LeaveGroupRequest request);
// group_lists.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeGroupsRequest& request);
void Handle(const Services& services, const CallPtr& call, kafka::ListGroupsRequest request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::DeleteGroupsRequest& request);
// list_offsets.cc
void Handle(const Services& services, const CallPtr& call, kafka::ListOffsetsRequest request);
void Handle(const Services& services, const CallPtr& call,
            kafka::OffsetForLeaderEpochRequest request);
// log_dirs.cc
void Handle(const Services& services, const CallPtr& call, kafka::DescribeLogDirsRequest request);
// metadata.cc
void Handle(const Services& services, const CallPtr& call, kafka::MetadataRequest request);
// partitions.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::CreatePartitionsRequest& request);
// produce.cc
void Handle(const Services& services, const CallPtr& call, kafka::ProduceRequest request);
// offset_calls.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::OffsetCommitRequest& request);
void Handle(const Services& services, const CallPtr& call, kafka::OffsetFetchRequest request);
void Handle(const Services& services, const CallPtr& call, kafka::OffsetDeleteRequest request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::TxnOffsetCommitRequest& request);
// producer_ids.cc
void Handle(const Services& services, const CallPtr& call, kafka::InitProducerIdRequest request);
// quorum.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeQuorumRequest& request);
// reassignments.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::AlterPartitionReassignmentsRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::ListPartitionReassignmentsRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::ElectLeadersRequest& request);
// delete_records.cc
void Handle(const Services& services, const CallPtr& call, kafka::DeleteRecordsRequest request);
// delete_topics.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::DeleteTopicsRequest& request);
// sasl.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::SaslHandshakeRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::SaslAuthenticateRequest& request);
// share_fetch.cc
void Handle(const Services& services, const CallPtr& call, const kafka::ShareFetchRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::ShareAcknowledgeRequest& request);
// share_members.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::ShareGroupHeartbeatRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::ShareGroupDescribeRequest& request);
// share_offsets.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeShareGroupOffsetsRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::AlterShareGroupOffsetsRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::DeleteShareGroupOffsetsRequest& request);
// topic_partitions.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeTopicPartitionsRequest& request);
// topics.cc
void Handle(const Services& services, const CallPtr& call, kafka::CreateTopicsRequest request);
// transaction_calls.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::AddPartitionsToTxnRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::AddOffsetsToTxnRequest& request);
void Handle(const Services& services, const CallPtr& call, const kafka::EndTxnRequest& request);
// transaction_lists.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeProducersRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeTransactionsRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::ListTransactionsRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::WriteTxnMarkersRequest& request);
// users.cc
void Handle(const Services& services, const CallPtr& call,
            const kafka::DescribeUserScramCredentialsRequest& request);
void Handle(const Services& services, const CallPtr& call,
            const kafka::AlterUserScramCredentialsRequest& request);

using kafka::CodeOf;

}  // namespace cairn::kafka_rpc

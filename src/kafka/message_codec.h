// The definitions of Decode and Encode, for the files that instantiate them: messages.cc for the
// broker's side of each call, and messages_testing.cc for the client's side.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "env/slice.h"
#include "kafka/api_table.h"
#include "kafka/messages.h"
#include "kafka/reader.h"
#include "kafka/writer.h"

namespace cairn::kafka {

template <typename Message>
absl::Status Decode(std::string_view bytes, int16_t version, Message& message) {
  Reader reader(bytes, version, IsFlexible(Message::kApi, version));
  reader.ReadStruct(message);
  return reader.status();
}

template <typename Message>
void Encode(const Message& message, int16_t version, env::SliceBuffer& out) {
  Writer(out, version, IsFlexible(Message::kApi, version)).WriteStruct(message);
}

// Calls MERGED(Name) for each API whose answers a node reads from other nodes to merge them
// (kafka_rpc/gateway/merge_answers.h), and PLAIN(Name) for each other API.
// clang-format off
#define CAIRN_KAFKA_APIS(PLAIN, MERGED) \
  PLAIN(AddOffsetsToTxn) \
  PLAIN(AddPartitionsToTxn) \
  PLAIN(AlterClientQuotas) \
  PLAIN(AlterConfigs) \
  PLAIN(AlterPartitionReassignments) \
  PLAIN(AlterShareGroupOffsets) \
  PLAIN(AlterUserScramCredentials) \
  PLAIN(ApiVersions) \
  MERGED(ConsumerGroupDescribe) \
  PLAIN(ConsumerGroupHeartbeat) \
  PLAIN(CreateAcls) \
  PLAIN(CreatePartitions) \
  PLAIN(CreateTopics) \
  PLAIN(DeleteAcls) \
  MERGED(DeleteGroups) \
  MERGED(DeleteRecords) \
  PLAIN(DeleteShareGroupOffsets) \
  PLAIN(DeleteTopics) \
  PLAIN(DescribeAcls) \
  PLAIN(DescribeClientQuotas) \
  PLAIN(DescribeCluster) \
  PLAIN(DescribeConfigs) \
  MERGED(DescribeGroups) \
  MERGED(DescribeLogDirs) \
  MERGED(DescribeProducers) \
  PLAIN(DescribeQuorum) \
  MERGED(DescribeShareGroupOffsets) \
  PLAIN(DescribeTopicPartitions) \
  PLAIN(DescribeTransactions) \
  PLAIN(DescribeUserScramCredentials) \
  PLAIN(ElectLeaders) \
  PLAIN(EndTxn) \
  PLAIN(Fetch) \
  PLAIN(FindCoordinator) \
  PLAIN(Heartbeat) \
  PLAIN(IncrementalAlterConfigs) \
  PLAIN(InitProducerId) \
  PLAIN(JoinGroup) \
  PLAIN(LeaveGroup) \
  PLAIN(ListConfigResources) \
  MERGED(ListGroups) \
  MERGED(ListOffsets) \
  PLAIN(ListPartitionReassignments) \
  PLAIN(ListTransactions) \
  PLAIN(Metadata) \
  PLAIN(OffsetCommit) \
  PLAIN(OffsetDelete) \
  MERGED(OffsetFetch) \
  MERGED(OffsetForLeaderEpoch) \
  PLAIN(Produce) \
  PLAIN(SaslAuthenticate) \
  PLAIN(SaslHandshake) \
  PLAIN(ShareAcknowledge) \
  PLAIN(ShareFetch) \
  MERGED(ShareGroupDescribe) \
  PLAIN(ShareGroupHeartbeat) \
  PLAIN(SyncGroup) \
  PLAIN(TxnOffsetCommit) \
  MERGED(WriteTxnMarkers)
// clang-format on

}  // namespace cairn::kafka

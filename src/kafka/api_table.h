// The calls of Kafka's protocol that cairn has messages for, and their versions.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cairn::kafka {

// As the protocol numbers them.
enum class ApiKey : int16_t {
  kProduce = 0,
  kFetch = 1,
  kListOffsets = 2,
  kMetadata = 3,
  kOffsetCommit = 8,
  kOffsetFetch = 9,
  kFindCoordinator = 10,
  kJoinGroup = 11,
  kHeartbeat = 12,
  kLeaveGroup = 13,
  kSyncGroup = 14,
  kDescribeGroups = 15,
  kListGroups = 16,
  kSaslHandshake = 17,
  kApiVersions = 18,
  kCreateTopics = 19,
  kDeleteTopics = 20,
  kDeleteRecords = 21,
  kInitProducerId = 22,
  kOffsetForLeaderEpoch = 23,
  kAddPartitionsToTxn = 24,
  kAddOffsetsToTxn = 25,
  kEndTxn = 26,
  kWriteTxnMarkers = 27,
  kTxnOffsetCommit = 28,
  kDescribeAcls = 29,
  kCreateAcls = 30,
  kDeleteAcls = 31,
  kDescribeConfigs = 32,
  kAlterConfigs = 33,
  kDescribeLogDirs = 35,
  kSaslAuthenticate = 36,
  kCreatePartitions = 37,
  kDeleteGroups = 42,
  kElectLeaders = 43,
  kIncrementalAlterConfigs = 44,
  kAlterPartitionReassignments = 45,
  kListPartitionReassignments = 46,
  kOffsetDelete = 47,
  kDescribeClientQuotas = 48,
  kAlterClientQuotas = 49,
  kDescribeUserScramCredentials = 50,
  kAlterUserScramCredentials = 51,
  kDescribeQuorum = 55,
  kDescribeCluster = 60,
  kDescribeProducers = 61,
  kDescribeTransactions = 65,
  kListTransactions = 66,
  kConsumerGroupHeartbeat = 68,
  kConsumerGroupDescribe = 69,
  kListConfigResources = 74,
  kDescribeTopicPartitions = 75,
  kShareGroupHeartbeat = 76,
  kShareGroupDescribe = 77,
  kShareFetch = 78,
  kShareAcknowledge = 79,
  kDescribeShareGroupOffsets = 90,
  kAlterShareGroupOffsets = 91,
  kDeleteShareGroupOffsets = 92,
};

struct Api {
  ApiKey key;
  std::string_view name;
  // The versions whose layout is known: all from first to last.
  int16_t min_version;
  int16_t max_version;
  int16_t first_flexible;

  constexpr bool Has(int16_t version) const {
    return version >= min_version && version <= max_version;
  }
};

inline constexpr std::array kApis = {
    Api{ApiKey::kProduce, "Produce", 3, 13, 9},
    Api{ApiKey::kFetch, "Fetch", 4, 18, 12},
    Api{ApiKey::kListOffsets, "ListOffsets", 1, 11, 6},
    Api{ApiKey::kMetadata, "Metadata", 0, 13, 9},
    Api{ApiKey::kOffsetCommit, "OffsetCommit", 2, 10, 8},
    Api{ApiKey::kOffsetFetch, "OffsetFetch", 1, 10, 6},
    Api{ApiKey::kFindCoordinator, "FindCoordinator", 0, 6, 3},
    Api{ApiKey::kJoinGroup, "JoinGroup", 0, 9, 6},
    Api{ApiKey::kHeartbeat, "Heartbeat", 0, 4, 4},
    Api{ApiKey::kLeaveGroup, "LeaveGroup", 0, 5, 4},
    Api{ApiKey::kSyncGroup, "SyncGroup", 0, 5, 4},
    Api{ApiKey::kDescribeGroups, "DescribeGroups", 0, 6, 5},
    Api{ApiKey::kListGroups, "ListGroups", 0, 5, 3},
    Api{ApiKey::kSaslHandshake, "SaslHandshake", 0, 1, 2},
    Api{ApiKey::kApiVersions, "ApiVersions", 0, 5, 3},
    Api{ApiKey::kCreateTopics, "CreateTopics", 2, 7, 5},
    Api{ApiKey::kDeleteTopics, "DeleteTopics", 1, 6, 4},
    Api{ApiKey::kDeleteRecords, "DeleteRecords", 0, 2, 2},
    Api{ApiKey::kInitProducerId, "InitProducerId", 0, 5, 2},
    Api{ApiKey::kOffsetForLeaderEpoch, "OffsetForLeaderEpoch", 2, 4, 4},
    Api{ApiKey::kAddPartitionsToTxn, "AddPartitionsToTxn", 0, 3, 3},
    Api{ApiKey::kAddOffsetsToTxn, "AddOffsetsToTxn", 0, 4, 3},
    Api{ApiKey::kEndTxn, "EndTxn", 0, 5, 3},
    Api{ApiKey::kWriteTxnMarkers, "WriteTxnMarkers", 1, 1, 1},
    Api{ApiKey::kTxnOffsetCommit, "TxnOffsetCommit", 0, 6, 3},
    Api{ApiKey::kDescribeAcls, "DescribeAcls", 1, 3, 2},
    Api{ApiKey::kCreateAcls, "CreateAcls", 1, 3, 2},
    Api{ApiKey::kDeleteAcls, "DeleteAcls", 1, 3, 2},
    Api{ApiKey::kDescribeConfigs, "DescribeConfigs", 1, 4, 4},
    Api{ApiKey::kAlterConfigs, "AlterConfigs", 0, 2, 2},
    Api{ApiKey::kDescribeLogDirs, "DescribeLogDirs", 1, 5, 2},
    Api{ApiKey::kSaslAuthenticate, "SaslAuthenticate", 0, 2, 2},
    Api{ApiKey::kCreatePartitions, "CreatePartitions", 0, 3, 2},
    Api{ApiKey::kDeleteGroups, "DeleteGroups", 0, 3, 2},
    Api{ApiKey::kElectLeaders, "ElectLeaders", 0, 2, 2},
    Api{ApiKey::kIncrementalAlterConfigs, "IncrementalAlterConfigs", 0, 1, 1},
    Api{ApiKey::kAlterPartitionReassignments, "AlterPartitionReassignments", 0, 1, 0},
    Api{ApiKey::kListPartitionReassignments, "ListPartitionReassignments", 0, 0, 0},
    Api{ApiKey::kOffsetDelete, "OffsetDelete", 0, 0, 1},
    Api{ApiKey::kDescribeClientQuotas, "DescribeClientQuotas", 0, 1, 1},
    Api{ApiKey::kAlterClientQuotas, "AlterClientQuotas", 0, 1, 1},
    Api{ApiKey::kDescribeUserScramCredentials, "DescribeUserScramCredentials", 0, 0, 0},
    Api{ApiKey::kAlterUserScramCredentials, "AlterUserScramCredentials", 0, 0, 0},
    Api{ApiKey::kDescribeQuorum, "DescribeQuorum", 0, 2, 0},
    Api{ApiKey::kDescribeCluster, "DescribeCluster", 0, 2, 0},
    Api{ApiKey::kDescribeProducers, "DescribeProducers", 0, 0, 0},
    Api{ApiKey::kDescribeTransactions, "DescribeTransactions", 0, 0, 0},
    Api{ApiKey::kListTransactions, "ListTransactions", 0, 2, 0},
    Api{ApiKey::kConsumerGroupHeartbeat, "ConsumerGroupHeartbeat", 0, 1, 0},
    Api{ApiKey::kConsumerGroupDescribe, "ConsumerGroupDescribe", 0, 1, 0},
    Api{ApiKey::kListConfigResources, "ListConfigResources", 0, 1, 0},
    Api{ApiKey::kDescribeTopicPartitions, "DescribeTopicPartitions", 0, 0, 0},
    Api{ApiKey::kShareGroupHeartbeat, "ShareGroupHeartbeat", 1, 1, 0},
    Api{ApiKey::kShareGroupDescribe, "ShareGroupDescribe", 1, 1, 0},
    Api{ApiKey::kShareFetch, "ShareFetch", 1, 2, 0},
    Api{ApiKey::kShareAcknowledge, "ShareAcknowledge", 1, 2, 0},
    Api{ApiKey::kDescribeShareGroupOffsets, "DescribeShareGroupOffsets", 0, 1, 0},
    Api{ApiKey::kAlterShareGroupOffsets, "AlterShareGroupOffsets", 0, 0, 0},
    Api{ApiKey::kDeleteShareGroupOffsets, "DeleteShareGroupOffsets", 0, 0, 0},
};

// nullptr for a key that is not in the table.
constexpr const Api* FindApi(int16_t key) {
  for (const Api& api : kApis) {
    if (static_cast<int16_t>(api.key) == key) return &api;
  }
  return nullptr;
}

constexpr bool IsFlexible(ApiKey key, int16_t version) {
  const Api* api = FindApi(static_cast<int16_t>(key));
  return api != nullptr && version >= api->first_flexible;
}

}  // namespace cairn::kafka

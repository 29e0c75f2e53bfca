// Kafka's requests that move replicas and leaders, and fetches from a consumer's own rack.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kafka/error_code.h"
#include "kafka_rpc/cluster/node_throttles.h"
#include "sim/clients/kafka_connection.h"
#include "sim/scenarios/balancing/balance_testing.h"

namespace cairn::sim {
namespace {

using kafka::ErrorCode;
using Errors = std::vector<ErrorCode>;
using NodeIds = std::vector<int32_t>;

class KafkaBalanceTest : public BalanceSimTest {
 protected:
  // Returns what `read` makes of the response.
  template <typename Response, typename Request, typename Read>
  auto Ask(int32_t node, const Request& request, int16_t version, Read read) {
    const auto connection = std::make_shared<KafkaConnection>(world_, "client");
    connection->Open(*client_network_, On(node).address());
    std::optional<decltype(read(Response()))> result;
    connection->Send<Response>(request, version, [&](const Response* response) {
      if (response != nullptr) result = read(*response);
    });
    EXPECT_TRUE(RunUntil([&] { return result.has_value(); }));
    return result.value();
  }

  static constexpr auto kErrorsOf = [](const auto& response) {
    EXPECT_EQ(response.error, 0);
    Errors errors;
    for (const auto& topic : response.topics) {
      for (const auto& row : topic.partitions) errors.push_back(static_cast<ErrorCode>(row.error));
    }
    return errors;
  };
  Errors Alter(std::vector<kafka::AlterPartitionReassignmentsRequest::Partition> partitions,
               bool may_change_factor = true) {
    const kafka::AlterPartitionReassignmentsRequest request{
        .may_change_factor = may_change_factor, .topics = {{"t", std::move(partitions)}}};
    return Ask<kafka::AlterPartitionReassignmentsResponse>(2, request, 1, kErrorsOf);
  }
  std::vector<kafka::ListPartitionReassignmentsResponse::Partition> List() {
    return Ask<kafka::ListPartitionReassignmentsResponse>(
        2, kafka::ListPartitionReassignmentsRequest(), 0, [](const auto& response) {
          EXPECT_EQ(response.error, 0);
          using Rows = decltype(response.topics[0].partitions);
          return response.topics.empty() ? Rows() : response.topics[0].partitions;
        });
  }
  ErrorCode Throttle(std::string_view node, std::optional<std::string_view> rate) {
    kafka::IncrementalAlterConfigsRequest request;
    auto& resource = request.resources.emplace_back();
    resource.kind = static_cast<int8_t>(kafka::ResourceKind::kNode);
    resource.name = node;
    auto& config = resource.configs.emplace_back();
    config.name = "leader.replication.throttled.rate";
    config.operation =
        static_cast<int8_t>(rate ? kafka::ConfigOperation::kSet : kafka::ConfigOperation::kDelete);
    config.value = rate;
    return Ask<kafka::IncrementalAlterConfigsResponse>(1, request, 1, [](const auto& response) {
      return static_cast<ErrorCode>(response.results.at(0).error);
    });
  }

  struct Fetched {
    ErrorCode error = ErrorCode::kNone;
    int32_t read_replica = -1;
    bool has_records = false;
    friend bool operator==(const Fetched&, const Fetched&) = default;
  };
  Fetched Fetch(int32_t node, const std::string& rack, int64_t offset) {
    kafka::FetchRequest request{.max_wait_ms = 500, .min_bytes = 1};
    request.rack_id = rack;
    request.topics.push_back({.name = "t", .partitions = {{.offset = offset, .max_bytes = 1000}}});
    return Ask<kafka::FetchResponse>(node, request, 11, [](const kafka::FetchResponse& response) {
      const auto& row = response.topics.at(0).partitions.at(0);
      return Fetched{static_cast<ErrorCode>(row.error), row.read_replica,
                     row.records && !row.records->received.empty()};
    });
  }
  // Fills the topic, and waits until its replicas are known to be in sync.
  void Prepare(broker::TopicSettingsChange settings = {}) {
    ASSERT_NO_FATAL_FAILURE(CreateTopic(std::move(settings)));
    ASSERT_NO_FATAL_FAILURE(Produce(3));
    world_.fabric.RunFor(2 * kSecond);
    leader_ = On(1).node().LeaderOf(topic()->group(0)).value();
    follower_ = leader_ % 3 + 1;
    rack_ = On(follower_).rack();
  }

  std::unique_ptr<env::Network> client_network_ = world_.network.AddHost("client", world_.fabric);
  int32_t leader_ = 0;
  int32_t follower_ = 0;
  std::string rack_;  // the follower's
};

TEST_F(KafkaBalanceTest, AReassignmentIsListedUntilItIsCancelledOrDone) {
  ASSERT_NO_FATAL_FAILURE(Create(1, 1));
  ASSERT_EQ(Alter({{0, NodeIds{1}}}), Errors{ErrorCode::kNone});
  ASSERT_TRUE(Within(20, [&] { return InPlace() && List().empty(); }));
  EXPECT_EQ(Alter({{0}}), Errors{ErrorCode::kNoReassignmentInProgress});
  On(3).Pause();
  ASSERT_TRUE(Within(20, [&] { return Says(0, "has not answered"); }));
  ASSERT_EQ(Alter({{0, NodeIds{3}}}), Errors{ErrorCode::kNone});
  const auto listed = List();
  ASSERT_EQ(listed.size(), 1U);
  EXPECT_EQ(listed[0].replicas, (NodeIds{3, 1}));
  EXPECT_EQ(listed[0].adding, NodeIds{3});
  EXPECT_EQ(listed[0].removing, NodeIds{1});
  EXPECT_EQ(Alter({{0}}), Errors{ErrorCode::kNone});
  EXPECT_EQ(Replicas(), (std::vector{1, 0, 0}));
}

TEST_F(KafkaBalanceTest, TheFactorChangesOnlyForAllPartitions) {
  ASSERT_NO_FATAL_FAILURE(Create(2, 1));
  const NodeIds all = {1, 2, 3};
  EXPECT_EQ(Alter({{0, NodeIds{9}}, {1, NodeIds{1, 1}}, {2, all}}),
            (Errors{ErrorCode::kInvalidReplicaAssignment, ErrorCode::kInvalidReplicaAssignment,
                    ErrorCode::kUnknownTopicOrPartition}));
  EXPECT_EQ(Alter({{0, all}}), Errors{ErrorCode::kInvalidReplicationFactor});
  EXPECT_EQ(Alter({{0, all}, {1, all}}, false), Errors(2, ErrorCode::kInvalidReplicationFactor));
  EXPECT_EQ(Alter({{0, all}, {1, all}}), Errors(2, ErrorCode::kNone));
  EXPECT_EQ(topic()->replication_factor, 3);
  EXPECT_TRUE(Within(20, [&] { return InPlace() && List().empty(); }));
}

TEST_F(KafkaBalanceTest, AnElectionReturnsTheLeadToThePreferredReplica) {
  ASSERT_NO_FATAL_FAILURE(Prepare());
  const auto elect = [&](int8_t type) {
    const kafka::ElectLeadersRequest request{
        .type = type, .topics = std::vector<kafka::NamedPartitions>{{"t", {0}}}};
    return Ask<kafka::ElectLeadersResponse>(follower_, request, 2, kErrorsOf);
  };
  EXPECT_EQ(elect(kafka::ElectLeadersRequest::kPreferred), Errors{ErrorCode::kElectionNotNeeded});
  Machine& preferred = On(leader_);
  preferred.Crash(true);
  world_.fabric.RunFor(5 * kSecond);
  preferred.Boot();
  ASSERT_TRUE(Within(5, [&] { return InPlace(); }));
  EXPECT_EQ(elect(kafka::ElectLeadersRequest::kUnclean), Errors{ErrorCode::kElectionNotNeeded});
  EXPECT_EQ(elect(kafka::ElectLeadersRequest::kPreferred), Errors{ErrorCode::kNone});
  EXPECT_TRUE(preferred.node().LeadershipOf(topic()->group(0)).leads_here);
}

TEST_F(KafkaBalanceTest, AThrottleLowersTheCopyRateUntilItIsDeleted) {
  const auto rate = [&] { return cluster::CopyRateOf(cluster_.Metadata()->metadata, NodeId(2)); };
  const uint64_t usual = rate();
  const auto refusal = [&](std::string_view node, std::string_view value) {
    const auto view = cluster_.Metadata();
    kafka_rpc::ThrottleChange change(view->metadata, node, /*resets_others=*/false);
    return change.Set(kafka_rpc::kNodeThrottles[0].name, value).value().code;
  };
  EXPECT_EQ(refusal("2", "fast"), ErrorCode::kInvalidConfig);
  EXPECT_EQ(refusal("", "5000"), ErrorCode::kInvalidRequest);
  EXPECT_EQ(Throttle("2", "5000"), ErrorCode::kNone);
  EXPECT_EQ(rate(), 5000U);
  EXPECT_EQ(Throttle("2", std::nullopt), ErrorCode::kNone);
  EXPECT_EQ(rate(), usual);
}

TEST_F(KafkaBalanceTest, TheQuorumIsTheControllersGroup) {
  const kafka::DescribeQuorumRequest request{.topics = {{"__cluster_metadata", {{0}}}}};
  const auto ask = [&] {
    return Ask<kafka::DescribeQuorumResponse>(
        2, request, 1, [](const auto& response) { return response.topics.at(0).partitions.at(0); });
  };
  ASSERT_TRUE(Within(20, [&] { return ask().voters.size() == 3; }));
  EXPECT_TRUE(On(ask().leader_id).node().controller_replica()->is_leader());
}

TEST_F(KafkaBalanceTest, AConsumerReadsInItsOwnRack) {
  ASSERT_NO_FATAL_FAILURE(Prepare());
  EXPECT_EQ(Fetch(leader_, rack_, 0), Fetched{.read_replica = follower_});
  EXPECT_EQ(Fetch(follower_, rack_, 0), Fetched{.has_records = true});
  EXPECT_EQ(Fetch(follower_, rack_, 3), Fetched());
  EXPECT_EQ(Fetch(leader_, On(leader_).rack(), 0), Fetched{.has_records = true});
  EXPECT_EQ(Fetch(leader_, "elsewhere", 0), Fetched{.has_records = true});
  EXPECT_EQ(Fetch(follower_, "", 0), Fetched{.error = ErrorCode::kNotLeader});
}

TEST_F(KafkaBalanceTest, OnlyTheLeaderDecidesThatAnOffsetIsOutOfRange) {
  ASSERT_NO_FATAL_FAILURE(Prepare());
  EXPECT_EQ(Fetch(leader_, rack_, 1'000).error, ErrorCode::kOffsetOutOfRange);
  EXPECT_TRUE(Within(
      5, [&] { return Fetch(follower_, rack_, 1'000).error == ErrorCode::kOffsetOutOfRange; }));
  for (const int32_t other : {leader_, 6 - leader_ - follower_}) {
    world_.network.CutBoth(On(follower_).host(), On(other).host());
  }
  ASSERT_NO_FATAL_FAILURE(Produce(2));
  EXPECT_NE(Fetch(follower_, rack_, 4).error, ErrorCode::kOffsetOutOfRange);
  world_.fabric.RunFor(4 * kSecond);
  EXPECT_EQ(Fetch(follower_, rack_, 0).error, ErrorCode::kNotLeader);
  EXPECT_EQ(Fetch(leader_, rack_, 4), Fetched{.has_records = true});
}

TEST_F(KafkaBalanceTest, ACompactedTopicIsReadFromItsLeader) {
  broker::TopicSettingsChange compacted;
  compacted.cleanup_policy = broker::kCleanupCompact;
  ASSERT_NO_FATAL_FAILURE(Prepare(compacted));
  EXPECT_EQ(Fetch(leader_, rack_, 0), Fetched{.has_records = true});
  EXPECT_EQ(Fetch(follower_, rack_, 0).error, ErrorCode::kNotLeader);
}

}  // namespace
}  // namespace cairn::sim

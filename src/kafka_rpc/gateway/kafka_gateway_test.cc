// Kafka's clients that know one address: any node behind it answers for the whole cluster.
#include "server/kafka_gateway.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "broker/birth_term.h"
#include "monitoring/group_client_testing.h"
#include "server/cluster_testing.h"

namespace cairn::server {
namespace {

using kafka_rpc::TestClient;

constexpr int kPartitions = 6;

class KafkaGatewayTest : public ClusterFixture {
 protected:
  void Adjust(ServerConfig& config) override {
    config.kafka_gateway_addr = "127.0.0.1:0";
    config.kafka_gateway_advertise_addr = "kafka.example:9092";
  }
  void SetUp() override {
    ClusterFixture::SetUp();
    const std::string log = log_lines_.str();
    const std::string logged = R"(reach the whole cluster","address":")";
    for (size_t at = log.find(logged); at != std::string::npos; at = log.find(logged, at + 1)) {
      const size_t begin = at + logged.size();
      gateways_.push_back(log.substr(begin, log.find('"', begin) - begin));
    }
    ASSERT_EQ(gateways_.size(), kNodes) << log;
  }

  // Asks until no part has a temporary error.
  template <typename Response, typename Request, typename IsAnswered>
  std::unique_ptr<kafka_rpc::Answered<Response>> Ask(const std::string& address,
                                                     const Request& request, int16_t version,
                                                     IsAnswered is_answered) {
    TestClient client(address);
    std::unique_ptr<kafka_rpc::Answered<Response>> answer;
    EXPECT_TRUE(Await([&] {
      answer = client.Call<Response>(request, version);
      return is_answered(answer->response);
    }));
    return answer;
  }

  std::vector<std::string> gateways_;
};

TEST_F(KafkaGatewayTest, EveryReplicaLeaderAndCoordinatorIsAListedBroker) {
  CreateTopic("orders", kPartitions);
  kafka::MetadataRequest request;
  request.topics = {{.name = "orders"}};
  kafka::FindCoordinatorRequest find;
  find.keys = {"readers"};
  for (const auto& [software, count] : {std::pair("apache-kafka-java", 3u), {"librdkafka", 1u}}) {
    for (const std::string& gateway : gateways_) {
      TestClient client(gateway);
      client.Call<kafka::ApiVersionsResponse>(
          kafka::ApiVersionsRequest{.software = software, .software_version = "1"}, 3);
      std::unique_ptr<kafka_rpc::Answered<kafka::MetadataResponse>> answer;
      ASSERT_TRUE(Await([&, brokers = count] {
        answer = client.Call<kafka::MetadataResponse>(request, 9);
        const auto& partitions = (*answer)->topics.at(0).partitions;
        return (*answer)->nodes.size() == brokers && partitions.size() == kPartitions &&
               std::ranges::all_of(partitions, [](const auto& one) { return one.error == 0; });
      })) << software;
      std::set<int32_t> listed;
      for (const auto& node : (*answer)->nodes) {
        EXPECT_EQ(node.host, "kafka.example");
        EXPECT_EQ(node.port, 9092);
        listed.insert(node.id);
      }
      EXPECT_TRUE(listed.contains((*answer)->controller_id));
      for (const auto& partition : (*answer)->topics[0].partitions) {
        EXPECT_TRUE(listed.contains(partition.leader_id));
        EXPECT_GT(partition.leader_epoch, 0);
        EXPECT_EQ(partition.replicas.size(), 3u);
        EXPECT_EQ(std::set(partition.replicas.begin(), partition.replicas.end()), listed);
      }
      EXPECT_TRUE(Await([&] {
        const auto found = client.Call<kafka::FindCoordinatorResponse>(find, 4);
        const auto& one = (*found)->coordinators.at(0);
        return one.error == 0 && listed.contains(one.id) && one.host == "kafka.example";
      }));
    }
  }
}

TEST_F(KafkaGatewayTest, AClientThatSeesOneBrokerGetsReplicatedTopics) {
  TestClient client(gateways_[0]);
  client.Call<kafka::ApiVersionsResponse>(kafka::ApiVersionsRequest(), 2);
  kafka::CreateTopicsRequest request;
  request.topics.push_back({.name = "schemas", .partition_count = 1, .replication_factor = 1});
  request.topics.push_back({.name = "placed", .assignments = {{.partition = 0, .nodes = {0}}}});
  const auto created = client.Call<kafka::CreateTopicsResponse>(request, 7);
  ASSERT_EQ((*created)->topics.size(), 2u);
  for (const auto& topic : (*created)->topics) EXPECT_EQ(topic.replication_factor, 3) << topic.name;
}

TEST_F(KafkaGatewayTest, TheReplicaListHasTheReplicationFactorWhileANodeIsAway) {
  StopNode(2);
  kafka::MetadataRequest request;
  request.topics.emplace();
  Ask<kafka::MetadataResponse>(gateways_[0], request, 9,
                               [](const auto& logged) { return logged.nodes.size() == 2; });
  kafka::CreateTopicsRequest create;
  create.topics.push_back({.name = "orders", .partition_count = 1, .replication_factor = 3});
  Ask<kafka::CreateTopicsResponse>(gateways_[0], create, 7, [](const auto& logged) {
    const auto error = static_cast<kafka::ErrorCode>(logged.topics.at(0).error);
    return error == kafka::ErrorCode::kNone || error == kafka::ErrorCode::kTopicExists;
  });
  request.topics = {{.name = "orders"}};
  const auto answer = Ask<kafka::MetadataResponse>(
      gateways_[0], request, 9,
      [](const auto& logged) { return !logged.topics.at(0).partitions.empty(); });
  const auto& partition = (*answer)->topics.at(0).partitions.at(0);
  EXPECT_EQ(std::set(partition.replicas.begin(), partition.replicas.end()).size(), 3u);
  EXPECT_EQ(partition.in_sync.size(), 2u);
  EXPECT_EQ(partition.offline.size(), 1u);
}

TEST_F(KafkaGatewayTest, AnswersForPartitionsThatOtherNodesLead) {
  CreateTopic("orders", kPartitions);
  std::set<int> leaders;
  for (int32_t i = 0; i < kPartitions; ++i) leaders.insert(LeaderOf("orders", i));
  ASSERT_EQ(leaders.size(), kNodes) << "each node leads some";

  kafka::ListOffsetsRequest ends;
  ends.topics.push_back({.name = "orders"});
  kafka::OffsetForLeaderEpochRequest epochs;
  epochs.topics.push_back({.name = "orders"});
  for (int32_t i = 0; i < kPartitions; ++i) {
    ends.topics[0].partitions.push_back({.partition = i, .timestamp = -1});
    epochs.topics[0].partitions.push_back({.partition = i, .leader_epoch = 0});
  }
  const auto all_answered = [](const auto& response) {
    for (const auto& partition : response.topics.at(0).partitions) {
      if (partition.error != 0) return false;
    }
    return response.topics[0].partitions.size() == kPartitions;
  };
  for (const std::string& gateway : gateways_) {
    const auto found = Ask<kafka::ListOffsetsResponse>(gateway, ends, 7, all_answered);
    for (const auto& partition : found->response.topics[0].partitions) {
      EXPECT_EQ(partition.offset, 0);
    }
    Ask<kafka::OffsetForLeaderEpochResponse>(gateway, epochs, 4, all_answered);
  }
}

TEST_F(KafkaGatewayTest, AFetchThatCannotWaitReportsTheEndsOfAllPartitions) {
  CreateTopic("orders", kPartitions);
  kafka::FetchRequest fetch;
  fetch.topics.push_back({.name = "orders"});
  for (int32_t i = 0; i < kPartitions; ++i) fetch.topics[0].partitions.push_back({.partition = i});

  // Each attempt has a new connection, so that its node has forgotten the ends. A slow leader may
  // cause an error.
  for (const std::string& gateway : gateways_) {
    EXPECT_TRUE(Await([&] {
      const auto answer = TestClient(gateway).Call<kafka::FetchResponse>(fetch, 11);
      const auto& partitions = answer->response.topics.at(0).partitions;
      for (const auto& one : partitions) EXPECT_TRUE(one.error != 0 || one.high_watermark == 0);
      return std::ranges::all_of(partitions, [](const auto& one) { return one.error == 0; });
    }));
  }
}

TEST_F(KafkaGatewayTest, ANewConsumerDoesNotGetTheEndThatWasReadAheadForAnother) {
  CreateTopic("orders");
  const int leader = LeaderOf("orders");
  const std::string& gateway = gateways_[static_cast<size_t>(FollowerOf("orders"))];
  kafka::FetchRequest fetch{.max_wait_ms = 200, .min_bytes = 1};
  fetch.topics.push_back({.name = "orders"});
  fetch.topics[0].partitions.push_back({.partition = 0, .offset = 0, .max_bytes = 1 << 20});
  int64_t& offset = fetch.topics[0].partitions[0].offset;

  // The gateway does not wait long for a slow leader.
  EXPECT_TRUE(Await([&] {
    TestClient other(gateway);
    other.Call<kafka::FetchResponse>(fetch, 11);
    for (int i = 0; i < 2; ++i) EXPECT_TRUE(ProduceAt(leader, "orders").ok());
    const auto answer = TestClient(gateway).Call<kafka::FetchResponse>(fetch, 11);
    offset += 2;
    return answer->response.topics.at(0).partitions.at(0).high_watermark == offset;
  }));
}

TEST_F(KafkaGatewayTest, FencesAConsumerThatHasReadAnEarlierTopicOfTheName) {
  CreateTopic("orders");
  const int64_t created_ms =
      NodeAt(LeaderOf("orders")).metadata()->metadata.FindTopic("orders")->created_ms;
  const int32_t birth = broker::BirthTerm(created_ms).value();

  for (const std::string& gateway : gateways_) {
    kafka::FetchRequest fetch;
    fetch.topics.push_back({.name = "orders"});
    fetch.topics[0].partitions.push_back({.partition = 0, .current_epoch = birth + 1});
    Ask<kafka::FetchResponse>(gateway, fetch, 12, [](const auto& response) {
      return response.topics.at(0).partitions.at(0).error == 0;
    });

    fetch.topics[0].partitions[0].current_epoch = birth - 1;
    TestClient client(gateway);
    const auto fenced = client.Call<kafka::FetchResponse>(fetch, 12);
    const auto& partition = (*fenced)->topics.at(0).partitions.at(0);
    EXPECT_EQ(static_cast<kafka::ErrorCode>(partition.error), kafka::ErrorCode::kFencedLeaderEpoch);
    EXPECT_FALSE(partition.current_leader.has_value());
  }
}

TEST_F(KafkaGatewayTest, AnswersForGroupsThatOtherNodesCoordinate) {
  CreateTopic("orders");
  std::vector<std::string> names;
  names.reserve(12);
  for (int i = 0; i < 12; ++i) names.push_back("group-" + std::to_string(i));
  monitoring::GroupClient client(gateways_[0]);
  for (const std::string& name : names) {
    ASSERT_TRUE(Await([&] { return !client.Coordinator(name).empty(); }));
    ASSERT_TRUE(Await([&] { return client.Commit(name, "orders", 0, 42) == 0; }));
  }

  kafka::OffsetFetchRequest offsets;
  kafka::DescribeGroupsRequest describe;
  for (const std::string& name : names) {
    offsets.groups.push_back({.group = name});
    offsets.groups.back().topics.emplace();
    offsets.groups.back().topics->push_back({.name = "orders", .partitions = {0}});
    describe.groups.emplace_back(name);
  }
  const auto all_answered = [&](const auto& response) {
    for (const auto& group : response.groups) {
      if (group.error != 0) return false;
    }
    return response.groups.size() == names.size();
  };
  for (const std::string& gateway : gateways_) {
    const auto read = Ask<kafka::OffsetFetchResponse>(gateway, offsets, 8, all_answered);
    for (const auto& group : read->response.groups) {
      EXPECT_EQ(group.topics.at(0).partitions.at(0).offset, 42) << group.group;
    }
    const auto described = Ask<kafka::DescribeGroupsResponse>(gateway, describe, 5, all_answered);
    for (const auto& group : described->response.groups) EXPECT_EQ(group.state, "Empty");
    const auto listed = Ask<kafka::ListGroupsResponse>(
        gateway, kafka::ListGroupsRequest(), 4,
        [](const kafka::ListGroupsResponse& response) { return response.error == 0; });
    std::set<std::string_view> seen;
    for (const auto& group : listed->response.groups) seen.insert(group.group);
    EXPECT_EQ(seen.size(), names.size());
  }

  // A list that lacks the groups of an absent node must be an error.
  StopNode(2);
  TestClient asks(gateways_[0]);
  const auto listed = asks.Call<kafka::ListGroupsResponse>(kafka::ListGroupsRequest(), 4);
  EXPECT_TRUE((*listed)->error != 0 || (*listed)->groups.size() == names.size());
}

TEST_F(KafkaGatewayTest, ShowsTheLogDirectoryOfEveryNode) {
  const auto answer = Ask<kafka::DescribeLogDirsResponse>(
      gateways_[0], kafka::DescribeLogDirsRequest(), 5,
      [](const auto& logged) { return logged.results.size() == kNodes; });
  int node = 0;
  for (const auto& result : (*answer)->results) {
    EXPECT_TRUE(result.directory.starts_with("node-" + std::to_string(++node) + ":/"))
        << result.directory;
    EXPECT_GE(result.total_bytes, result.usable_bytes);
    EXPECT_GT(result.usable_bytes, 0);
  }
}

}  // namespace
}  // namespace cairn::server

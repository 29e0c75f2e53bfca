// A request that repeats a name gets one description for it.
#include <string>
#include <string_view>
#include <vector>

#include "kafka_rpc/kafka_server_testing.h"

namespace cairn::kafka_rpc {
namespace {

using RepeatsTest = KafkaServerTest;

TEST_F(RepeatsTest, ATopicIsDescribedOnce) {
  CreateTopic("orders");
  TestClient client(address_);
  kafka::MetadataRequest metadata;
  metadata.topics.emplace(1000, kafka::MetadataRequest::Topic{.name = "orders"})
      .push_back({.name = "default"});
  EXPECT_EQ((*client.Call<kafka::MetadataResponse>(metadata, 9))->topics.size(), 2u);

  kafka::DescribeConfigsRequest configs;
  for (const std::string_view name : {"retention.ms", "segment.ms", "retention.ms"}) {
    configs.resources.push_back({.kind = static_cast<int8_t>(kafka::ResourceKind::kTopic),
                                 .name = "orders",
                                 .names = std::vector<std::string_view>{name}});
  }
  const auto described = client.Call<kafka::DescribeConfigsResponse>(configs, 4);
  ASSERT_EQ((*described)->results.size(), 1u);
  EXPECT_EQ((*described)->results[0].configs.size(), 2u);

  kafka::FetchRequest fetch;
  fetch.topics.push_back({.name = "orders", .partitions = {{}, {}}});
  fetch.topics.push_back({.name = "orders", .partitions = {{}, {}}});
  const auto fetched = client.Call<kafka::FetchResponse>(fetch, 11);
  ASSERT_EQ((*fetched)->topics.size(), 1u);
  EXPECT_EQ((*fetched)->topics[0].partitions.size(), 1u);
}

TEST_F(RepeatsTest, AGroupAndItsOffsetsAreDescribedOnce) {
  AwaitCoordinator("readers");
  TestClient client(address_);
  kafka::OffsetFetchRequest offsets;
  for (const int32_t partition : {0, 1, 0}) {
    offsets.groups.push_back({.group = "readers"});
    offsets.groups.back().topics.emplace().push_back(
        {.name = "orders", .partitions = {partition, partition}});
  }
  const auto read = client.Call<kafka::OffsetFetchResponse>(offsets, 8);
  ASSERT_EQ((*read)->groups.size(), 1u);
  ASSERT_EQ((*read)->groups[0].topics.size(), 1u);
  EXPECT_EQ((*read)->groups[0].topics[0].partitions.size(), 2u);

  kafka::DescribeGroupsRequest classic;
  classic.groups = {"readers", "readers"};
  EXPECT_EQ((*client.Call<kafka::DescribeGroupsResponse>(classic, 5))->groups.size(), 1u);
  kafka::ConsumerGroupDescribeRequest newer;
  newer.groups = {"readers", "readers"};
  EXPECT_EQ((*client.Call<kafka::ConsumerGroupDescribeResponse>(newer, 0))->groups.size(), 1u);
}

TEST_F(RepeatsTest, AnErrorMayQuoteTheLongestText) {
  TestClient client(address_);
  const std::string name(32'767, 'n');
  kafka::CreateTopicsRequest request;
  request.topics.push_back({.name = "orders", .configs = {{name, "1"}}});
  EXPECT_EQ((*client.Call<kafka::CreateTopicsResponse>(request, 2))->topics.at(0).error,
            Code(kafka::ErrorCode::kInvalidConfig));
}

}  // namespace
}  // namespace cairn::kafka_rpc

// More partitions, and what they take, as Kafka's tools ask for them.
#include <string>

#include "kafka_rpc/kafka_server_testing.h"
#include "log/records.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ErrorCode;
using testing::HasSubstr;

class PartitionsTest : public KafkaServerTest {
 protected:
  // What the client is told of its wish for so many partitions of "orders".
  std::pair<ErrorCode, std::string> Ask(int32_t count, bool validate_only = false) {
    kafka::CreatePartitionsRequest request;
    request.topics.push_back({.name = "orders", .count = count});
    request.validate_only = validate_only;
    TestClient client(address_);
    const auto answer = client.Call<kafka::CreatePartitionsResponse>(request, 3);
    const auto& result = (*answer)->results.at(0);
    return {static_cast<ErrorCode>(result.error), std::string(result.error_text.value_or(""))};
  }

  size_t CountOf(const std::string& topic) {
    return node_->metadata()->metadata.FindTopic(topic)->partitions.size();
  }

  absl::Status Produce(const std::string& topic, int32_t partition) {
    const auto found = node_->FindPartition(topic, PartitionId(partition));
    if (!found.ok()) return found.status();
    log::BatchBuilder builder;
    builder.Add("key", "value", env::SystemClock().WallMs());
    std::promise<absl::Status> stored;
    (*found)->Produce(builder.Take(), std::nullopt,
                      [&](const absl::StatusOr<broker::ProduceResult>& result) {
                        stored.set_value(result.status());
                      });
    return stored.get_future().get();
  }
};

TEST_F(PartitionsTest, ATopicGetsMoreAndKeepsWhatItHas) {
  CreateTopic("orders", 2);
  ASSERT_TRUE(Produce("orders", 1).ok());
  EXPECT_EQ(Ask(5, /*validate_only=*/true).first, ErrorCode::kNone);
  EXPECT_EQ(CountOf("orders"), 2u);
  EXPECT_EQ(Ask(5).first, ErrorCode::kNone);
  EXPECT_EQ(CountOf("orders"), 5u);
  // The answer came when they had leaders.
  EXPECT_TRUE(Produce("orders", 4).ok());
  EXPECT_EQ((*node_->FindPartition("orders", PartitionId(1)))->high_watermark(), Offset(1));
}

TEST_F(PartitionsTest, FewerOrTooManyAreRefusedInWords) {
  CreateTopic("orders", 2);
  for (const int32_t count : {-1, 1, 2, 10'001}) {
    const auto [code, why] = Ask(count);
    EXPECT_EQ(code, ErrorCode::kInvalidPartitions) << count;
    EXPECT_THAT(why, HasSubstr("has 2 partitions")) << count;
  }
  EXPECT_EQ(CountOf("orders"), 2u);
}

TEST_F(PartitionsTest, TellsWhatTheReplicasTakeOfTheDisk) {
  CreateTopic("orders", 2);
  ASSERT_TRUE(Produce("orders", 1).ok());
  kafka::DescribeLogDirsRequest request;
  request.topics.emplace();
  request.topics->push_back({.name = "orders", .partitions = {0, 1}});
  TestClient client(address_);
  const auto answer = client.Call<kafka::DescribeLogDirsResponse>(request, 4);
  const auto& directory = (*answer)->results.at(0);
  ASSERT_EQ(directory.topics.size(), 1u);
  const auto& partitions = directory.topics[0].partitions;
  ASSERT_EQ(partitions.size(), 2u);
  EXPECT_GT(partitions[1].size_bytes, partitions[0].size_bytes);
  EXPECT_EQ(partitions[1].lag, 0);
  EXPECT_GT(directory.usable_bytes, 0);
}

}  // namespace
}  // namespace cairn::kafka_rpc

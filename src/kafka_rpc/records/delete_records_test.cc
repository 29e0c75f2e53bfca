// DeleteRecords, as Kafka's clients ask for it.
#include <string>
#include <utility>
#include <vector>

#include "kafka_rpc/kafka_server_testing.h"
#include "log/records.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::DeleteRecordsRequest;
using kafka::DeleteRecordsResponse;
using kafka::ErrorCode;

class DeleteRecordsTest : public KafkaServerTest {
 protected:
  std::shared_ptr<broker::Partition> Find(const std::string& topic, int32_t partition) {
    return node_->FindPartition(topic, PartitionId(partition)).value();
  }

  void Produce(const std::string& topic, int32_t partition, int records) {
    for (int i = 0; i < records; ++i) {
      log::BatchBuilder builder;
      builder.Add("key", "value", env::SystemClock().WallMs());
      std::promise<absl::Status> stored;
      Find(topic, partition)
          ->Produce(builder.Take(), std::nullopt,
                    [&](const absl::StatusOr<broker::ProduceResult>& result) {
                      stored.set_value(result.status());
                    });
      ASSERT_TRUE(stored.get_future().get().ok());
    }
  }

  // Error and beginning of each partition that is asked for with an offset.
  using Results = std::vector<std::pair<ErrorCode, int64_t>>;
  Results Delete(const std::string& topic,
                 std::vector<DeleteRecordsRequest::Partition> partitions) {
    DeleteRecordsRequest request;
    request.topics.push_back({.name = topic, .partitions = std::move(partitions)});
    TestClient client(address_);
    const auto answer = client.Call<DeleteRecordsResponse>(request, 2);
    Results results;
    for (const auto& one : (*answer)->topics.at(0).partitions) {
      results.emplace_back(static_cast<ErrorCode>(one.error), one.log_start);
    }
    return results;
  }
};

TEST_F(DeleteRecordsTest, RecordsBeforeAnOffsetCannotBeReadAnyMore) {
  CreateTopic("orders", 2);
  Produce("orders", 0, 5);
  Produce("orders", 1, 3);
  EXPECT_EQ(Delete("orders", {{.partition = 1, .offset = -1}, {.partition = 0, .offset = 2}}),
            (Results{{ErrorCode::kNone, 3}, {ErrorCode::kNone, 2}}));
  EXPECT_TRUE(absl::IsOutOfRange(
      Find("orders", 0)->ReadNow(Offset(1), 1, broker::ReadSource::kDisk).status()));
  EXPECT_EQ(Find("orders", 0)->ReadNow(Offset(2), 1, broker::ReadSource::kDisk)->log_start,
            Offset(2));
  EXPECT_EQ(Find("orders", 1)->log_start(), Offset(3));
  Produce("orders", 1, 1);
  EXPECT_EQ(Find("orders", 1)->high_watermark(), Offset(4)) << "offsets go on";
  EXPECT_EQ(Delete("orders", {{.partition = 0, .offset = 1}}), (Results{{ErrorCode::kNone, 2}}))
      << "what is deleted stays so";
}

TEST_F(DeleteRecordsTest, BadPartitionsAreRefusedAndTheOthersAreDone) {
  CreateTopic("orders");
  Produce("orders", 0, 2);
  EXPECT_EQ(Delete("orders", {{.partition = 0, .offset = 3},
                              {.partition = 7, .offset = 0},
                              {.partition = 0, .offset = -2},
                              {.partition = 0, .offset = 1}}),
            (Results{{ErrorCode::kOffsetOutOfRange, -1},
                     {ErrorCode::kUnknownTopicOrPartition, -1},
                     {ErrorCode::kOffsetOutOfRange, -1},
                     {ErrorCode::kNone, 1}}));
  EXPECT_EQ(Delete("nothing", {{.partition = 0, .offset = 0}}),
            (Results{{ErrorCode::kUnknownTopicOrPartition, -1}}));
}

TEST_F(DeleteRecordsTest, ATopicThatKeepsTheLastRecordOfEachKeyLosesNone) {
  CreateTopic("changes", 1, {.cleanup_policy = broker::kCleanupCompact});
  Produce("changes", 0, 2);
  EXPECT_EQ(Delete("changes", {{.partition = 0, .offset = 1}}),
            (Results{{ErrorCode::kPolicyViolation, -1}}));
  EXPECT_THAT(observer_.refused(), testing::ElementsAre(testing::HasSubstr("compact,delete")));
  AwaitCoordinator("billing");
  EXPECT_EQ(Delete("__groups", {{.partition = 0, .offset = 0}}),
            (Results{{ErrorCode::kInvalidTopic, -1}}));
  EXPECT_EQ(Find("changes", 0)->log_start(), Offset(0));
}

}  // namespace
}  // namespace cairn::kafka_rpc

// Fetch sessions, and the limits of a response, as clients see them.
#include <map>
#include <string>
#include <vector>

#include "kafka/record_batch.h"
#include "kafka_rpc/kafka_server_testing.h"
#include "log/records.h"

namespace cairn::kafka_rpc {
namespace {

class FetchTest : public KafkaServerTest {
 protected:
  static constexpr int16_t kVersion = 11;
  static constexpr int32_t kLongWaitMs = 60'000;
  struct Row {
    int32_t partition = 0;
    int16_t error = 0;
    int64_t high_watermark = 0;
    size_t bytes = 0;
  };

  void Append(int32_t partition, size_t bytes = 100) {
    const auto target = node_->FindPartition("orders", PartitionId(partition)).value();
    Await([&] {
      log::BatchBuilder builder;
      builder.Add(std::nullopt, std::string(bytes, 'x'), env::SystemClock().WallMs());
      std::promise<bool> stored;
      target->Produce(builder.Take(), std::nullopt,
                      [&](const auto& done) { stored.set_value(done.ok()); });
      return stored.get_future().get();
    });
  }
  // With one record in each partition, so that all have a leader.
  void CreateOrders(int32_t partitions, size_t bytes = 100) {
    CreateTopic("orders", partitions);
    for (int32_t i = 0; i < partitions; ++i) Append(i, bytes);
  }

  static std::map<int32_t, int64_t> All(int32_t partitions, int64_t offset) {
    std::map<int32_t, int64_t> offsets;
    for (int32_t i = 0; i < partitions; ++i) offsets[i] = offset;
    return offsets;
  }
  // The next request of the session.
  kafka::FetchRequest Request(const std::map<int32_t, int64_t>& offsets, int32_t wait_ms = 0) {
    kafka::FetchRequest request;
    request.max_wait_ms = wait_ms;
    request.min_bytes = 1;
    request.session_id = session_id_;
    request.session_epoch = epoch_++;
    if (!offsets.empty()) request.topics.push_back({.name = "orders"});
    for (const auto& [partition, offset] : offsets) {
      request.topics[0].partitions.push_back(
          {.partition = partition, .offset = offset, .max_bytes = 1 << 20});
    }
    return request;
  }
  std::vector<Row> Receive() {
    const auto answer = client_.Receive<kafka::FetchResponse>(kVersion);
    EXPECT_EQ((*answer)->error, 0);
    session_id_ = (*answer)->session_id;
    std::vector<Row> rows;
    for (const auto& topic : (*answer)->topics) {
      for (const auto& one : topic.partitions) {
        rows.push_back(
            {one.partition, one.error, one.high_watermark, one.records->received.size()});
      }
    }
    return rows;
  }
  std::vector<Row> Fetch(const kafka::FetchRequest& request) {
    client_.Send(request, kVersion);
    return Receive();
  }
  static std::vector<int32_t> WithRecords(const std::vector<Row>& rows) {
    std::vector<int32_t> partitions;
    for (const Row& row : rows) {
      if (row.bytes > 0) partitions.push_back(row.partition);
    }
    return partitions;
  }

  TestClient client_{address_};
  int32_t session_id_ = 0;
  int32_t epoch_ = 0;
};

TEST_F(FetchTest, AClientWithAnOldEpochIsToldTheLeaderAndItsAddress) {
  CreateOrders(2);
  TestClient client(address_);
  kafka::FetchRequest request = Request(All(2, 0));
  request.session_epoch = -1;
  request.topics[0].topic_id = node_->metadata()->metadata.FindTopic("orders")->id;
  for (auto& partition : request.topics[0].partitions) partition.current_epoch = 1;

  const auto fetched = client.Call<kafka::FetchResponse>(request, 16);
  const auto& row = (*fetched)->topics[0].partitions[0];
  EXPECT_EQ(row.error, Code(kafka::ErrorCode::kFencedLeaderEpoch));
  ASSERT_TRUE(row.current_leader.has_value());
  EXPECT_EQ(row.current_leader->id, node_->id().value());
  EXPECT_GT(row.current_leader->epoch, 1);

  ASSERT_TRUE((*fetched)->node_endpoints.has_value());
  ASSERT_EQ((*fetched)->node_endpoints->size(), 1u);
  const kafka::NodeEndpoint& leader = (*fetched)->node_endpoints->front();
  EXPECT_EQ(leader.id, node_->id().value());
  EXPECT_EQ(base::StrCat(leader.host, ":", leader.port), address_);

  EXPECT_FALSE((*client.Call<kafka::FetchResponse>(request, 15))->node_endpoints.has_value());
}

TEST_F(FetchTest, ASessionSendsOnlyThePartitionsThatHaveChanged) {
  CreateOrders(40);
  EXPECT_EQ(Fetch(Request(All(40, 1))).size(), 40u);
  EXPECT_NE(session_id_, 0);
  EXPECT_TRUE(Fetch(Request({})).empty());
  client_.Send(Request({}, kLongWaitMs), kVersion);
  Append(31);
  const auto rows = Receive();
  ASSERT_EQ(rows.size(), 1u);
  EXPECT_EQ(rows[0].high_watermark, 2);
  EXPECT_THAT(WithRecords(rows), testing::ElementsAre(31));
  EXPECT_THAT(WithRecords(Fetch(Request({}))), testing::ElementsAre(31)) << "it has not advanced";
  EXPECT_TRUE(Fetch(Request({{31, 2}})).empty());
  EXPECT_THAT(WithRecords(Fetch(Request({{7, 0}}))), testing::ElementsAre(7));
}

TEST_F(FetchTest, WithoutASessionIdlePartitionsStillReportTheirEnds) {
  CreateOrders(40);
  for (int request = 0; request < 3; ++request) {
    epoch_ = -1;
    const auto rows = Fetch(Request(All(40, 1)));
    EXPECT_EQ(session_id_, 0);
    ASSERT_EQ(rows.size(), 40u);
    for (const Row& row : rows) EXPECT_EQ(row.high_watermark, 1) << row.partition;
  }
}

TEST_F(FetchTest, ASessionServesItsPartitionsInTurnWhenOnlyOneFits) {
  CreateOrders(3, 1'000);
  std::vector<int32_t> served;
  for (int turn = 0; turn < 4; ++turn) {
    kafka::FetchRequest request = Request(All(turn == 0 ? 3 : 0, 0));
    request.max_bytes = 1'500;
    for (const int32_t partition : WithRecords(Fetch(request))) served.push_back(partition);
  }
  EXPECT_THAT(served, testing::ElementsAre(0, 1, 2, 0));
}

TEST_F(FetchTest, AllIdlePartitionsOfASessionReportADeletedTopic) {
  CreateOrders(40);
  Fetch(Request(All(40, 1)));
  std::promise<absl::Status> deleted;
  node_->DeleteTopic("orders", [&](const absl::Status& status) { deleted.set_value(status); });
  ASSERT_TRUE(deleted.get_future().get().ok());
  const auto rows = Fetch(Request({}));
  ASSERT_EQ(rows.size(), 40u);
  for (const Row& row : rows)
    EXPECT_EQ(row.error, Code(kafka::ErrorCode::kUnknownTopicOrPartition));
}

TEST_F(FetchTest, RecordsAddUpUntilMinBytes) {
  CreateOrders(2);
  kafka::FetchRequest request = Request(All(2, 0), kLongWaitMs);
  request.min_bytes = 3'000;
  client_.Send(request, kVersion);
  for (const int32_t partition : {0, 1, 0}) Append(partition, 1'000);
  const auto rows = Receive();
  ASSERT_EQ(rows.size(), 2u);
  EXPECT_EQ(rows[0].high_watermark, 3);
  EXPECT_EQ(rows[0].bytes / 1'000, 2u);
  EXPECT_EQ(rows[1].bytes / 1'000, 1u);
}

TEST_F(FetchTest, WithoutMemoryLargeBatchesWaitAndSmallOnesPass) {
  CreateOrders(1, 500'000);
  Append(0);
  base::MemoryPool& pool = node_->response_memory();
  base::MemoryPool::Share others = pool.Overdraw(pool.limit_bytes());
  const base::MemoryPool::Share reserve = pool.reserve().Overdraw(pool.reserve().limit_bytes());
  EXPECT_TRUE(WithRecords(Fetch(Request({{0, 0}}))).empty());
  EXPECT_EQ(pool.waiting(), 1u);
  EXPECT_THAT(WithRecords(Fetch(Request({{0, 1}}))), testing::ElementsAre(0));
  client_.Send(Request({{0, 0}}, kLongWaitMs), kVersion);
  others.Release();
  EXPECT_GT(Receive().at(0).bytes, 500'000u);
  Await([&] { return pool.used_bytes() == 0; });
}

TEST_F(FetchTest, AResponseTakesOnlyAPartOfTheFreeMemory) {
  CreateOrders(12, 1'000'000);
  base::MemoryPool& pool = node_->response_memory();
  client_.Send(Request(All(12, 0)), kVersion);
  EXPECT_EQ(WithRecords(Receive()).size(), 8u) << "a 32nd of the pool";
  Await([&] { return pool.used_bytes() == 0; });
}

TEST_F(FetchTest, TheReserveServesOrdinaryBatchesWhileThePoolIsOverdrawn) {
  CreateOrders(1, 500'000);
  Append(0, 50'000);
  base::MemoryPool& pool = node_->response_memory();
  const base::MemoryPool::Share others = pool.Overdraw(2 * pool.limit_bytes());
  kafka::FetchRequest request = Request({{0, 0}});
  request.max_bytes = 1;
  EXPECT_GT(Fetch(request).at(0).bytes, 500'000u);
  const base::MemoryPool::Share half = pool.reserve().Overdraw(pool.reserve().limit_bytes() / 2);
  EXPECT_TRUE(WithRecords(Fetch(Request({{0, 0}}))).empty());
  EXPECT_GT(Fetch(Request({{0, 1}})).at(0).bytes, 50'000u);
}

TEST_F(FetchTest, AClientThatMissesItsMemoryKeepsItsTurn) {
  CreateOrders(1, 500'000);
  base::MemoryPool& pool = node_->response_memory();
  const base::MemoryPool::Share reserve = pool.reserve().Overdraw(pool.reserve().limit_bytes());
  base::MemoryPool::Share others = pool.Overdraw(pool.limit_bytes());
  EXPECT_TRUE(WithRecords(Fetch(Request({{0, 0}}))).empty());
  others.Release();
  Await([&] { return pool.used_bytes() == 0; });
  others = pool.Overdraw(pool.limit_bytes() + 1);
  EXPECT_THAT(WithRecords(Fetch(Request({}))), testing::ElementsAre(0));
}

}  // namespace
}  // namespace cairn::kafka_rpc

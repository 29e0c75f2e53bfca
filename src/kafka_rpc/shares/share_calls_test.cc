// The requests of share consumers, including those that no client sends.
#include "kafka_rpc/kafka_server_testing.h"
#include "log/records.h"

namespace cairn::kafka_rpc {
namespace {

using kafka::ErrorCode;

class ShareCallsTest : public KafkaServerTest {
 protected:
  using Acks = std::vector<kafka::AcknowledgedTopic::Batch>;

  void SetUp() override {
    CreateTopic("jobs", 2);
    topic_id_ = node_->DescribeTopic("jobs")->id;
    AwaitCoordinator("g");
    log::BatchBuilder batch;
    for (int i = 0; i < 10; ++i) batch.Add(std::nullopt, "job", 1);
    std::promise<bool> stored;
    node_->FindPartition("jobs", PartitionId(0))
        .value()
        ->Produce(batch.Take(), std::nullopt,
                  [&](const auto& result) { stored.set_value(result.ok()); });
    ASSERT_TRUE(stored.get_future().get());
    Await([&] { return ResetTo(0) == 0; });
  }

  int ResetTo(int64_t offset) {
    const kafka::AlterShareGroupOffsetsRequest request{"g", {{"jobs", {{0, offset}}}}};
    return TestClient(address_)
        .Call<kafka::AlterShareGroupOffsetsResponse>(request, 0)
        ->response.error;
  }

  // The start offset and the lag.
  std::pair<int, int> Position() {
    kafka::DescribeShareGroupOffsetsRequest request;
    request.groups.push_back({.group = "g"});
    const auto answer =
        TestClient(address_).Call<kafka::DescribeShareGroupOffsetsResponse>(request, 1);
    const auto& row = answer->response.groups.at(0).topics.at(0).partitions.at(0);
    return {row.start_offset, row.lag};
  }

  // "FIRST-LAST*COUNT " for each range, or the error.
  std::string Fetch(TestClient& client, std::string_view member, int32_t epoch, int32_t records,
                    const Acks& acks = {}, int32_t max_bytes = INT32_MAX) {
    const kafka::ShareFetchRequest request{.group = "g",
                                           .member = member,
                                           .session_epoch = epoch,
                                           .max_wait_ms = 20'000,
                                           .max_bytes = max_bytes,
                                           .max_records = records,
                                           .topics = {{topic_id_, {{0, acks}}}}};
    const auto answer = client.Call<kafka::ShareFetchResponse>(request, 2);
    if (answer->response.error != 0) return base::StrCat("error ", answer->response.error);
    std::string text;
    for (const auto& one : answer->response.topics.at(0).partitions.at(0).acquired) {
      text += base::StrCat(one.first_offset, "-", one.last_offset, "*", one.delivery_count, " ");
    }
    return text;
  }

  // What Fetch returns for an error.
  static std::string FetchError(ErrorCode code) { return base::StrCat("error ", Code(code)); }

  // On a connection of its own.
  int Ack(std::string_view member, const Acks& acks, int32_t epoch = 1) {
    const kafka::ShareAcknowledgeRequest request{.group = "g",
                                                 .member = member,
                                                 .session_epoch = epoch,
                                                 .topics = {{topic_id_, {{0, acks}}}}};
    const auto answer = TestClient(address_).Call<kafka::ShareAcknowledgeResponse>(request, 2);
    if (answer->response.error != 0) return answer->response.error;
    return answer->response.topics.at(0).partitions.at(0).error;
  }

  auto Beat(std::string_view member, int32_t epoch, std::string_view group = "g") {
    const kafka::ShareGroupHeartbeatRequest request{
        .group = group,
        .member = member,
        .member_epoch = epoch,
        .topic_names = std::vector<std::string_view>{"jobs"}};
    return TestClient(address_).Call<kafka::ShareGroupHeartbeatResponse>(request, 1);
  }

  base::Uuid topic_id_;
};

TEST_F(ShareCallsTest, AnInvalidAcknowledgementChangesNothing) {
  TestClient a(address_);
  TestClient b(address_);
  ASSERT_EQ(Fetch(a, "a", 0, 3), "0-2*1 ");
  ASSERT_EQ(Fetch(b, "b", 0, 1), "3-3*1 ");
  const std::vector<Acks> malformed = {{{0, 0, {1}}, {1, 1, {9}}},
                                       {{0, 0, {1}}, {1, 1, {4}}},
                                       {{1, 1, {1}}, {0, 0, {1}}},
                                       {{0, 0, {1}}, {8, 8, {1}}},
                                       {{0, 2, {1, 1}}},
                                       {{2, 0, {1}}},
                                       {{-1, 0, {1}}},
                                       {{0, INT64_MAX, {1}}},
                                       {{0, 0, {}}}};
  for (const Acks& acks : malformed) EXPECT_EQ(Ack("a", acks), Code(ErrorCode::kInvalidRequest));
  EXPECT_EQ(Ack("a", {{0, 3, {1}}}), Code(ErrorCode::kInvalidRecordState));
  EXPECT_EQ(Ack("a", {{0, 0, {1}}}, 0), Code(ErrorCode::kInvalidShareSessionEpoch));
  EXPECT_EQ(Position(), std::pair(0, 10));

  EXPECT_EQ(Ack("a", {{0, 2, {1, 2, 3}}}), 0);
  EXPECT_EQ(Ack("a", {{0, 0, {1}}, {2, 2, {3}}}), 0);
  EXPECT_EQ(Ack("a", {{1, 1, {2}}}), Code(ErrorCode::kInvalidRecordState));
  EXPECT_EQ(Position(), std::pair(1, 8));
  EXPECT_EQ(Fetch(b, "b", 1, 2), "1-1*2 4-4*1 ");
}

TEST_F(ShareCallsTest, ASessionBelongsToItsConnectionAndReturnsItsRecords) {
  auto a = std::make_unique<TestClient>(address_);
  TestClient b(address_);
  EXPECT_EQ(Fetch(*a, "a", 1, 1), FetchError(ErrorCode::kUnknownShareSession));
  EXPECT_EQ(Fetch(*a, "a", 0, 1, {{0, 0, {1}}}), FetchError(ErrorCode::kInvalidRequest));
  EXPECT_EQ(Fetch(*a, "a", 0, 10, {}, 1), "0-0*1 ");
  EXPECT_EQ(Fetch(*a, "a", 5, 10), "1-9*1 ");
  EXPECT_EQ(Fetch(*a, "a", 5, 10), FetchError(ErrorCode::kInvalidShareSessionEpoch));
  EXPECT_EQ(Fetch(b, "a", 6, 10), FetchError(ErrorCode::kUnknownShareSession));
  EXPECT_EQ(ResetTo(0), Code(ErrorCode::kNonEmptyGroup));
  a.reset();
  EXPECT_EQ(Fetch(b, "b", 0, 10), "0-9*2 ");
  EXPECT_EQ(Fetch(b, "b", -1, 10, {{0, 4, {1}}}), "");
  EXPECT_EQ(Position(), std::pair(5, 5));
  EXPECT_EQ(ResetTo(99), 0);
  EXPECT_EQ(Position(), std::pair(10, 0));
}

TEST_F(ShareCallsTest, AStoppingNodeReturnsItsRecordsWithoutCountingTheDelivery) {
  TestClient before(address_);
  ASSERT_EQ(Fetch(before, "a", 0, 4), "0-3*1 ");
  ASSERT_EQ(Ack("a", {{1, 2, {1, 2}}}), 0);
  const int32_t epoch = Beat("a", 0)->response.member_epoch;
  StartAnew();
  EXPECT_EQ(Beat("a", epoch)->response.error, 0);
  TestClient after(address_);
  EXPECT_EQ(Fetch(after, "a", 0, 3), "0-0*1 2-2*2 3-3*1 ");
}

TEST_F(ShareCallsTest, MoreMembersThanPartitionsAllGetOne) {
  EXPECT_EQ(Beat("a", 3)->response.error, Code(ErrorCode::kUnknownMember));
  const auto assigned = [&](std::string_view member) {
    return Beat(member, 0)->response.assignment.value().topics.at(0).partitions;
  };
  EXPECT_EQ(assigned("a"), (std::vector{0, 1}));
  EXPECT_EQ(assigned("b"), std::vector{1});
  EXPECT_EQ(assigned("c"), std::vector{0});
  EXPECT_EQ(Beat("a", 99)->response.error, Code(ErrorCode::kFencedMemberEpoch));
  EXPECT_EQ(Beat("a", -1)->response.error, 0);
  EXPECT_EQ(assigned("c"), std::vector{1});
}

TEST_F(ShareCallsTest, ANameHasOneTypeOfGroup) {
  TestClient client(address_);
  const auto commit = [&](std::string_view group) {
    kafka::OffsetCommitRequest request{.group = group};
    request.topics.push_back({.name = "jobs", .partitions = {{.partition = 0, .offset = 5}}});
    return client.Call<kafka::OffsetCommitResponse>(request, 9)
        ->response.topics.at(0)
        .partitions.at(0)
        .error;
  };
  EXPECT_EQ(commit("g"), Code(ErrorCode::kUnknownGroup));
  EXPECT_EQ(Position(), std::pair(0, 10));
  Await([&] { return commit("readers") == 0; });
  EXPECT_EQ(Beat("a", 0, "readers")->response.error, Code(ErrorCode::kUnknownGroup));
}

}  // namespace
}  // namespace cairn::kafka_rpc

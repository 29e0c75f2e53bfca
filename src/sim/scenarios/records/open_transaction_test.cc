// What the cluster does about a transaction that stays open.
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "groups/group_client.h"
#include "gtest/gtest.h"
#include "log/records.h"
#include "sim/clients/kafka_connection.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class OpenTransactionTest : public SimClusterTest {
 protected:
  static constexpr int64_t kMinute = 60 * kSecond;

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(CreateTopic({.retention_bytes = 256 << 10}));
    producer_ = Ask({.operation = transactions::Operation::kInit, .id = "a", .timeout_ms = 660'000})
                    .producer;
    ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
  }

  transactions::Answer Ask(const transactions::Request& request) {
    const auto answer =
        std::make_shared<std::optional<transactions::Answer>>();  // it may come late
    EXPECT_TRUE(RunUntil([&] {
      cluster_.machine(0).transactions().Ask(request, [answer](const transactions::Answer& given) {
        if (given.error == kafka::ErrorCode::kNone) *answer = given;
      });
      world_.fabric.RunFor(kSecond);
      return answer->has_value();
    }));
    return answer->value_or(transactions::Answer());
  }

  void Append(int64_t number) {
    log::BatchBuilder builder;
    builder.Add("open", "", world_.clock.WallMs());
    log::Batch batch = builder.Take();
    batch.producer_id = producer_.id;
    batch.producer_epoch = producer_.epoch;
    batch.base_sequence = 0;
    batch.transaction = {log::TransactionRole::kRecords, number};
    cluster_.machine(0)
        .node()
        .OpenPartition(topic()->group(0))
        ->Produce(std::move(batch), std::nullopt, [](const auto& /*result*/) {});
    ASSERT_TRUE(RunUntil([&] { return IsOpen(); }));
  }
  void Begin() {
    Append(Ask({.operation = transactions::Operation::kAdd,
                .id = "a",
                .producer = producer_,
                .partitions = {topic()->group(0)}})
               .number);
  }

  template <typename Call>
  typename Call::Answer AskGroup(const Call& call) {
    Machine& machine = cluster_.machine(0);
    groups::GroupClient client(machine.node(), machine.groups(), world_.fabric);
    std::optional<absl::StatusOr<typename Call::Answer>> answer;
    groups::Ask(client, call, 30 * kSecond, [&](auto given) { answer = std::move(given); });
    EXPECT_TRUE(RunUntil([&] { return answer.has_value(); }));
    EXPECT_TRUE(answer.value().ok() && (*answer)->error == kafka::ErrorCode::kNone);
    return answer->value_or(typename Call::Answer());
  }
  void CommitPending(const std::string& group, int64_t number) {
    AskGroup(groups::CommitPendingCall{
        group,
        {},
        {.group = group,
         .producer = producer_.id,
         .number = number,
         .offsets = {{.topic = "t", .topic_id = topic()->id, .offset = 1, .metadata = ""}}}});
  }
  bool HasPendingOffsets(const std::string& group) {
    const auto pending = AskGroup(groups::ReadOffsetsCall{group}).pending;
    return pending && !pending->empty();
  }
  int64_t AddGroup(const std::string& group) {
    return Ask({.operation = transactions::Operation::kAdd,
                .id = "a",
                .producer = producer_,
                .groups = {group}})
        .number;
  }
  void CommitAndBeginNext() {
    Ask({.operation = transactions::Operation::kEnd,
         .id = "a",
         .producer = producer_,
         .commit = true});
    Ask({.operation = transactions::Operation::kAdd,
         .id = "a",
         .producer = producer_,
         .partitions = {topic()->group(0)}});
  }
  uint64_t CountCoordinatorRecords() {
    uint64_t count = 0;
    for (const auto& hosted : cluster_.machine(0).node().host().All()) {
      if (hosted->spec.topic.name == "__transactions")
        count += hosted->partition->high_watermark().value();
    }
    return count;
  }

  broker::ShardPartition& partition() {
    return *cluster_.machine(0).node().host().Find(topic()->group(0))->partition;
  }
  bool IsOpen() { return partition().oldest_transaction().has_value(); }

  transactions::ProducerEpoch producer_;
};

TEST_F(OpenTransactionTest, WhyNamesItUntilItTimesOutAndRetentionContinues) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  ASSERT_NO_FATAL_FAILURE(Produce(40));
  world_.fabric.RunFor(10 * kMinute);
  EXPECT_GT(partition().log_start(), Offset(1));
  EXPECT_EQ(partition().ends().last_stable, partition().log_start());
  EXPECT_TRUE(RunUntil([&] { return Says(1, "t/0: a transaction of producer"); }))
      << WhatIsSaidBy(1);
  world_.fabric.RunFor(kMinute);
  EXPECT_FALSE(IsOpen());
  EXPECT_TRUE(RunUntil([&] { return !Says(1, "transaction"); }));
}

TEST_F(OpenTransactionTest, OneThatNoCoordinatorKnowsIsAborted) {
  ASSERT_NO_FATAL_FAILURE(Append(99));
  world_.fabric.RunFor(7 * kMinute);
  EXPECT_FALSE(IsOpen());
  EXPECT_EQ(partition().aborted()->size(), 1U);
}

TEST_F(OpenTransactionTest, OnlyOffsetsThatNoCoordinatorKnowsAreAborted) {
  CommitPending("known", AddGroup("known"));
  CommitPending("forgotten", 99);
  ASSERT_TRUE(HasPendingOffsets("forgotten"));
  world_.fabric.RunFor(3 * kMinute);
  EXPECT_FALSE(HasPendingOffsets("forgotten"));
  EXPECT_TRUE(AskGroup(groups::ReadOffsetsCall{"forgotten"}).offsets.empty());
  EXPECT_TRUE(HasPendingOffsets("known"));
}

TEST_F(OpenTransactionTest, AddingTheGroupOfThePreviousOneNeedsNoWrite) {
  AddGroup("g");
  CommitAndBeginNext();
  uint64_t records = CountCoordinatorRecords();
  CommitPending("g", AddGroup("g"));
  EXPECT_EQ(CountCoordinatorRecords(), records);
  CommitAndBeginNext();
  EXPECT_EQ(AskGroup(groups::ReadOffsetsCall{"g"}).offsets.size(), 1U);

  // A transaction without the group ends the prediction.
  CommitAndBeginNext();
  records = CountCoordinatorRecords();
  AddGroup("g");
  EXPECT_EQ(CountCoordinatorRecords(), records + 1);
}

TEST_F(OpenTransactionTest, APredictedGroupRejectsOffsetsUntilTheClientAddsIt) {
  AddGroup("g");
  CommitAndBeginNext();
  const transactions::Request verify{.operation = transactions::Operation::kVerify,
                                     .id = "a",
                                     .producer = producer_,
                                     .groups = {"g"}};
  std::optional<kafka::ErrorCode> error;
  cluster_.machine(0).transactions().Ask(
      verify, [&](const transactions::Answer& given) { error = given.error; });
  ASSERT_TRUE(RunUntil([&] { return error.has_value(); }));
  EXPECT_EQ(error, kafka::ErrorCode::kTransactionAbortable);
  const int64_t number = AddGroup("g");
  EXPECT_EQ(Ask(verify).number, number);
}

TEST_F(OpenTransactionTest, LibrdkafkaIsSentToThisNodeWhileAGroupHasNoCoordinator) {
  cluster_.machine(0).groups().Locate("g", [](const auto& /*found*/) {});
  ASSERT_TRUE(RunUntil([&] { return cluster_.machine(0).groups().exists(); }));
  for (const size_t number : {1U, 2U}) cluster_.machine(number).Crash(false);
  const auto network = world_.network.AddHost("client", world_.fabric);
  const auto connection = std::make_shared<KafkaConnection>(world_, "client");
  connection->Open(*network, cluster_.machine(0).address());
  world_.fabric.RunFor(3 * kSecond);
  std::optional<int32_t> named;
  connection->Send<kafka::ApiVersionsResponse>(
      kafka::ApiVersionsRequest{.software = "librdkafka", .software_version = "2"}, 3,
      [](const kafka::ApiVersionsResponse* /*response*/) {});
  connection->Send<kafka::FindCoordinatorResponse>(
      kafka::FindCoordinatorRequest{.key = "g"}, 3,
      [&named](const kafka::FindCoordinatorResponse* response) {
        named = response == nullptr ? -1 : response->id;
      });
  ASSERT_TRUE(RunUntil([&] { return named.has_value(); }));
  EXPECT_EQ(named, cluster_.machine(0).node().id().value());
}

TEST_F(OpenTransactionTest, ItsTimeoutContinuesUnderANewCoordinator) {
  ASSERT_NO_FATAL_FAILURE(Begin());
  world_.fabric.RunFor(10 * kMinute);
  for (size_t i = 0; i < 3; ++i) cluster_.machine(i).Crash(/*silent=*/false);
  for (size_t i = 0; i < 3; ++i) cluster_.machine(i).Boot();
  world_.fabric.RunFor(20 * kSecond);
  EXPECT_TRUE(IsOpen());
  world_.fabric.RunFor(kMinute);
  EXPECT_FALSE(IsOpen());
}

TEST_F(OpenTransactionTest, AMarkerThatCannotBeWrittenIsReportedUntilItIs) {
  const std::string problem = "duty \"transaction_markers\"";
  ASSERT_NO_FATAL_FAILURE(Begin());
  for (const size_t i : cluster_.InService()) {
    cluster_.machine(i).SetLastingFault({{env::SimOp::kWrite, "/t~"}});
  }
  Ask({.operation = transactions::Operation::kEnd,
       .id = "a",
       .producer = producer_,
       .commit = true});
  world_.fabric.RunFor(kMinute);
  EXPECT_TRUE(Says(0, problem)) << WhatIsSaidBy(0);

  for (const size_t i : cluster_.InService()) cluster_.machine(i).SetLastingFault(std::nullopt);
  world_.fabric.RunFor(kMinute);
  EXPECT_FALSE(IsOpen());
  EXPECT_FALSE(Says(0, problem)) << WhatIsSaidBy(0);
}

}  // namespace
}  // namespace cairn::sim

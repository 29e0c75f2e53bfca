// No single clock deletes records: a node whose clock is wrong says so, and keeps its records.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/node/clock_service.h"
#include "cluster/peers/peer_calls.h"
#include "log/records.h"
#include "log/v1/log.pb.h"
#include "sim/clients/http_caller.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

constexpr int64_t kDayMs = 86'400'000;
constexpr int64_t kHourMs = 3'600'000;

class WrongClockTest : public SimClusterTest {
 protected:
  explicit WrongClockTest(size_t machines = 3) : SimClusterTest(1, machines) {}

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    broker::TopicSettingsChange month;
    month.retention_ms = 30 * kDayMs;
    ASSERT_NO_FATAL_FAILURE(CreateTopic(month));
    // More than a segment.
    ASSERT_NO_FATAL_FAILURE(Produce(20));
  }
  bool Trusts(size_t machine) {
    return cluster_.machine(machine).node().clock().ExpiryMs().has_value();
  }
  Offset StartOn(size_t machine) {
    return cluster_.machine(machine).node().host().Find(topic()->group(0))->partition->log_start();
  }
};

TEST_F(WrongClockTest, TheMajorityKnowsBetterThanOneNode) {
  for (const int64_t error_ms : {400 * kDayMs, -3 * kHourMs}) {
    cluster_.machine(1).StepWallClock(error_ms);
    EXPECT_TRUE(RunUntil([&] { return Says(0, "its clock is ") && !Trusts(1); }));
    EXPECT_TRUE(Says(2, error_ms > 0 ? "400 days ahead of the clocks" : "hours behind the clocks"));
    EXPECT_TRUE(Trusts(0) && Trusts(2));
    // The node's writes have the right time.
    const int64_t apart_ms = cluster_.machine(1).node().clock().WallMs() - world_.clock.WallMs();
    EXPECT_LT(std::abs(apart_ms), 1'000);
    world_.fabric.RunFor(20 * kSecond);  // retention looks
    EXPECT_EQ(StartOn(1), Offset());
    cluster_.machine(1).SetWallClockRight();
    EXPECT_TRUE(RunUntil([&] { return Trusts(1) && !Says(0, "its clock"); }));
  }
}

// Records with the right time are more than an hour ahead of a clock that is three hours behind.
TEST_F(WrongClockTest, ProducersAreNotBlamedForTheClockOfANode) {
  for (size_t i = 0; i < 3; ++i)
    cluster_.machine(i).StepWallClock(-3 * kHourMs * static_cast<int64_t>(i));
  ASSERT_TRUE(RunUntil([&] { return !Trusts(0) && !Trusts(1) && !Trusts(2); }));
  for (size_t i = 0; i < 3; ++i) {
    const auto hosted = cluster_.machine(i).node().host().Find(topic()->group(0));
    if (!hosted->replica->serves()) continue;
    log::BatchBuilder builder;
    builder.Add("key", "value", world_.clock.WallMs());
    std::optional<absl::Status> answer;
    hosted->partition->Produce(builder.Take(), std::nullopt,
                               [&](const auto& result) { answer = result.status(); });
    EXPECT_TRUE(RunUntil([&] { return answer.has_value(); }));
    EXPECT_TRUE(answer->ok()) << *answer;
  }
}

TEST_F(WrongClockTest, ACorrectionIsNotAppliedAgainWhenTheClockIsSetRight) {
  Machine& machine = cluster_.machine(1);
  const auto is_right = [&] {
    return std::abs(machine.node().clock().WallMs() - world_.clock.WallMs()) < 1'000;
  };
  machine.StepWallClock(-400 * kDayMs);
  ASSERT_FALSE(is_right());
  ASSERT_TRUE(RunUntil(is_right));
  machine.SetWallClockRight();
  EXPECT_TRUE(is_right());
}

// Timestamps of records are not checked before that, so appends wait for it.
TEST_F(WrongClockTest, ARestartedNodeSoonHasItsFirstJudgement) {
  cluster_.machine(1).Crash(/*silent=*/false);
  cluster_.machine(1).Boot();
  ASSERT_TRUE(RunUntil([&] {
    return cluster_.machine(1).works() && !cluster_.machine(1).node().AwaitsClockJudgement();
  }));
  EXPECT_TRUE(Trusts(1));
}

class StartingClockTest : public SimClusterTest, public testing::WithParamInterface<const char*> {};

TEST_P(StartingClockTest, GrpcWritesJustAfterAStartObeyTheTimestampBounds) {
  cluster_.machine(0).node().CreateTopic("t", 1, 1, {}, [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] { return topic() != nullptr && cluster_.Unsettled(true).empty(); }));
  const GroupId group = topic()->group(0);
  const auto serves = [&](size_t i) {
    const auto hosted =
        cluster_.machine(i).works() ? cluster_.machine(i).node().host().Find(group) : nullptr;
    return hosted != nullptr && hosted->replica != nullptr && hosted->replica->serves();
  };
  const size_t leader = serves(0) ? 0 : serves(1) ? 1 : 2;
  // Without a controller, a node serves only the topics of its metadata snapshot.
  for (int i = 0; i < 20; ++i) cluster_.OrderAndWait(cluster::ChangeSettings());
  world_.fabric.RunFor(kSecond);
  // The leader starts alone, so it has no other clock to compare with.
  for (size_t i = 0; i < 3; ++i) cluster_.machine(i).Crash(/*silent=*/false);
  cluster_.machine(leader).Boot();
  ASSERT_TRUE(RunUntil([&] { return serves(leader); }));

  logapi::v1::ProduceRequest request;
  request.set_topic("t");
  request.mutable_record()->set_timestamp_ms(world_.clock.WallMs() + kDayMs);
  std::optional<absl::Status> result;
  HttpCaller caller(world_, "producer");
  caller.Start(cluster_.machine(leader).address(),
               {.path = GetParam(),
                .request = request.SerializeAsString(),
                .timeout_ms = 20'000,
                .on_message = [](std::string_view) {},
                .on_end = [&](const absl::Status& status) { result = status; }});
  world_.fabric.RunFor(kSecond / 2);
  ASSERT_TRUE(cluster_.machine(leader).node().AwaitsClockJudgement());
  for (size_t i = 1; i < 3; ++i) cluster_.machine((leader + i) % 3).Boot();
  ASSERT_TRUE(RunUntil([&] { return result.has_value(); }));
  EXPECT_TRUE(absl::IsInvalidArgument(*result)) << *result;
}

TEST_P(StartingClockTest, ANodeStopsWhileAWriteWaitsForItsClockCheck) {
  for (int i = 0; i < 20; ++i) cluster_.OrderAndWait(cluster::ChangeSettings());
  world_.fabric.RunFor(kSecond);
  for (size_t i = 0; i < 3; ++i) cluster_.machine(i).Crash(/*silent=*/false);
  cluster_.machine(0).Boot();
  ASSERT_TRUE(RunUntil([&] { return cluster_.machine(0).works(); }));
  bool ended = false;
  HttpCaller caller(world_, "producer");
  caller.Start(cluster_.machine(0).address(),
               {.path = GetParam(),
                .request = "",
                .timeout_ms = 20'000,
                .on_message = [](std::string_view) {},
                .on_end = [&](const absl::Status&) { ended = true; }});
  world_.fabric.RunFor(kSecond / 2);
  ASSERT_FALSE(ended);
  cluster_.machine(0).Crash(/*silent=*/false);
  EXPECT_TRUE(RunUntil([&] { return ended; }));
}

INSTANTIATE_TEST_SUITE_P(Methods, StartingClockTest,
                         testing::Values("/log.v1.Log/Produce", "/log.v1.Log/ProduceStream"));

class StartingLeaderTest : public SimClusterTest {};

TEST_F(StartingLeaderTest, ForwardedWritesObeyTheTimestampBoundsAndKeepTheirOrder) {
  cluster_.OrderAndWait(
      cluster::CreateTopic{.name = "t", .replication_factor = 1, .partitions = {{NodeId(1)}}});
  // Without a controller, a node serves only the topics of its metadata snapshot.
  for (int i = 0; i < 20; ++i) cluster_.OrderAndWait(cluster::ChangeSettings());
  ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
  const GroupId group = topic()->group(0);
  Machine& leader = cluster_.machine(cluster_.MachineOf(NodeId(1)).value());
  Machine& gateway = cluster_.machine(cluster_.MachineOf(NodeId(2)).value());

  // The leader starts alone, so it has no other clock to compare with.
  for (size_t i = 0; i < 3; ++i) cluster_.machine(i).Crash(/*silent=*/false);
  leader.Boot();
  ASSERT_TRUE(
      RunUntil([&] { return leader.works() && leader.node().LeadershipOf(group).serves_here; }));
  ASSERT_TRUE(leader.node().AwaitsClockJudgement());

  // A call to the node itself takes the path of a forwarded write.
  std::vector<absl::StatusOr<broker::ProduceResult>> results;
  for (const int64_t ahead_ms : {int64_t{0}, kDayMs, int64_t{0}}) {
    log::BatchBuilder builder;
    builder.Add(std::nullopt, "value", world_.clock.WallMs() + ahead_ms);
    leader.node().peers().Call<cluster::calls::Produce>(
        NodeId(1), {group, std::nullopt, builder.Take()},
        [&results](absl::StatusOr<broker::ProduceResult> result) {
          results.push_back(std::move(result));
        });
  }
  gateway.Boot();
  ASSERT_TRUE(RunUntil([&] { return results.size() == 3; }));
  EXPECT_EQ(results[0].value().base_offset, Offset(0));
  EXPECT_TRUE(absl::IsInvalidArgument(results[1].status())) << results[1].status();
  EXPECT_EQ(results[2].value().base_offset, Offset(1));
}

class LoneClockTest : public WrongClockTest {
 protected:
  LoneClockTest() : WrongClockTest(1) {}

  void RestartWithClockAt(int64_t offset_ms) {
    cluster_.machine(0).Crash(false);
    cluster_.machine(0).StepWallClock(offset_ms - cluster_.machine(0).wall_offset_ms());
    cluster_.machine(0).Boot();
    ASSERT_TRUE(RunUntil([&] { return Settled(); }));
  }
};

TEST_F(LoneClockTest, IsComparedWithTheLastRun) {
  EXPECT_TRUE(RunUntil([&] { return Trusts(0); }));
  RestartWithClockAt(400 * kDayMs);
  EXPECT_TRUE(RunUntil([&] { return Says(0, "400 days ahead of its last reported time"); }))
      << WhatIsSaidBy(0);
  EXPECT_TRUE(Says(0, "cairn cluster confirm-clock m0"));
  world_.fabric.RunFor(20 * kSecond);
  EXPECT_EQ(StartOn(0), Offset());
  // The change to the right time is no jump: the wrong time was never trusted.
  RestartWithClockAt(kHourMs);
  EXPECT_TRUE(RunUntil([&] { return Trusts(0) && !Says(0, "its clock"); }));
  EXPECT_EQ(StartOn(0), Offset());
}

TEST_F(LoneClockTest, IsBelievedWhenAnOperatorConfirmsIt) {
  RestartWithClockAt(400 * kDayMs);
  ASSERT_TRUE(RunUntil([&] { return Says(0, "confirm-clock"); }));
  std::optional<absl::Status> confirmed;
  cluster_.machine(0).node().clock_service().ConfirmClock(
      NodeId(1), [&](const absl::Status& status) { confirmed = status; });
  EXPECT_TRUE(RunUntil([&] { return confirmed && confirmed->ok() && Trusts(0); }));
  EXPECT_TRUE(RunUntil([&] { return StartOn(0) > Offset(); })) << "the records are a year old";
  RestartWithClockAt(400 * kDayMs);
  EXPECT_TRUE(RunUntil([&] { return Trusts(0); }));
}

TEST_F(LoneClockTest, IsNotConfirmedBeforeTheDiskKnowsIt) {
  RestartWithClockAt(400 * kDayMs);
  ASSERT_TRUE(RunUntil([&] { return Says(0, "confirm-clock"); }));
  const auto confirm = [&] {
    std::optional<absl::Status> confirmed;
    cluster_.machine(0).node().clock_service().ConfirmClock(
        NodeId(1), [&](const absl::Status& status) { confirmed = status; });
    EXPECT_TRUE(RunUntil([&] { return confirmed.has_value(); }));
    return confirmed.value_or(absl::UnknownError("no answer"));
  };
  cluster_.machine(0).SetStableStoreFails(true);
  EXPECT_FALSE(confirm().ok());
  cluster_.machine(0).SetStableStoreFails(false);
  EXPECT_TRUE(confirm().ok());
}

}  // namespace
}  // namespace cairn::sim

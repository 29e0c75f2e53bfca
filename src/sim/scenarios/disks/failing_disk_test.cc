// A node whose disk takes no writes says so at once, gives up its leads, and keeps no client
// waiting.
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "cluster/node/health_check.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class FailingDiskTest : public SimClusterTest {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(CreateTopic());
    ASSERT_TRUE(RunUntil([&] { return Leader().has_value(); }));
  }
  std::shared_ptr<const broker::HostedReplica> ReplicaOn(size_t machine) {
    return cluster_.machine(machine).node().host().Find(topic()->group(0));
  }
  // The leader of the topic's partition, other than `without`.
  std::optional<size_t> Leader(std::optional<size_t> without = {}) {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (i != without && ReplicaOn(i)->replica->serves()) return i;
    }
    return std::nullopt;
  }
  // No client writes: only the node itself can notice.
  void ExpectGivesWay(size_t failing, const std::string& words) {
    EXPECT_TRUE(RunUntil([&] {
      return Leader(failing) && !ReplicaOn(failing)->replica->is_leader();
    })) << WhatIsSaidBy((failing + 1) % 3);
    for (size_t asked = 0; asked < 3; ++asked) {
      EXPECT_TRUE(RunUntil([&] { return Says(asked, words); })) << asked;
    }
    EXPECT_FALSE(cluster_.machine(failing).node().health().Health().disk.ok());
    world_.fabric.RunFor(40 * kSecond);
    EXPECT_TRUE(Leader(failing).has_value()) << "it was given back";
  }
  void ExpectComesBack(size_t machine) {
    EXPECT_TRUE(RunUntil([&] {
      return cluster_.machine(machine).node().health().Health().disk.ok() && !Says(0, "its disk");
    }));
    ASSERT_NO_FATAL_FAILURE(Produce(1));
    for (int i = 0; i < 3 && !Settled(); ++i) RunUntil([&] { return Settled(); });
    EXPECT_TRUE(Settled()) << cluster_.Unsettled(false);
  }
};

TEST_F(FailingDiskTest, ReadOnly) {
  const size_t failing = *Leader();
  cluster_.machine(failing).SetReadOnly(true);
  ExpectGivesWay(failing, "its disk rejects writes");
  cluster_.machine(failing).SetReadOnly(false);
  ExpectComesBack(failing);
}

TEST_F(FailingDiskTest, Hanging) {
  const size_t failing = *Leader();
  cluster_.machine(failing).SetHangs(true);
  ExpectGivesWay(failing, "its disk hangs");
  cluster_.machine(failing).SetHangs(false);
  ExpectComesBack(failing);
}

// No client writes after the failure, so only the checkpoint can report it.
TEST_F(FailingDiskTest, AReplicaWhoseCheckpointFailsIsRestoredFromTheJournal) {
  ASSERT_NO_FATAL_FAILURE(Produce(1));
  const size_t failing = *Leader();
  const auto replica = ReplicaOn(failing)->replica;
  const Offset end = replica->log()->end_offset();
  cluster_.machine(failing).FailNext(env::SimOp::kSync, "/t~");
  ASSERT_TRUE(RunUntil([&] { return replica->closed(); }));
  for (size_t other = 1; other < 3; ++other) cluster_.machine((failing + other) % 3).Pause();
  ASSERT_TRUE(RunUntil([&] { return !replica->closed(); }));
  EXPECT_EQ(replica->log()->end_offset(), end);
  EXPECT_FALSE(replica->log()->damaged());
}

// The disk works again by then, so that nothing else tells of the fault.
TEST_F(FailingDiskTest, AReplicaThatStaysClosedIsToldToOperators) {
  const size_t failing = (*Leader() + 1) % 3;
  for (int i = 0; i < 2; ++i) cluster_.machine(failing).FailNext(env::SimOp::kOpen, "/t~");
  cluster_.machine(failing).FailNext(env::SimOp::kWrite, "/t~");
  ASSERT_NO_FATAL_FAILURE(Produce(1));
  ASSERT_TRUE(RunUntil([&] { return ReplicaOn(failing)->replica->closed(); }));
  for (size_t asked = 0; asked < 3; ++asked) {
    EXPECT_TRUE(RunUntil([&] { return Says(asked, "it closed partition t/0"); })) << asked;
  }
  EXPECT_TRUE(RunUntil([&] { return Settled() && !Says(0, "it closed"); }));
}

TEST_F(FailingDiskTest, ProducersOfAHangingDiskAreAnswered) {
  const size_t failing = *Leader();
  cluster_.machine(failing).SetHangs(true);
  log::BatchBuilder builder;
  builder.Add("key", "value", 0);
  std::optional<absl::Status> answer;
  const int64_t asked_ms = world_.now_ms();
  ReplicaOn(failing)->partition->Produce(builder.Take(), std::nullopt,
                                         [&](const auto& result) { answer = result.status(); });
  ASSERT_TRUE(RunUntil([&] { return answer.has_value(); }));
  EXPECT_TRUE(absl::IsUnavailable(*answer)) << *answer;
  EXPECT_LT(world_.now_ms() - asked_ms, 8'000);
  cluster_.machine(failing).SetHangs(false);
  ExpectComesBack(failing);
}

// No node can take over from a lone node, so its clients must at least get the reason.
class LoneFailingDiskTest : public SimClusterTest {
 protected:
  LoneFailingDiskTest() : SimClusterTest(1, 1) {}
};

TEST_F(LoneFailingDiskTest, ProducersOfAHangingDiskAreAnswered) {
  ASSERT_NO_FATAL_FAILURE(CreateTopic());
  const auto hosted = cluster_.machine(0).node().host().Find(topic()->group(0));
  ASSERT_TRUE(RunUntil([&] { return hosted->replica->serves(); }));
  cluster_.machine(0).SetHangs(true);
  log::BatchBuilder builder;
  builder.Add("key", "value", 0);
  std::optional<absl::Status> answer;
  hosted->partition->Produce(builder.Take(), std::nullopt,
                             [&](const auto& result) { answer = result.status(); });
  ASSERT_TRUE(RunUntil([&] { return answer.has_value(); }));
  EXPECT_NE(answer->message().find("its disk hangs"), std::string::npos) << *answer;
  cluster_.machine(0).SetHangs(false);
  EXPECT_TRUE(RunUntil([&] { return Settled() && !Says(0, "its disk"); }));
}

// Retention makes room on a disk that is too full for writes.
class FullAndShorterTest : public SimClusterTest, public testing::WithParamInterface<size_t> {
 protected:
  FullAndShorterTest() : SimClusterTest(1, GetParam()) {}
};

TEST_P(FullAndShorterTest, AShorterRetentionFreesAFullDisk) {
  ASSERT_NO_FATAL_FAILURE(CreateTopic());
  ASSERT_NO_FATAL_FAILURE(Produce(40));
  // No record fits any more.
  for (size_t i = 0; i < cluster_.size(); ++i) {
    cluster_.machine(i).SetFreeBytes(consensus::kReservedFreeBytes - 100'000);
  }
  const auto begins = [&](size_t machine) {
    return cluster_.machine(machine).node().host().Find(topic()->group(0))->partition->log_start();
  };
  ASSERT_TRUE(RunUntil([&] {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      const auto hosted = cluster_.machine(i).node().host().Find(topic()->group(0));
      log::BatchBuilder builder;
      builder.Add("key", "value", 0);
      hosted->partition->Produce(builder.Take(), std::nullopt, [](const auto&) {});
    }
    return Says(0, "its disk is full");
  }));
  broker::TopicSettingsChange shorter;
  shorter.retention_bytes = 200'000;
  cluster_.machine(0).node().AlterTopic("t", shorter, std::nullopt, [](const auto&) {});
  for (size_t i = 0; i < cluster_.size(); ++i) {
    EXPECT_TRUE(RunUntil([&] { return begins(i) > Offset(); })) << i;
  }
  EXPECT_TRUE(RunUntil([&] { return Settled() && !Says(0, "its disk is full"); }));
  ASSERT_NO_FATAL_FAILURE(Produce(1));
}

INSTANTIATE_TEST_SUITE_P(Nodes, FullAndShorterTest, testing::Values(1, 3));

}  // namespace
}  // namespace cairn::sim

// A node that has not caught up since its start serves no Kafka client (docs/adr/0062).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/node/health_check.h"
#include "kafka_rpc/limits.h"
#include "sim/kafka_cluster_testing.h"

namespace cairn::sim {
namespace {

using testing::ElementsAre;

// Nodes 1 to 3 vote for the controller. Nodes 4 and 5 have the topic, which is in their snapshots.
class StartingNodeTest : public KafkaClusterTest {
 protected:
  StartingNodeTest() : KafkaClusterTest(1, 5) {}

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(KafkaClusterTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(Place({{4, 5}}));
    for (int i = 0; i < 16; ++i) cluster_.OrderAndWait(cluster::ChangeSettings());
    Pass(1);
  }
  void StopVoters() {
    for (const int32_t voter : {1, 2, 3}) MachineOf(voter).Crash(false);
  }
  void StartVoters() {
    for (const int32_t voter : {1, 2, 3}) MachineOf(voter).Boot();
  }
};

TEST_F(StartingNodeTest, ItNeverShowsATopicThatHasGrownWhileItWasDown) {
  MachineOf(4).Crash(false);
  bool has_grown = false;
  MachineOf(1).node().topics().AddPartitions("t", 2, {{NodeId(1), NodeId(2)}},
                                             [&](const auto& grown) { has_grown = grown.ok(); });
  ASSERT_TRUE(RunUntil([&] { return has_grown; }));
  StopVoters();
  MachineOf(4).Boot();
  EXPECT_EQ(Metadata(4), std::nullopt);
  EXPECT_TRUE(absl::IsUnavailable(MachineOf(4).node().FindPartition("t", PartitionId(1)).status()));
  EXPECT_FALSE(MachineOf(4).node().health().Readiness().ok());

  world_.fabric.RunFor(kafka_rpc::kNodeStartMs * kMs);
  const int64_t asked_ms = world_.now_ms();
  EXPECT_EQ(Metadata(4), std::nullopt);
  EXPECT_LT(world_.now_ms() - asked_ms, 1'000) << "the client does not wait any more";
  EXPECT_EQ(Metadata(5).value().leaders.size(), 2U) << "a running node keeps serving";

  StartVoters();
  ASSERT_TRUE(RunUntil([&] { return Metadata(4).has_value(); }));
  EXPECT_EQ(Metadata(4).value().leaders.size(), 2U);
}

TEST_F(StartingNodeTest, AnEarlyClientWaitsUntilItHasCaughtUp) {
  MachineOf(4).Crash(false);
  MachineOf(4).Boot();
  ASSERT_FALSE(MachineOf(4).node().gate().caught_up());
  EXPECT_EQ(Metadata(4).value().leaders.size(), 1U);
}

TEST_F(StartingNodeTest, ItLeavesItsPartitionsToAReplicaThatServes) {
  const GroupId group = topic()->group(0);
  StopVoters();
  MachineOf(4).Crash(false);
  MachineOf(4).Boot();
  const auto leads = [&](int32_t node) {
    return MachineOf(node).node().LeadershipOf(group).serves_here;
  };
  ASSERT_TRUE(RunUntil([&] { return leads(5); }));

  // Raft may elect either replica.
  const auto hosted = MachineOf(5).node().host().Find(group);
  const Term before = hosted->replica->published_term();
  ASSERT_EQ(hosted->replica->Transfer(NodeId(4)), absl::OkStatus());
  ASSERT_TRUE(RunUntil([&] { return hosted->replica->published_term() > before; }));
  ASSERT_TRUE(RunUntil([&] { return leads(5); }));

  const Term settled = hosted->replica->published_term();
  Pass(60);
  EXPECT_EQ(hosted->replica->published_term(), settled);
  EXPECT_THAT(Metadata(5).value().leaders, ElementsAre(5));

  StartVoters();
  Pass(15);
  EXPECT_TRUE(RunUntil([&] { return leads(4); })) << "it is the preferred leader";
}

}  // namespace
}  // namespace cairn::sim

// Balancing on real nodes, and the operator's controls.
#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <vector>

#include "cluster/node/reassignments.h"
#include "sim/checks/balance_check.h"
#include "sim/checks/planted_faults_testing.h"
#include "sim/scenarios/balancing/balance_testing.h"
#include "sim/sim_run.h"

namespace cairn::sim {
namespace {

using Counts = std::vector<int>;

TEST(BalanceCheckTest, AMoveMayDropItsAdditionalVoterButNoAssignedOne) {
  EXPECT_EQ(VotersToKeep({.kept = 1, .present = 2, .assigned = 1, .factor = 2}), 1U);
  EXPECT_EQ(VotersToKeep({.kept = 1, .present = 2, .assigned = 2, .factor = 2}), 2U);
  EXPECT_EQ(VotersToKeep({.kept = 3, .present = 3, .assigned = 2, .factor = 3}), 3U);
}

TEST_F(BalanceSimTest, ANewNodeTakesItsShareAndARollingRestartMovesNothing) {
  ASSERT_NO_FATAL_FAILURE(Create(4));
  ASSERT_NO_FATAL_FAILURE(Join("d"));
  ASSERT_TRUE(Within(90, [&] { return Leaders() == Counts{1, 1, 1, 1} && InPlace(); }));
  EXPECT_EQ(Replicas(), (Counts{3, 3, 3, 3}));
  const cluster::Topic before = *topic();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    cluster_.machine(i).Crash(false);
    world_.fabric.RunFor(5 * kSecond);
    cluster_.machine(i).Boot();
    ASSERT_TRUE(Within(20, [&] { return InPlace(); }));
  }
  world_.fabric.RunFor(cluster::kBalanceCalmMs * kMs + 10 * kSecond);
  EXPECT_TRUE(*topic() == before);
}

TEST_F(BalanceSimTest, APausedClusterShowsItsPlanAndMovesNothing) {
  ASSERT_NO_FATAL_FAILURE(Create(4));
  ASSERT_TRUE(Run(cluster::ChangeSettings{{}, {}, {}, {}, {}, true}).ok());
  ASSERT_NO_FATAL_FAILURE(Join("d"));
  world_.fabric.RunFor(cluster::kBalanceCalmMs * kMs + 10 * kSecond);
  EXPECT_EQ(Replicas(), (Counts{4, 4, 4, 0}));
  const cluster::BalanceReport report = Report();
  EXPECT_EQ(report.waits_for, "balancing is paused");
  EXPECT_EQ(report.nodes.at(3).now.replicas, 0);
  EXPECT_EQ(report.nodes.at(3).after.replicas, static_cast<int64_t>(report.planned.size()));
  EXPECT_GE(report.planned.size(), 3U);
  ASSERT_TRUE(Run(cluster::ChangeSettings{{}, {}, {}, {}, {}, false}).ok());
  EXPECT_TRUE(Within(30, [&] { return Replicas() == Counts{3, 3, 3, 3}; }));
}

TEST_F(BalanceSimTest, ASlowDiskLosesItsLeadersAndIsNamed) {
  ASSERT_NO_FATAL_FAILURE(Create(3));
  On(3).SetDiskLatency(400 * kMs);
  EXPECT_TRUE(Within(90, [&] { return Leaders()[2] == 0 && Says(0, "its disk is slow"); }));
  EXPECT_EQ(Replicas(), (Counts{3, 3, 3}));
}

TEST_F(BalanceSimTest, ADemotedNodeLeadsNothingUntilItIsResumed) {
  ASSERT_NO_FATAL_FAILURE(Create(3));
  ASSERT_TRUE(Run(cluster::ConfigureNode{.node = NodeId(2), .demoted = true}).ok());
  ASSERT_TRUE(Within(30, [&] { return Leaders()[1] == 0; }));
  EXPECT_TRUE(absl::IsFailedPrecondition(Transfer(0, NodeId(2))));
  ASSERT_TRUE(Run(cluster::ConfigureNode{.node = NodeId(2), .demoted = false}).ok());
  EXPECT_TRUE(Within(30, [&] { return Leaders() == Counts{1, 1, 1}; }));
}

TEST_F(BalanceSimTest, ATransferStaysUntilBalancingIsResumed) {
  ASSERT_NO_FATAL_FAILURE(Create(3));
  for (const int32_t partition : {0, 1, 2}) {
    for (const NodeId node : {NodeId(2), NodeId(1)}) ASSERT_TRUE(Transfer(partition, node).ok());
  }
  world_.fabric.RunFor(20 * kSecond);
  EXPECT_EQ(Leaders(), (Counts{3, 0, 0}));
  EXPECT_GT(topic()->partitions[1].pinned_ms, 0);
  ASSERT_TRUE(Run(cluster::ChangeSettings{{}, {}, {}, {}, {}, false}).ok());
  EXPECT_TRUE(Within(30, [&] { return Leaders() == Counts{1, 1, 1}; }));
}

TEST_F(BalanceSimTest, AThrottledMoveShowsItsProgressAndCanBeCancelled) {
  ASSERT_NO_FATAL_FAILURE(CreateTopic());
  ASSERT_NO_FATAL_FAILURE(Produce(50));
  ASSERT_NO_FATAL_FAILURE(Join("d"));
  const std::vector<NodeId> before = topic()->partitions[0].replicas;
  ASSERT_TRUE(Run(cluster::ConfigureNode{.node = before[0], .leader_throttle = 10'000}).ok());
  cluster::Reassignments& moves = On(1).node().reassignments();
  const auto move = [&](NodeId from, NodeId to) {
    return Await([&](const auto& done) { moves.Move("t", PartitionId(0), from, to, done); });
  };
  const auto cancel = [&] {
    return Await([&](const auto& done) { moves.Cancel("t", PartitionId(0), done); });
  };
  EXPECT_TRUE(absl::IsFailedPrecondition(cancel()));
  EXPECT_TRUE(absl::IsFailedPrecondition(move(NodeId(4), before[1])));
  EXPECT_TRUE(absl::IsFailedPrecondition(move(before[2], before[1])));
  EXPECT_TRUE(absl::IsNotFound(move(before[2], NodeId(9))));
  ASSERT_TRUE(move(before[2], NodeId(4)).ok());
  world_.fabric.RunFor(10 * kSecond);
  const cluster::BalanceReport report = Report();
  ASSERT_EQ(report.moving.size(), 1U);
  EXPECT_EQ(report.moving[0].from, std::vector{before[2]});
  EXPECT_EQ(report.moving[0].reason, static_cast<uint8_t>(cluster::MoveReason::kOperator));
  EXPECT_GT(report.moving[0].bytes_left, 0U);
  EXPECT_GT(report.moving[0].bytes_per_second, 0U);
  EXPECT_TRUE(Says(0, "is moving the replicas of 1 partition"));
  ASSERT_TRUE(cancel().ok());
  EXPECT_TRUE(Within(20, [&] { return InPlace(); }));
  EXPECT_TRUE(std::ranges::is_permutation(topic()->partitions[0].replicas, before));
}

TEST(RackSimTest, ClustersComeToRest) {
  uint64_t moves = 0;
  uint64_t redirected = 0;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    const SimOptions options{.seed = seed,
                             .nodes = 3,
                             .duration_ms = 30'000,
                             .faults = {},
                             .workloads = {WorkloadKind::kRacks}};
    const SimResult result = RunSim(options);
    EXPECT_EQ(result.finding, "") << ReplayCommand(options);
    moves += result.moves;
    redirected += result.kafka_direct.redirected;
  }
  EXPECT_GT(moves, 0U);
  EXPECT_GT(redirected, 0U);
}

TEST(RackSimTest, FindsMarksWithoutAGap) {
  std::string finding;
  for (uint64_t seed = 1; seed <= 30 && finding.empty(); ++seed) {
    finding = RunSim({.seed = seed,
                      .nodes = 3,
                      .duration_ms = 30'000,
                      .faults = {},
                      .prepare = PlantInReplication<NoGap>,
                      .workloads = {WorkloadKind::kRacks}})
                  .finding;
  }
  EXPECT_NE(finding.find("% full"), std::string::npos) << finding;
}

}  // namespace
}  // namespace cairn::sim

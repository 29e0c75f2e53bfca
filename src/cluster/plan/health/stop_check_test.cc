#include "cluster/plan/health/stop_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/plan/cluster_testing.h"

namespace cairn::cluster {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

VotingGroup Group(std::string name, std::vector<Voter> voters) {
  return {.name = std::move(name), .led = true, .voters = std::move(voters)};
}

TEST(StopCheckTest, ANodeMayBeStoppedWhenTheOthersKeepUp) {
  const StopCheck check =
      CheckStop({Group("partition t/0", {{NodeId(1), true}, {NodeId(2), true}, {NodeId(3), true}})},
                NodeId(1));
  EXPECT_THAT(check.reasons, IsEmpty());
  EXPECT_THAT(check.losses, IsEmpty());
}

TEST(StopCheckTest, ANodeMustStayWhileAnotherCatchesUp) {
  const std::vector<Voter> voters = {{NodeId(1), true}, {NodeId(2), true}, {NodeId(3), false}};
  const std::vector<VotingGroup> groups = {Group("partition t/0", voters),
                                           Group("partition t/1", voters)};
  EXPECT_THAT(CheckStop(groups, NodeId(1)).reasons,
              ElementsAre("partition t/0 and 1 other: too few of the other replicas are in sync, "
                          "so writes would stop"));
  EXPECT_THAT(CheckStop(groups, NodeId(3)).reasons, IsEmpty()) << "it is the one that is behind";
  EXPECT_THAT(CheckStop(groups, NodeId(4)).reasons, IsEmpty()) << "it has no replica";
}

TEST(StopCheckTest, APartitionWithoutALeaderKeepsOnlyItsOwnNodes) {
  const VotingGroup offline{.name = "partition t/0", .replicas = {NodeId(1)}};
  EXPECT_THAT(
      CheckStop({offline}, NodeId(1)).reasons,
      ElementsAre("partition t/0: no leader has reported, and stopping a node will not help"));
  EXPECT_THAT(CheckStop({offline}, NodeId(2)).reasons, IsEmpty());
}

TEST(StopCheckTest, ANodeWithALeaseCountsAsStopped) {
  const VotingGroup group =
      Group("partition t/0", {{NodeId(1), true}, {NodeId(2), true}, {NodeId(3), true}});
  EXPECT_THAT(CheckStop({group}, NodeId(1), {NodeId(2)}).reasons, SizeIs(1));
  EXPECT_THAT(CheckStop({group}, NodeId(2), {NodeId(2)}).reasons, IsEmpty());
  EXPECT_THAT(CheckStop({group}, NodeId(1), {NodeId(4)}).reasons, IsEmpty());
}

TEST(StopCheckTest, ALeaseExpiresAndOnlyOneOfTwoConcurrentRequestsGetsOne) {
  Metadata metadata = TestCluster(3);
  Do(metadata, LeaseStop{.node = NodeId(1), .duration_ms = 100, .time_ms = 1'000});
  const LeaseStop second{.node = NodeId(2), .duration_ms = 100, .time_ms = 1'050};
  EXPECT_TRUE(absl::IsAborted(Apply(metadata, second).status()));
  EXPECT_EQ(NodesWithStopLeases(metadata, 1'099), Ids({1}));
  EXPECT_THAT(NodesWithStopLeases(metadata, 1'100), IsEmpty());
  EXPECT_THAT(NodesWithStopLeases(metadata, 900), IsEmpty()) << "a clock that is far behind";
  Do(metadata, LeaseStop{.node = NodeId(1), .time_ms = 1'040});
  Do(metadata, second);
}

// Waiting would not help.
TEST(StopCheckTest, WhatHasTooFewReplicasIsNoReasonToWait) {
  const StopCheck check =
      CheckStop({Group("partition t/0", {{NodeId(1), true}}),
                 Group("partition u/0", {{NodeId(1), true}, {NodeId(2), true}})},
                NodeId(1));
  EXPECT_THAT(check.reasons, IsEmpty());
  EXPECT_THAT(check.losses,
              ElementsAre("partition t/0 and 1 other: will not accept writes while the node is "
                          "down, because it has fewer than three replicas"));
}

}  // namespace
}  // namespace cairn::cluster

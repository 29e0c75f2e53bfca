#include "cluster/plan/stop_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::cluster {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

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

TEST(StopCheckTest, APartitionWithoutALeaderKeepsAllNodes) {
  EXPECT_THAT(
      CheckStop({{.name = "partition t/0"}}, NodeId(1)).reasons,
      ElementsAre("partition t/0: no leader has reported, and stopping a node will not help"));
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

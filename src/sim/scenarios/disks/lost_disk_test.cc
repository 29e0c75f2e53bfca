// A node that lost its disk, and is started with the flags that found a cluster.
#include <gtest/gtest.h>

#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

using LostDiskTest = SimClusterTest;

// Nobody knows its new address, and the first of those that it is told does not answer.
TEST_F(LostDiskTest, ItJoinsWhoeverAnswersInsteadOfFoundingAnotherCluster) {
  Machine& lost = cluster_.machine(2);
  lost.Wipe();
  lost.SetHost(cluster_.NewHost());
  lost.SetFounding(Machine::Founding::kBootstrap);
  lost.Tell({cluster_.machine(0).address(), cluster_.machine(1).address()});
  world_.network.CutBoth(lost.host(), cluster_.machine(0).host());
  lost.Boot();
  ASSERT_TRUE(RunUntil([&] { return lost.node().id().value() != 0; }));
  EXPECT_TRUE(cluster_.Belongs(lost));
}

// It hears that its cluster is there, but that one has no leader who could let it in. Then the
// power fails everywhere, and it is the first to come back.
TEST_F(LostDiskTest, ItFoundsNothingOnceItHasHeardOfItsCluster) {
  ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
  Machine& lost = cluster_.machine(0);
  cluster_.machine(1).Crash(false);
  lost.Crash(false);
  lost.Wipe();
  lost.SetFounding(Machine::Founding::kAlone);
  lost.Boot();
  world_.fabric.RunFor(10 * kSecond);
  ASSERT_EQ(lost.node().id().value(), 0);

  cluster_.machine(2).Crash(false);
  lost.Crash(false);
  lost.Boot();
  world_.fabric.RunFor(10 * kSecond);
  EXPECT_EQ(lost.node().id().value(), 0) << "founded a cluster";

  cluster_.machine(1).Boot();
  cluster_.machine(2).Boot();
  ASSERT_TRUE(RunUntil([&] { return lost.node().id().value() != 0; }));
  EXPECT_TRUE(cluster_.Belongs(lost));
}

}  // namespace
}  // namespace cairn::sim

// Nodes that come back under other addresses, and copies of their disks that are no nodes.
#include <gtest/gtest.h>

#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class MovedNodesTest : public SimClusterTest {
 protected:
  bool Leads(size_t number) {
    const auto replica = cluster_.machine(number).node().controller_replica();
    return replica != nullptr && replica->serves();
  }
};

// The leader moved while it was away, and it is told no address: it knows one node, which is not
// the leader.
TEST_F(MovedNodesTest, FindTheLeaderThroughWhomTheyKnow) {
  Machine& away = cluster_.machine(2);
  Machine& leader = cluster_.machine(0);
  ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
  away.Crash(false);
  leader.Crash(false);
  leader.SetHost(cluster_.NewHost());
  leader.Boot();
  ASSERT_TRUE(RunUntil([&] {
    if (Leads(1)) {
      const auto replica = cluster_.machine(1).node().controller_replica();
      replica->Transfer(leader.node().id()).IgnoreError();
    }
    return Leads(0);
  }));
  away.SetHost(cluster_.NewHost());
  away.Tell({});
  away.Boot();
  EXPECT_TRUE(RunUntil([&] { return Settled(); })) << cluster_.Unsettled(false);
}

TEST_F(MovedNodesTest, TakeTheNamesOfTheirMachinesWhenTheirDisksWereSwapped) {
  Machine& one = cluster_.machine(1);
  Machine& two = cluster_.machine(2);
  ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
  one.Crash(false);
  two.Crash(false);
  Disk disk = one.CopyDisk();
  one.Insert(two.CopyDisk());
  two.Insert(std::move(disk));
  one.Boot();
  two.Boot();
  const auto has_its_name = [](const Machine& machine) {
    const auto view = machine.node().metadata();
    const cluster::NodeInfo* self = view->metadata.FindNode(machine.node().id());
    return self != nullptr && self->description.name == machine.name();
  };
  EXPECT_TRUE(RunUntil([&] { return has_its_name(one) && has_its_name(two); }));
}

// Seed 158: the copy, whose disk lacked what the node had acknowledged since, was taken for the
// node.
TEST_F(MovedNodesTest, ACopyEndsThoughItsClockSaysThatItStartedFirst) {
  Machine& original = cluster_.machine(0);
  original.StepWallClock(100'000);
  original.Crash(false);
  original.Boot();
  ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));

  Machine& copy = cluster_.Add({cluster_.machine(1).address()});
  copy.Insert(original.CopyDisk());
  copy.Boot();
  ASSERT_TRUE(RunUntil([&] { return copy.ended() || original.ended(); }));
  EXPECT_EQ(copy.ended(), cluster::NodeEnd::kCopied);
  EXPECT_EQ(original.ended(), std::nullopt);
}

// The others hear the original for a moment longer. The copy lacks what it acknowledges then.
TEST_F(MovedNodesTest, ACopyIsNotTakenForTheNodeWhenTheOriginalIsCutOff) {
  const Machine& original = cluster_.machine(0);
  ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));

  Machine& copy = cluster_.Add({cluster_.machine(1).address()});
  copy.Insert(original.CopyDisk());
  world_.network.CutBoth(original.host(), copy.host());
  copy.Boot();
  world_.fabric.RunFor(kSecond / 2);
  world_.network.CutBoth(original.host(), cluster_.machine(1).host());
  world_.network.CutBoth(original.host(), cluster_.machine(2).host());
  ASSERT_TRUE(RunUntil([&] { return copy.ended().has_value(); }));
  EXPECT_EQ(copy.ended(), cluster::NodeEnd::kCopied);
}

}  // namespace
}  // namespace cairn::sim

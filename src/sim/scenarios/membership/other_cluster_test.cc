// A node that is told to join a cluster, and has the data directory of another one.
#include <gtest/gtest.h>

#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class OtherClusterTest : public SimClusterTest {
 protected:
  // Forms a cluster of its own, and is then started again with flags that name another one.
  void StartWithOldVolume(bool used) {
    Machine& machine = cluster_.Add({});
    old_ = &machine;
    machine.SetFounding(Machine::Founding::kAlone);
    machine.Boot();
    const auto knows = [&machine](const char* topic) {
      return machine.node().metadata()->metadata.FindTopic(topic) != nullptr;
    };
    ASSERT_TRUE(RunUntil([&] { return knows("default"); }));
    if (used) {
      machine.node().CreateTopic("orders", 1, 0, {}, [](const auto&) {});
      ASSERT_TRUE(RunUntil([&] { return knows("orders"); }));
    }
    machine.Crash(false);
    machine.SetFounding(Machine::Founding::kNever);
    machine.Tell({cluster_.machine(0).address()});
    machine.Boot();
  }

  Machine* old_ = nullptr;
};

TEST_F(OtherClusterTest, ANodeWithRecordsOfAnotherClusterEnds) {
  ASSERT_NO_FATAL_FAILURE(StartWithOldVolume(/*used=*/true));
  EXPECT_TRUE(RunUntil([&] { return old_->ended() == cluster::NodeEnd::kOtherCluster; }));
  old_->Retire();
  EXPECT_TRUE(RunUntil([&] { return Settled(); }));
}

TEST_F(OtherClusterTest, ANodeOfAnEmptyClusterJoinsTheOther) {
  ASSERT_NO_FATAL_FAILURE(StartWithOldVolume(/*used=*/false));
  EXPECT_TRUE(RunUntil([&] { return old_->works() && Settled(); })) << cluster_.Unsettled(false);
  EXPECT_EQ(cluster_.Metadata()->metadata.nodes.size(), 4u);
}

TEST_F(OtherClusterTest, AMemberThatNeverGotItsMetadataReportsTheOtherCluster) {
  Machine& stray = cluster_.Add({});
  stray.SetFounding(Machine::Founding::kAlone);
  stray.Boot();
  ASSERT_TRUE(RunUntil([&] { return stray.node().PartitionCountOf("default") > 0; }));
  Machine& fresh = cluster_.Add({stray.address(), cluster_.machine(0).address()});
  fresh.SetFounding(Machine::Founding::kNever);
  bool reported = false;
  world_.on_note = [&](std::string_view event) {
    if (event.starts_with(fresh.name() + ": joined")) stray.Pause();
    reported |= event.starts_with(fresh.name() + ": another cluster at a join address");
  };
  fresh.Boot();
  EXPECT_TRUE(RunUntil([&] { return reported; }));
  world_.on_note = nullptr;
  ASSERT_EQ(fresh.ended(), std::nullopt);
  EXPECT_TRUE(fresh.node().metadata()->metadata.nodes.empty());
}

TEST_F(OtherClusterTest, MembersDoNotGiveWayToTheClusterOfANewDisk) {
  ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).Crash(false);
  Machine& first = cluster_.machine(0);
  first.Wipe();
  first.SetFounding(Machine::Founding::kBootstrap);
  first.Boot();
  ASSERT_TRUE(RunUntil([&] { return first.node().PartitionCountOf("default") > 0; }));
  first.node().CreateTopic("orders", 1, 0, {}, [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] { return first.node().PartitionCountOf("orders") > 0; }));
  for (const size_t i : {1U, 2U}) {
    cluster_.machine(i).Boot();
    world_.fabric.RunFor(90 * kSecond);
    ASSERT_EQ(cluster_.machine(i).ended(), std::nullopt);
  }
  EXPECT_TRUE(Says(1, "said:")) << WhatIsSaidBy(1);
}

}  // namespace
}  // namespace cairn::sim

// A log that is damaged where it says which terms it holds, opened again after a fault of the disk.
#include <gtest/gtest.h>

#include <string>

#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

using DamagedLogTest = SimClusterTest;

TEST_F(DamagedLogTest, IsRepairedBeforeItTakesPartAgain) {
  cluster_.machine(0).node().CreateTopic("t", 1, 3, {}, [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] { return topic() != nullptr && cluster_.Unsettled(true).empty(); }));
  Machine& rotten = cluster_.machine(2);
  for (int i = 0; i < 5; ++i) {
    ASSERT_NO_FATAL_FAILURE(Produce(15));
    ASSERT_TRUE(RunUntil([&] { return Settled(); })) << cluster_.Unsettled(false);
    ASSERT_TRUE(rotten.Rot(Machine::Rotting::kFirstEntry, "/t~"));
    rotten.FailNext(env::SimOp::kWrite, "/t~");
    ASSERT_NO_FATAL_FAILURE(Produce(1));
    EXPECT_TRUE(RunUntil([&] { return !rotten.RotRemains() && Settled(); }))
        << cluster_.Unsettled(false);
  }
}

using DamagedControllerLogTest = SimClusterTest;

// Without a snapshot, only the log's intact entries name the other nodes.
TEST_F(DamagedControllerLogTest, IsRepairedBeforeItsFirstSnapshot) {
  Machine& rotten = cluster_.machine(2);
  for (int i = 0; !rotten.Rot(Machine::Rotting::kFirstEntry, "/controller/"); ++i) {
    ASSERT_LT(i, 10);
    cluster_.machine(0).node().CreateTopic("t" + std::to_string(i), 1, 0, {}, [](const auto&) {});
    world_.fabric.RunFor(kSecond);
  }
  rotten.Crash(false);
  rotten.Boot();
  ASSERT_EQ(rotten.node().controller_replica(), nullptr);
  ASSERT_TRUE(rotten.node().metadata()->metadata.nodes.empty());
  EXPECT_TRUE(RunUntil([&] { return !rotten.RotRemains() && Settled(); }))
      << cluster_.Unsettled(false);
}

}  // namespace
}  // namespace cairn::sim

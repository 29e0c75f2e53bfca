// Nodes with --bootstrap-expect 3.
#include <gtest/gtest.h>

#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

// The parameter is the seed. It also chooses three to six machines.
class FormationTest : public SimClusterTest, public testing::WithParamInterface<uint64_t> {
 protected:
  FormationTest() : SimClusterTest(GetParam(), 3 + GetParam() % 4) {}

  void SetUp() override {
    for (size_t i = 0; i < cluster_.size(); ++i)
      cluster_.machine(i).SetFounding(Machine::Founding::kExpectThree);
    cluster_.StartLooking();
  }
  base::Uuid ClusterOf(size_t machine) { return cluster_.machine(machine).node().cluster_id(); }
  void BootAll() {
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).Boot();
    ASSERT_TRUE(RunUntil([&] { return Settled(); })) << cluster_.Unsettled(false);
  }
};

TEST_P(FormationTest, NodesThatStartTogetherFormOneCluster) {
  ASSERT_NO_FATAL_FAILURE(BootAll());
  for (size_t i = 0; i < cluster_.size(); ++i) {
    EXPECT_EQ(ClusterOf(i), ClusterOf(0));
    EXPECT_EQ(cluster_.machine(i).boot_number(), 1U) << "it has given up a cluster of its own";
  }
}

TEST_P(FormationTest, TwoNodesWaitForTheThirdAndOneJoinAddressIsEnough) {
  for (size_t i = 1; i < cluster_.size(); ++i)
    cluster_.machine(i).Tell({cluster_.machine(0).address()});
  for (const size_t i : {0U, 1U}) cluster_.machine(i).Boot();
  EXPECT_FALSE(RunUntil([&] { return !ClusterOf(0).is_nil() || !ClusterOf(1).is_nil(); }));
  BootAll();
}

TEST_P(FormationTest, ANewDiskFoundsNothingWhileTheOthersAreDown) {
  ASSERT_NO_FATAL_FAILURE(BootAll());
  const base::Uuid cluster = ClusterOf(0);
  ASSERT_NO_FATAL_FAILURE(CreateTopic());
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).Crash(false);
  cluster_.machine(0).Wipe();
  cluster_.machine(0).Boot();
  EXPECT_FALSE(RunUntil([&] { return !ClusterOf(0).is_nil(); }));
  for (size_t i = 1; i < cluster_.size(); ++i) cluster_.machine(i).Boot();
  EXPECT_TRUE(RunUntil([&] { return ClusterOf(0) == cluster; }));
}

INSTANTIATE_TEST_SUITE_P(Seeds, FormationTest, testing::Range<uint64_t>(1, 9));

}  // namespace
}  // namespace cairn::sim

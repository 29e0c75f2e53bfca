// The controller commits the feature level by itself.
#include <gtest/gtest.h>

#include "cluster/plan/commands/features.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class FeatureLevelTest : public SimClusterTest {
 protected:
  int32_t LevelOn(size_t machine) {
    const auto view = cluster_.machine(machine).node().metadata();
    return view->metadata.feature_level;
  }
};

TEST_F(FeatureLevelTest, IsCommittedOnceTheClusterHasFormedAndSurvivesARestart) {
  EXPECT_EQ(LevelOn(0), 0);
  world_.fabric.RunFor(cluster::kFeatureLevelDelayMs * 1'000'000);
  ASSERT_TRUE(RunUntil([&] { return LevelOn(2) == cluster::kNewestFeatureLevel; }));
  for (size_t i = 0; i < 3; ++i) cluster_.machine(i).Crash(/*silent=*/false);
  for (size_t i = 0; i < 3; ++i) cluster_.machine(i).Boot();
  ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
  EXPECT_EQ(LevelOn(0), cluster::kNewestFeatureLevel);
}

TEST_F(FeatureLevelTest, WaitsForAStoppedNodeThatMayBeRolledBack) {
  cluster_.machine(2).Crash(/*silent=*/false);
  world_.fabric.RunFor(2 * cluster::kFeatureLevelDelayMs * 1'000'000);
  EXPECT_EQ(LevelOn(0), 0);
  cluster_.machine(2).Boot();
  world_.fabric.RunFor(cluster::kFeatureLevelDelayMs * 1'000'000);
  EXPECT_TRUE(RunUntil([&] { return LevelOn(0) == cluster::kNewestFeatureLevel; }));
}

}  // namespace
}  // namespace cairn::sim

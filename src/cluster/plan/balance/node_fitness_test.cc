#include "cluster/plan/balance/node_fitness.h"

#include <gtest/gtest.h>

#include <vector>

namespace cairn::cluster {
namespace {

// Returns the nodes that count as slow after these times of their test writes.
std::vector<int32_t> SlowAfter(Observed& observed, const std::vector<int64_t>& sync_ms,
                               int64_t now_ms = 0) {
  int32_t id = 0;
  for (const int64_t ms : sync_ms) {
    NodeObservation& seen = observed.nodes[NodeId(++id)];
    seen.reachable = true;
    seen.sync_ms = ms;
  }
  JudgeSlowDisks(observed, now_ms);
  std::vector<int32_t> slow;
  for (const auto& [node, seen] : observed.nodes) {
    if (seen.slow_ms) slow.push_back(node.value());
  }
  return slow;
}

TEST(SlowDiskTest, IsSlowOnlyInAbsoluteTermsAndBesideItsPeers) {
  Observed observed;
  EXPECT_TRUE(SlowAfter(observed, {1, 1, 100}).empty());
  EXPECT_TRUE(SlowAfter(observed, {80, 80, 400}).empty());
  EXPECT_EQ(SlowAfter(observed, {1, 1, 101}), std::vector{3});
}

TEST(SlowDiskTest, AtMostAThirdOfTheNodesCount) {
  Observed observed;
  EXPECT_TRUE(SlowAfter(observed, {1, 900}).empty());
  EXPECT_EQ(SlowAfter(observed, {1, 1, 1, 300, 900}), std::vector{5});
}

TEST(SlowDiskTest, RecoversAfterTenMinutesBelowHalfOfTheLimit) {
  Observed observed;
  ASSERT_EQ(SlowAfter(observed, {1, 1, 300}), std::vector{3});
  EXPECT_EQ(SlowAfter(observed, {1, 1, 60}, kSlowDiskProbationMs), std::vector{3});
  EXPECT_EQ(SlowAfter(observed, {1, 1, 1}, 2 * kSlowDiskProbationMs - 1), std::vector{3});
  EXPECT_TRUE(SlowAfter(observed, {1, 1, 1}, 2 * kSlowDiskProbationMs).empty());
}

}  // namespace
}  // namespace cairn::cluster

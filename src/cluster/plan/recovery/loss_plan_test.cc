#include "cluster/plan/recovery/loss_plan.h"

#include <gtest/gtest.h>

namespace cairn::cluster {
namespace {

class LossPlanTest : public testing::Test {
 protected:
  void Report(int node, int term, uint64_t index, bool suspect) {
    ends_[NodeId(node)].replicas = {{.group = GroupId(1 << 16),
                                     .last = {Term(term), Index(index)},
                                     .awaits_lost_entries = suspect,
                                     .voters = {NodeId(1), NodeId(2), NodeId(3)}}};
  }
  std::vector<LossDecision> Plan(const std::set<NodeId>& without = {}) const {
    return PlanLoss({}, ends_, without);
  }

  std::map<NodeId, ReplicaEnds> ends_;
};

TEST_F(LossPlanTest, ALaterTermBeatsALongerLog) {
  Report(1, 2, 90, false);
  Report(2, 3, 10, true);
  Report(3, 3, 9, true);
  EXPECT_EQ(Plan().at(0).source, NodeId(2));
  Report(3, 3, 9, false);
  EXPECT_TRUE(Plan().empty()) << "a majority is intact";
}

TEST_F(LossPlanTest, AMinorityIsLeftOutWithoutAFence) {
  Report(1, 2, 5, true);
  Report(2, 2, 5, false);
  EXPECT_TRUE(Plan({NodeId(3)}).at(0).awaited.empty());
  EXPECT_FALSE(RecoveryOf(Plan({NodeId(3)})).has_value());
}

TEST_F(LossPlanTest, AMajorityIsFencedOnlyWhenAllOfItIsNamed) {
  Report(1, 2, 5, false);
  EXPECT_EQ(Plan({NodeId(2)}).at(0).awaited, std::vector{NodeId(3)});
  EXPECT_FALSE(RecoveryOf(Plan({NodeId(2)})).has_value());
  const auto recovery = RecoveryOf(Plan({NodeId(2), NodeId(3)}));
  ASSERT_TRUE(recovery.has_value());
  EXPECT_EQ(recovery->nodes, (std::vector{NodeId(2), NodeId(3)}));
  EXPECT_EQ(recovery->partitions.at(0).source, NodeId(1));
}

TEST_F(LossPlanTest, TheControllersGroupAlwaysNeedsAMajority) {
  Report(1, 2, 5, false);
  ends_[NodeId(1)].replicas[0].group = kControllerGroup;
  EXPECT_EQ(Plan({NodeId(2), NodeId(3)}).at(0).awaited.size(), 2U);
}

TEST_F(LossPlanTest, ARunningStandbyThatIsAheadIsNeverCut) {
  for (const int node : {1, 2, 3}) Report(node, 2, 5, true);
  Report(4, 2, 6, false);
  EXPECT_EQ(Plan({NodeId(4)}).at(0).awaited, std::vector{NodeId(4)});
}

}  // namespace
}  // namespace cairn::cluster

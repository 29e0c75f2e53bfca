#include "cluster/plan/commands/recovery_commands.h"

#include <gtest/gtest.h>

#include "cluster/plan/cluster_testing.h"

namespace cairn::cluster {
namespace {

class RecoveryCommandsTest : public testing::Test {
 protected:
  const PartitionInfo& partition() { return metadata_.FindTopic("t")->partitions[0]; }
  void Record(std::vector<NodeId> voters, int64_t index, int32_t changing = 0, int64_t since = 0) {
    Do(metadata_,
       RecordVoters{{{topic_, PartitionId(0), std::move(voters), index, since, NodeId(changing)}}});
  }
  // 0: there is no recovery without loss.
  int32_t Dropped(const std::vector<NodeId>& gone) {
    return FindLosslessRecovery(partition(), gone).value_or(PartitionRecovery()).dropped.value();
  }
  void RecoverWithout(NodeId node) {
    Do(metadata_, RecoverPartitions{{node}, Fence::kLeaving, {{topic_, PartitionId(0)}}});
  }
  bool Retires() {
    Do(metadata_, RetireRecoveries());
    return partition().recovery == PartitionRecovery();
  }

  Metadata metadata_ = TestCluster(5);
  const TopicNumber topic_ = Create(metadata_, "t", {Ids({1, 2})}, 2);
};

TEST_F(RecoveryCommandsTest, ExactlyHalfOfTheRecordedVotersMustRemain) {
  EXPECT_EQ(Dropped(Ids({2})), 0) << "nothing is recorded";
  Record(Ids({1, 2}), 5);
  EXPECT_EQ(Dropped(Ids({2})), 2);
  EXPECT_EQ(Dropped(Ids({1, 2})), 0);
  Record(Ids({1, 2, 3}), 6);
  EXPECT_EQ(Dropped(Ids({2, 3})), 0);
  Record(Ids({1, 2, 3, 4}), 7);
  EXPECT_EQ(Dropped(Ids({3, 4})), 3);
  EXPECT_EQ(Dropped(Ids({4})), 0) << "it has a quorum";
}

TEST_F(RecoveryCommandsTest, AChangeThatMayHaveGivenTheOthersAQuorumRulesItOut) {
  Record(Ids({1, 2}), 5, 3);
  EXPECT_EQ(Dropped(Ids({2})), 0) << "2 and 3 may have committed without 1";
  Record(Ids({1, 2}), 9, 1, 8);
  EXPECT_EQ(Dropped(Ids({2})), 0) << "2 may have committed alone";
  EXPECT_EQ(Dropped(Ids({1})), 1);
}

TEST_F(RecoveryCommandsTest, APromotionThatLostItsQuorumIsUndone) {
  Record(Ids({1, 2, 3}), 5, 4);
  EXPECT_EQ(Dropped(Ids({3, 4})), 4);
  EXPECT_EQ(Dropped(Ids({2, 3})), 0) << "2 and 3 may have committed without 1 and 4";
}

TEST_F(RecoveryCommandsTest, ALateNoteOfAnEarlierLeaderChangesNothing) {
  Record(Ids({1, 2, 3}), 9);
  Record(Ids({1, 2}), 5);
  EXPECT_EQ(partition().recorded.voters, Ids({1, 2, 3}));
}

TEST_F(RecoveryCommandsTest, AFencedNodeCannotBeResumedAndNoOtherChangeStartsFromItsVoters) {
  Record(Ids({1, 2}), 5);
  RecoverWithout(NodeId(2));
  EXPECT_EQ(partition().replicas, Ids({1, 2})) << "the node is active";
  Do(metadata_, SetNodeState{NodeId(2), NodeState::kDraining, 1});
  RecoverWithout(NodeId(2));
  EXPECT_EQ(partition().replicas, Ids({1}));
  const SetNodeState resume{NodeId(2), NodeState::kActive, 2};
  EXPECT_TRUE(absl::IsFailedPrecondition(Apply(metadata_, resume).status()));
  Record(Ids({1, 2}), 6, 3);
  EXPECT_TRUE(partition().recorded.changing.empty());
}

TEST_F(RecoveryCommandsTest, ARecoveryIsPendingUntilTheSurvivorHasRecordedItself) {
  Record(Ids({1, 2}), 5);
  Do(metadata_, SetNodeState{NodeId(2), NodeState::kDraining, 1});
  RecoverWithout(NodeId(2));
  EXPECT_TRUE(IsRecoveryPending(metadata_, partition()));
  EXPECT_FALSE(Retires());
  Record(Ids({1}), 6, 3);
  EXPECT_FALSE(IsRecoveryPending(metadata_, partition()));
  EXPECT_TRUE(Retires());
}

TEST_F(RecoveryCommandsTest, WithSeveralSurvivorsARecoveryIsRetiredAfterTheNextChange) {
  Record(Ids({1, 2, 3, 4}), 5);
  for (const NodeId node : Ids({3, 4})) Do(metadata_, SetNodeState{node, NodeState::kDraining, 1});
  Do(metadata_, RecoverPartitions{Ids({3, 4}), Fence::kLeaving, {{topic_, PartitionId(0)}}});
  Record(Ids({1, 2, 4}), 6);
  EXPECT_FALSE(Retires()) << "node 2 may still have four voters";
  Record(Ids({1, 2}), 7);
  EXPECT_TRUE(Retires());
}

TEST_F(RecoveryCommandsTest, ALateNoteOfTheLostLeaderCompletesNoAcceptedLoss) {
  Do(metadata_,
     RecoverPartitions{Ids({2}), Fence::kLost, {{topic_, PartitionId(0), NodeId(1), 100}}});
  EXPECT_FALSE(Retires());
  Record(Ids({1, 2}), 9);
  EXPECT_TRUE(IsRecoveryPending(metadata_, partition()));
  Record(Ids({1}), 6);
  EXPECT_TRUE(Retires());
}

}  // namespace
}  // namespace cairn::cluster

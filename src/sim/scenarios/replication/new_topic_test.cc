// The replicas of topics that are created while the controller has not heard all nodes yet.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster/plan/group_id.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

using testing::Each;
using testing::Field;
using testing::SizeIs;

class NewTopicTest : public SimClusterTest {
 protected:
  // The first node is alone at the start.
  void SetUp() override {
    cluster_.machine(0).Boot();
    cluster_.StartLooking();
    ASSERT_TRUE(RunUntil([&] { return Knows(1); }));
  }

  bool Knows(size_t nodes) {
    const auto view = cluster_.Metadata();
    return view != nullptr && view->metadata.nodes.size() == nodes;
  }
  void JoinOthers() {
    cluster_.machine(1).Boot();
    cluster_.machine(2).Boot();
    ASSERT_TRUE(RunUntil([&] { return Knows(3); }));
  }
  void RestartWithoutThirdNode() {
    JoinOthers();
    ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
    for (size_t i = 0; i < 3; ++i) cluster_.machine(i).Crash(/*silent=*/false);
    cluster_.machine(0).Boot();
    cluster_.machine(1).Boot();
    ASSERT_TRUE(RunUntil([&] {
      return cluster_.machine(0).node().LeaderOf(cluster::kControllerGroup) != NodeId();
    }));
  }
  void Create() {
    cluster_.machine(0).node().CreateTopic("t", 2, 0, {}, [](const auto&) {});
    ASSERT_TRUE(RunUntil([&] { return topic() != nullptr; }));
  }
  // Founders vote from the start. Replicas that are added later do not.
  static auto IsFoundedBy(size_t nodes) {
    return Field(&cluster::PartitionInfo::founders, SizeIs(nodes));
  }
};

TEST_F(NewTopicTest, NodesThatHaveJustJoinedGetReplicas) {
  JoinOthers();
  Create();
  EXPECT_THAT(topic()->partitions, Each(IsFoundedBy(3)));
}

TEST_F(NewTopicTest, NodesThatHaveJustJoinedGetReplicasOfAddedPartitions) {
  Create();
  JoinOthers();
  cluster_.machine(0).node().topics().AddPartitions("t", 3, {}, [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] { return topic()->partitions.size() == 3; }));
  EXPECT_THAT(topic()->partitions.back(), IsFoundedBy(3));
}

TEST_F(NewTopicTest, ANodeThatStartsLateGetsReplicas) {
  RestartWithoutThirdNode();
  world_.After(1'000, [this] { cluster_.machine(2).Boot(); });
  Create();
  EXPECT_THAT(topic()->partitions, Each(IsFoundedBy(3)));
}

TEST_F(NewTopicTest, ANodeThatStaysAwayGetsNoReplicas) {
  RestartWithoutThirdNode();
  Create();
  EXPECT_THAT(topic()->partitions, Each(IsFoundedBy(2)));
}

}  // namespace
}  // namespace cairn::sim

// The voters of the controller's group, when operators change their minds.
#include <gtest/gtest.h>

#include "cluster/plan/command.h"
#include "cluster/plan/group_id.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class ControllerMembersTest : public SimClusterTest {
 protected:
  ControllerMembersTest() : SimClusterTest(1, 4) {}

  consensus::ReplicaStatus Status() {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      const auto replica = cluster_.machine(i).node().controller_replica();
      if (replica->serves()) return replica->Status();
    }
    return {};
  }
  // Repeats the command until the controller has applied it.
  void Set(NodeId node, cluster::NodeState state) {
    ASSERT_TRUE(RunUntil([&] {
      const auto view = cluster_.Metadata();
      if (view->metadata.FindNode(node)->state == state) return true;
      cluster_.machine(0).node().commands().Run(
          cluster::SetNodeState{.node = node, .state = state, .time_ms = 0}, [](const auto&) {});
      return false;
    }));
  }
  bool Vote(std::initializer_list<int32_t> nodes) {
    const consensus::Configuration now = Status().configuration;
    for (const int32_t node : nodes) {
      if (!now.IsVoter(NodeId(node))) return false;
    }
    return now.voter_count() == nodes.size();
  }
};

// A voter's drain is taken back just when its successor has become a voter. One of the two goes,
// and nothing else changes.
TEST_F(ControllerMembersTest, SettlesWhenADrainIsTakenBack) {
  ASSERT_TRUE(RunUntil([&] { return Vote({1, 2, 3}); }));
  Set(NodeId(1), cluster::NodeState::kDraining);
  ASSERT_TRUE(RunUntil([&] { return Vote({2, 3, 4}); }));
  Set(NodeId(1), cluster::NodeState::kActive);
  Set(NodeId(4), cluster::NodeState::kDraining);
  ASSERT_TRUE(RunUntil([&] { return Vote({1, 2, 3, 4}); }));
  Set(NodeId(4), cluster::NodeState::kActive);
  int changes = 0;
  consensus::Configuration before = Status().configuration;
  for (int i = 0; i < 1'000; ++i) {
    world_.fabric.RunFor(kSecond / 100);
    const consensus::Configuration now = Status().configuration;
    if (now.empty() || now == before) continue;
    before = now;
    ++changes;
  }
  EXPECT_EQ(changes, 1);
  EXPECT_EQ(before.voter_count(), 3U);
}

}  // namespace
}  // namespace cairn::sim

// Nodes that were restarted and find no controller know the metadata of their last snapshot.
#include <gtest/gtest.h>

#include "cluster/plan/command.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class OldMetadataTest : public SimClusterTest {
 protected:
  OldMetadataTest() : SimClusterTest(1, 5) {}

  Machine& MachineOf(int32_t node) { return *machines_.at(node); }
  const cluster::Topic* topic(Machine& machine) {
    return machine.node().own_metadata()->metadata.FindTopic("t");
  }
  // The members of the partition's group, as its leader has them.
  consensus::Configuration Members() {
    for (const auto& [node, machine] : machines_) {
      if (!machine->up()) continue;
      const auto hosted = machine->node().host().Find(group_);
      if (hosted == nullptr || hosted->replica == nullptr || !hosted->replica->serves()) continue;
      const consensus::ReplicaStatus status = hosted->replica->Status();
      if (status.configuration_committed) return status.configuration;
    }
    return {};
  }
  void Give(const std::vector<NodeId>& nodes) {
    // Once: with a few commands more there would be another snapshot.
    cluster_.machine(0).node().commands().Run(
        cluster::SetReplicas{topic(cluster_.machine(0))->number, PartitionId(0), nodes},
        [](const auto& result) { ASSERT_TRUE(result.ok()) << result.status(); });
    const auto wanted = consensus::Configuration::OfVoters(nodes);
    ASSERT_TRUE(RunUntil([&] { return Members() == wanted; }));
  }

  std::map<int32_t, Machine*> machines_;  // by node
  GroupId group_;
};

// Seed 400033: a partition's leader let in a node that had been removed, and a voter go.
TEST_F(OldMetadataTest, NobodyChangesMembersByThem) {
  for (int32_t node = 1; node <= 5; ++node) {
    machines_[node] = &cluster_.machine(*cluster_.MachineOf(NodeId(node)));
  }
  cluster_.machine(0).node().CreateTopic("t", 1, 3, {}, [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] { return topic(cluster_.machine(0)) != nullptr && Settled(); }));
  group_ = topic(cluster_.machine(0))->group(0);
  const std::vector<NodeId> first = {NodeId(3), NodeId(4), NodeId(5)};
  Give(first);
  // Many changes, so that every node writes a snapshot.
  for (int i = 0; i < 20; ++i) {
    cluster_.machine(0).node().AlterTopic("default", {.retention_ms = 1'000'000 + i}, std::nullopt,
                                          [](const auto&) {});
    world_.fabric.RunFor(kSecond / 10);
  }
  Give({NodeId(1), NodeId(4), NodeId(5)});

  for (const auto& [node, machine] : machines_) machine->Crash(false);
  // A majority of the partition, and none of the controller's group.
  for (const int32_t node : {3, 4, 5}) MachineOf(node).Boot();
  ASSERT_TRUE(RunUntil([&] { return !Members().empty(); }));
  ASSERT_EQ(topic(MachineOf(4))->partitions[0].replicas, first) << "the metadata are not old";
  world_.fabric.RunFor(15 * kSecond);
  EXPECT_TRUE(Members().Contains(NodeId(1))) << Members().ToString();
  EXPECT_FALSE(Members().Contains(NodeId(3))) << Members().ToString();

  for (const int32_t node : {1, 2}) MachineOf(node).Boot();
  EXPECT_TRUE(RunUntil([&] { return Settled(); })) << cluster_.Unsettled(false);
}

// Each of two nodes takes the other one for the preferred leader.
TEST_F(OldMetadataTest, ANodeWithoutAControllerDoesNotHandLeadershipBack) {
  for (int32_t node = 1; node <= 5; ++node) {
    machines_[node] = &cluster_.machine(*cluster_.MachineOf(NodeId(node)));
  }
  CreateTopic();
  group_ = topic(MachineOf(1))->group(0);
  cluster::ChangeSettings pause;
  pause.balance_paused = true;
  MachineOf(1).node().commands().Run(pause, [](const auto&) {});
  Give({NodeId(4), NodeId(5), NodeId(3)});
  world_.fabric.RunFor(15 * kSecond);
  ASSERT_TRUE(MachineOf(1).node().controller_replica()->is_leader());
  world_.network.CutBoth(MachineOf(1).host(), MachineOf(5).host());
  world_.fabric.RunFor(5 * kSecond);

  const auto replica = MachineOf(5).node().host().Find(group_)->replica;
  const Term before = replica->Status().term;
  Give({NodeId(5), NodeId(4), NodeId(3)});
  world_.fabric.RunFor(10 * kSecond);
  EXPECT_EQ(topic(MachineOf(5))->partitions[0].replicas.front(), NodeId(4));
  EXPECT_EQ(replica->Status().term.value() - before.value(), 1);
}

// Seed 600136: the old disk of a removed node, and a node that had missed the removal, were a
// majority of the members that both remembered.
TEST_F(OldMetadataTest, ARemovedNodeVotesForNobody) {
  for (int32_t node = 1; node <= 5; ++node) {
    machines_[node] = &cluster_.machine(*cluster_.MachineOf(NodeId(node)));
  }
  cluster_.machine(0).node().CreateTopic("t", 1, 3, {}, [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] { return topic(cluster_.machine(0)) != nullptr && Settled(); }));
  group_ = topic(cluster_.machine(0))->group(0);
  Give({NodeId(3), NodeId(4), NodeId(5)});
  ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
  auto disk = MachineOf(5).CopyDisk();

  for (const int32_t node : {1, 2, 3, 5}) {
    world_.network.CutBoth(MachineOf(4).host(), MachineOf(node).host());
  }
  Give({NodeId(1), NodeId(2), NodeId(3)});
  // Otherwise the drain may choose node 4.
  ASSERT_TRUE(RunUntil([&] { return Says(0, "has not answered"); }));
  cluster_.machine(0).node().commands().Run(
      cluster::SetNodeState{
          .node = NodeId(5), .state = cluster::NodeState::kDraining, .time_ms = 0},
      [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] {
    cluster_.machine(0).node().commands().Run(cluster::RemoveNode{.node = NodeId(5), .time_ms = 0},
                                              [](const auto&) {});
    return MachineOf(5).ended().has_value();
  })) << WhatIsSaidBy(0);
  MachineOf(5).Retire();

  Machine& copy = cluster_.Add({MachineOf(1).address()});
  copy.Insert(std::move(disk));
  copy.Boot();
  ASSERT_TRUE(RunUntil([&] { return copy.ended().has_value(); }));
  world_.fabric.RunFor(15 * kSecond);  // a commit by these two would be a finding
}

}  // namespace
}  // namespace cairn::sim

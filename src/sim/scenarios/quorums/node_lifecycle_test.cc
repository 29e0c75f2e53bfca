// Nodes that are stopped, drained, replaced and repaired around, as on Kubernetes.
#include <gtest/gtest.h>

#include "cluster/node/health_check.h"
#include "sim/checks/write_check.h"
#include "sim/scenarios/quorums/quorum_testing.h"

namespace cairn::sim {
namespace {

class NodeLifecycleTest : public QuorumSimTest {
 protected:
  NodeLifecycleTest() : QuorumSimTest(4) {}

  absl::Status Lease(size_t number, int64_t duration_ms) {
    return Run(cluster::LeaseStop{.node = ids_[number], .duration_ms = duration_ms});
  }
  void Restart(size_t number) {
    cluster_.machine(number).Crash(false);
    cluster_.machine(number).Boot();
  }
  // Machine 3 dies, and the other disks have room for a little more than its replicas. Returns the
  // finding of WriteCheck.
  std::string RepairOnSmallDisks() {
    Create("t", {{3, 1, 2}});
    Produce(600);
    Create("u", {{0, 1}});
    Machine& taker = cluster_.machine(0);
    const uint64_t log_bytes =
        cluster_.machine(1).node().host().Find(topic()->group(0))->replica->log()->size_bytes();
    taker.SetOtherBytes(20 * log_bytes);
    taker.SetDiskSize(taker.used_bytes() + 20 * log_bytes + log_bytes * 7 / 5);
    writes_.Start();
    cluster_.machine(3).Crash(true);
    world_.fabric.RunFor(3 * kSimGraceMs * kMs);
    StartClients();
    Within(60, [] { return false; });
    return world_.TakeFinding();
  }

  WriteCheck writes_{cluster_, workload_};
};

TEST_F(NodeLifecycleTest, ALeaseHoldsOthersBackUntilItsNodeHasRestartedOrItExpires) {
  Create("t", {{1, 2, 3}});
  ASSERT_TRUE(Lease(1, 600'000).ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(Lease(2, 10'000)));
  Restart(1);
  EXPECT_TRUE(Within(30, [&] { return Lease(2, 10'000).ok(); }));
  EXPECT_FALSE(Lease(3, 10'000).ok());
  EXPECT_TRUE(Within(15, [&] { return Lease(3, 10'000).ok(); }));
}

TEST_F(NodeLifecycleTest, ADrainedNodeStaysWithoutReplicasAndJoinsAgainAfterItsRemoval) {
  Machine& machine = cluster_.machine(3);
  machine.SetStaysWhenDrained();
  Restart(3);
  Create("t", {{1, 2, 3}});
  StartClients();
  Drain(3);
  const auto is_empty = [&] { return cluster_.Metadata()->metadata.ReplicasOn(ids_[3]) == 0; };
  ASSERT_TRUE(Within(60, [&] { return is_empty() && WhatIsSaidBy(0) == "said:\n"; }));
  Restart(3);
  EXPECT_FALSE(Within(60, [&] { return machine.ended().has_value() || !is_empty(); }));
  EXPECT_TRUE(machine.node().health().CheckFirstCopies().ok());
  machine.Crash(false);
  ASSERT_TRUE(Run(cluster::RemoveNode{ids_[3], 0}).ok());
  machine.Boot();
  EXPECT_TRUE(Within(60, [&] { return machine.up() && machine.node().id() > ids_[3]; }));
  ExpectNothingLost();
}

TEST_F(NodeLifecycleTest, OnlyAReplacementWaitsForCopiesAndOnlyForItsFirst) {
  Machine& machine = cluster_.machine(3);
  Create("t", {{0, 1, 3}});
  ASSERT_NO_FATAL_FAILURE(Produce(100));
  Drain(2);  // so that no other node can take the copy
  ASSERT_TRUE(Within(30, [&] { return !InfoOf(2).is_member(); }));
  const auto has_copies = [&] { return machine.node().health().CheckFirstCopies().ok(); };
  world_.network.SetLinkSpeed(machine.host(), 64 << 10);
  machine.Wipe();
  machine.Boot();
  ASSERT_TRUE(Within(120, has_copies)) << WhatIsSaidBy(0);
  const auto hosted = machine.node().host().Find(topic()->group(0));
  ASSERT_NE(hosted, nullptr);
  EXPECT_EQ(hosted->replica->log()->end_offset(), Offset(100));
  world_.fabric.RunFor(5 * kSecond);
  cluster_.Order(cluster::CreateTopic{.name = "u", .partitions = {{ids_[0]}}});
  EXPECT_FALSE(Within(30, [&] { return !has_copies(); }));
}

TEST_F(NodeLifecycleTest, ARepairLeavesRoomForWrites) {
  EXPECT_EQ(RepairOnSmallDisks(), "");
  EXPECT_GT(world_.coverage.TimesJudged("writes-with-a-majority"), 0U);
  EXPECT_TRUE(Says(0, "waits for space")) << WhatIsSaidBy(0);
}

TEST_F(NodeLifecycleTest, TheWriteCheckFindsARepairThatIgnoresTheMark) {
  cluster_.OrderAndWait(cluster::ChangeSettings{{}, {}, {}, {}, 100});
  EXPECT_NE(RepairOnSmallDisks().find("has taken no write"), std::string::npos);
}

}  // namespace
}  // namespace cairn::sim

// One bad disk of three costs producers less than a crash (docs/adr/0082).
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>

#include "sim/scenarios/disks/live_load_testing.h"

namespace cairn::sim {
namespace {

class SlowDiskTest : public LiveLoadTest {
 protected:
  static constexpr int64_t kSlowDiskNs = 300 * kMs;

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(LiveLoadTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(StartProducers());
    undisturbed_ = Measure(2 * kSecond);
    ASSERT_GT(LivePartitionsLedBy(1), 0);
  }

  uint64_t Elections() {
    uint64_t elections = 0;
    for (size_t at = 0; at < cluster_.size(); ++at) elections += CountersOf(at).elections.value();
    return elections;
  }

  void StallAllDisks(uint64_t one_in, int64_t duration_ms) {
    for (size_t at = 0; at < cluster_.size(); ++at) {
      cluster_.machine(at).SetDiskStalls({.one_in = one_in, .duration_ns = duration_ms * kMs});
    }
  }

  void ExpectOpenReplicasAndWorkingDisks() {
    for (size_t at = 0; at < cluster_.size(); ++at) {
      for (const auto& replica : cluster_.machine(at).Replicas()) ASSERT_FALSE(replica->closed());
      const absl::Status disk = cluster_.machine(at).node().health().Health().disk;
      ASSERT_TRUE(disk.ok()) << disk;
    }
  }

  Waits undisturbed_;
};

TEST_F(SlowDiskTest, AStalledDiskDelaysNoRecordForASecond) {
  cluster_.machine(1).SetHangs(true);
  EXPECT_LT(Measure(5 * kSecond).longest_ms, 700);
  EXPECT_EQ(LivePartitionsLedBy(1), 0);
  EXPECT_GT(CountersOf(1).slow_disk_handovers.value(), 0u);

  cluster_.machine(1).SetHangs(false);
  EXPECT_LT(Measure(20 * kSecond).longest_ms, 700);
  EXPECT_TRUE(RunUntil([&] { return LivePartitionsLedBy(1) > 0; }));
}

// The stalled node answers, so its groups do not quiesce between these records.
TEST_F(SlowDiskTest, AStalledFollowerDelaysNoOccasionalRecord) {
  produce_every_ms_ = 22;
  cluster_.machine(1).SetHangs(true);
  world_.fabric.RunFor(3 * kSecond);
  EXPECT_LE(Measure(4 * kSecond).p99_ms, 2 * undisturbed_.p99_ms);
}

TEST_F(SlowDiskTest, ASlowDiskGetsNoLeadershipBackUntilItHasRecovered) {
  cluster_.machine(1).SetDiskLatency(kSlowDiskNs);
  world_.fabric.RunFor(3 * kSecond);
  const uint64_t elections = Elections();
  EXPECT_LE(Measure(12 * kSecond).p99_ms, 2 * undisturbed_.p99_ms);
  EXPECT_EQ(LivePartitionsLedBy(1), 0);
  EXPECT_LE(Elections() - elections, 1u) << "only the controller may still move";
}

TEST_F(SlowDiskTest, TheOtherNodesShareItsPartitions) {
  cluster_.machine(1).SetDiskLatency(kSlowDiskNs);
  world_.fabric.RunFor(3 * kSecond);
  EXPECT_EQ(LivePartitionsLedBy(0), kLivePartitions / 2);
  EXPECT_EQ(LivePartitionsLedBy(2), kLivePartitions / 2);
}

TEST_F(SlowDiskTest, LeadersStayWhenAllDisksAreSlow) {
  const uint64_t elections = Elections();
  for (size_t at = 0; at < cluster_.size(); ++at) cluster_.machine(at).SetDiskLatency(kSlowDiskNs);
  EXPECT_GT(Measure(30 * kSecond).p99_ms, 200);
  EXPECT_EQ(Elections(), elections);
}

TEST_F(SlowDiskTest, ReplicasStayOpenAndAcknowledgeWhenAllSyncsTakeSeconds) {
  produce_every_ms_ = 50;
  const uint64_t elections = Elections();
  for (const int64_t sync_ms : {2'500, 6'000}) {
    for (size_t at = 0; at < cluster_.size(); ++at) {
      cluster_.machine(at).SetDiskLatency(300 * kMs);
      cluster_.machine(at).SetDiskStalls({.one_in = 1, .duration_ns = sync_ms * kMs});
    }
    for (int second = 0; second < 70; ++second) {
      world_.fabric.RunFor(kSecond);
      for (size_t at = 0; at < cluster_.size(); ++at) {
        for (const auto& replica : cluster_.machine(at).Replicas()) ASSERT_FALSE(replica->closed());
      }
    }
    // Here every task of a disk's threads takes that long, also those of checkpoints.
    EXPECT_LT(Measure(20 * kSecond).longest_ms, 20 * sync_ms);
  }
  EXPECT_EQ(Elections(), elections);
}

TEST_F(SlowDiskTest, NoDiskIsTakenForHungWhenAllSyncsSuddenlyTakeSeconds) {
  produce_every_ms_ = 50;
  const uint64_t elections = Elections();
  StallAllDisks(1, 7'000);
  for (int second = 0; second < 60; ++second) {
    world_.fabric.RunFor(kSecond);
    ASSERT_NO_FATAL_FAILURE(ExpectOpenReplicasAndWorkingDisks()) << second;
  }
  EXPECT_EQ(Elections(), elections);
}

TEST_F(SlowDiskTest, ASlowerDiskKeepsItsReplicasWhenAllSyncsBeginToTakeSeconds) {
  produce_every_ms_ = 50;
  cluster_.machine(1).SetDiskStalls({.one_in = 1, .duration_ns = 400 * kMs});
  world_.fabric.RunFor(20 * kSecond);

  StallAllDisks(1, 3'000);
  for (int step = 0; step < 200; ++step) {
    world_.fabric.RunFor(100 * kMs);
    ASSERT_NO_FATAL_FAILURE(ExpectOpenReplicasAndWorkingDisks()) << step;
  }
}

TEST_F(SlowDiskTest, RecurringStallsOfSecondsOnAllDisksMoveNoLeaderAndFailNoHealthCheck) {
  produce_every_ms_ = 20;
  StallAllDisks(1'000, 2'500);
  world_.fabric.RunFor(150 * kSecond);

  const uint64_t elections = Elections();
  for (int second = 0; second < 90; ++second) {
    world_.fabric.RunFor(kSecond);
    ASSERT_NO_FATAL_FAILURE(ExpectOpenReplicasAndWorkingDisks()) << second;
    ASSERT_EQ(WhatIsSaidBy(static_cast<size_t>(second % 3)), "said:\n") << second;
  }
  EXPECT_EQ(Elections(), elections);
}

TEST_F(SlowDiskTest, AFailedLeaderIsReplacedWhenAllSyncsTakeSeconds) {
  produce_every_ms_ = 50;
  const auto partitions = LivePartitionsLedBy(0) + LivePartitionsLedBy(1) + LivePartitionsLedBy(2);
  for (size_t at = 0; at < cluster_.size(); ++at) {
    cluster_.machine(at).SetDiskLatency(300 * kMs);
    cluster_.machine(at).SetDiskStalls({.one_in = 1, .duration_ns = 7 * kSecond});
  }
  world_.fabric.RunFor(60 * kSecond);
  ASSERT_GT(LivePartitionsLedBy(1), 0);

  cluster_.machine(1).Crash(true);
  world_.fabric.RunFor(120 * kSecond);
  EXPECT_EQ(LivePartitionsLedBy(0) + LivePartitionsLedBy(2), partitions);
}

// The hung node closes its replicas after 30 s, and so loses the vote requests that it has.
TEST_F(SlowDiskTest, LeadersAreElectedSoonAfterANeededDiskHasHungForLong) {
  produce_every_ms_ = 50;
  cluster_.machine(2).Crash(/*silent=*/false);
  for (const int64_t hang_s : {33, 70}) {
    world_.fabric.RunFor(35 * kSecond);  // The last stall is no longer recent.
    cluster_.machine(1).SetHangs(true);
    world_.fabric.RunFor(hang_s * kSecond);
    cluster_.machine(1).SetHangs(false);
    world_.fabric.RunFor(5 * kSecond);
    EXPECT_EQ(LivePartitionsLedBy(0) + LivePartitionsLedBy(1), kLivePartitions) << hang_s;
  }
}

// The node runs for a tenth of each period of its quota, and its disk's threads in every fourth.
TEST_F(SlowDiskTest, ANodeThatLacksCpuIsNotTakenForOneWithASlowDisk) {
  Machine& starved = cluster_.machine(1);
  // Every other heartbeat interval begins with a pause.
  world_.fabric.RunFor((599 - NowMs() % 300) * kMs);
  for (int period = 0; period < 400; ++period) {
    starved.Pause();
    starved.SetHangs(period % 4 != 0);
    world_.fabric.RunFor(90 * kMs);
    starved.Resume();
    world_.fabric.RunFor(10 * kMs);
  }
  starved.SetHangs(false);
  EXPECT_EQ(CountersOf(1).slow_disk_handovers.value(), 0u);
  EXPECT_FALSE(Says(0, "slow"));
}

TEST_F(SlowDiskTest, ALeaderWhoseDiskTheMajorityNeedsStays) {
  cluster_.machine(2).Crash(/*silent=*/false);
  world_.fabric.RunFor(3 * kSecond);
  cluster_.machine(1).SetDiskLatency(kSlowDiskNs);
  world_.fabric.RunFor(5 * kSecond);
  EXPECT_EQ(CountersOf(1).slow_disk_handovers.value(), 0u);
  EXPECT_GT(LivePartitionsLedBy(1), 0);
}

TEST_F(SlowDiskTest, AHungFollowerFallsOutOfSyncBesideAStartingNode) {
  produce_every_ms_ = 50;
  // A starting node opens only the replicas that its snapshot of the metadata knows.
  for (int i = 0; i < 16; ++i) cluster_.OrderAndWait(cluster::ChangeSettings());
  world_.fabric.RunFor(kSecond);
  Machine& starting = cluster_.machine(2);
  starting.Crash(/*silent=*/false);
  world_.fabric.RunFor(12 * kSecond);  // Its last report expires.
  for (const bool hangs : {true, false}) {
    cluster_.machine(0).SetHangs(hangs);
    cluster_.machine(1).SetHangs(hangs);
    world_.fabric.RunFor(4 * kSecond);
  }

  // Without a link to the controller, the third node cannot catch up with the metadata.
  const size_t hung = cluster_.machine(0).node().controller_replica()->is_leader() ? 0 : 1;
  const size_t leader = 1 - hung;
  world_.network.CutBoth(starting.host(), cluster_.machine(hung).host());
  starting.Boot();
  world_.fabric.RunFor(kSecond);
  cluster_.machine(hung).SetHangs(true);
  world_.fabric.RunFor(3 * kSecond);
  ASSERT_FALSE(starting.node().gate().caught_up());
  ASSERT_GT(LivePartitionsLedBy(leader), 0);

  for (size_t i = 0; i < live_.partitions.size(); ++i) {
    const auto hosted = cluster_.machine(leader).node().host().Find(live_.group(i));
    if (!hosted->replica->is_leader()) continue;
    const consensus::ReplicaStatus status = hosted->replica->Status();
    EXPECT_EQ(status.followers.at(starting.node().id()).sync, consensus::FollowerSync::kInSync);
    EXPECT_EQ(status.followers.at(cluster_.machine(hung).node().id()).sync,
              consensus::FollowerSync::kBehind);
  }
}

TEST_F(SlowDiskTest, TheControllerHandsOverToo) {
  size_t controller = 0;
  while (!cluster_.machine(controller).node().controller_replica()->is_leader()) ++controller;
  Machine& stalled = cluster_.machine(controller);
  stalled.SetHangs(true);
  stalled.node().CreateTopic("later", 1, 3, {}, [](const auto&) {});
  world_.fabric.RunFor(700 * kMs);

  const NodeId successor = stalled.node().controller_replica()->leader();
  EXPECT_NE(successor, stalled.node().id());
  EXPECT_NE(successor, NodeId());
}

// Nothing is written, so the node has not found its disk slow when it must store the next term.
using IdleHungDiskTest = TopicsTest;

TEST_F(IdleHungDiskTest, AReplacedControllerStopsAnsweringForTheCluster) {
  world_.fabric.RunFor(15 * kSecond);
  size_t at = 0;
  while (!cluster_.machine(at).node().controller_replica()->is_leader()) ++at;
  const auto replaced = cluster_.machine(at).node().controller_replica();
  const NodeId successor = cluster_.machine((at + 1) % 3).node().id();
  cluster_.machine(at).SetHangs(true);
  cluster_.machine(at).node().host().executors(cluster::kControllerGroup).loop->Post([&] {
    EXPECT_TRUE(replaced->Transfer(successor).ok());
  });
  world_.fabric.RunFor(kSecond);

  EXPECT_FALSE(replaced->is_leader());
  EXPECT_EQ(replaced->leader(), successor);
}

}  // namespace
}  // namespace cairn::sim

// A failover wakes more groups than the shards' connections can carry heartbeats for. The node
// heartbeats overtake that queue on the main connection.
#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class OverloadTest : public SimClusterTest, public testing::WithParamInterface<uint64_t> {
 protected:
  static constexpr size_t kPartitions = 300;
  // About 100 messages per second, a tenth of what the woken groups of a shard would send.
  static constexpr uint64_t kStreamBytesPerSecond = 6'000;

  // The limit also applies to the main connections.
  OverloadTest() : SimClusterTest(/*seed=*/GetParam()) {}

  void SetUp() override {
    SimClusterTest::SetUp();
    cluster_.machine(0).node().CreateTopic("t", kPartitions, 3, {}, [](const auto&) {});
    ASSERT_TRUE(RunUntil([&] { return topic() != nullptr && cluster_.Unsettled(true).empty(); }));
    for (size_t i = 0; i < kPartitions; ++i) groups_.push_back(topic()->group(i));
    world_.fabric.RunFor(5 * kSecond);
  }

  // These count on the machines 1 and 2.
  size_t Offline() {
    const auto serves = [this](size_t machine, GroupId group) {
      return cluster_.machine(machine).node().host().Find(group)->replica->serves();
    };
    return static_cast<size_t>(std::ranges::count_if(
        groups_, [&](GroupId group) { return !serves(1, group) && !serves(2, group); }));
  }
  uint64_t Elections() {
    return cluster_.machine(1).node().host().counters().raft.elections.value() +
           cluster_.machine(2).node().host().counters().raft.elections.value();
  }

 private:
  std::vector<GroupId> groups_;
};

TEST_P(OverloadTest, AFailoverOnCongestedConnectionsEndsAfterFewElections) {
  world_.network.SetStreamSpeed(kStreamBytesPerSecond);
  const uint64_t before = Elections();
  cluster_.machine(0).Crash(false);
  world_.fabric.RunFor(40 * kSecond);
  // The controller may be transferring a few leaders.
  for (int second = 0; second < 30; ++second) {
    ASSERT_LT(Offline(), kPartitions / 20) << "after " << 40 + second << " s";
    world_.fabric.RunFor(kSecond);
  }
  EXPECT_TRUE(RunUntil([&] { return Offline() == 0; }));
  // A third of the partitions have lost their leader, and nearly all need only one election.
  EXPECT_LT(Elections() - before, kPartitions / 3 + kPartitions / 20);
}

INSTANTIATE_TEST_SUITE_P(Seeds, OverloadTest, testing::Range<uint64_t>(1, 17));

}  // namespace
}  // namespace cairn::sim

// What a batch costs three nodes. Small batches use CPU time for each message, each write to a
// socket and each round of syncs, so these counts must stay low (docs/adr/0102).
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

// The sums of all nodes.
struct Cost {
  double messages = 0;
  double socket_writes = 0;
  double rounds = 0;
};

class ReplicationCostTest : public SimClusterTest {
 protected:
  static constexpr size_t kPartitions = 48;

  void SetUp() override {
    SimClusterTest::SetUp();
    cluster_.machine(0).node().CreateTopic("t", kPartitions, 3, {}, [](const auto&) {});
    ASSERT_TRUE(RunUntil([&] { return topic() != nullptr && cluster_.Unsettled(true).empty(); }));
    world_.fabric.RunFor(30 * kSecond);
    for (size_t i = 0; i < kPartitions; ++i) groups_.push_back(topic()->group(i));
  }

  std::shared_ptr<const broker::HostedReplica> On(size_t machine, GroupId group) {
    return cluster_.machine(machine).node().host().Find(group);
  }
  size_t LeaderOf(GroupId group) {
    for (size_t i = 0; i < 3; ++i) {
      if (On(i, group)->replica->serves()) return i;
    }
    ADD_FAILURE() << "group " << group.value() << " has no leader";
    return 0;
  }

  void Write(GroupId group) {
    log::BatchBuilder builder;
    builder.Add(std::to_string(written_), std::string(500, 'v'), world_.clock.WallMs());
    ++written_;
    On(LeaderOf(group), group)
        ->partition->Produce(
            builder.Take(), std::nullopt,
            [count = acknowledged_](const auto& result) { *count += result.ok(); });
  }

  Cost Total() {
    Cost cost;
    for (size_t i = 0; i < 3; ++i) {
      auto& node = cluster_.machine(i).node();
      const consensus::PeerCounters peers = node.peer_counters();
      cost.messages += static_cast<double>(peers.messages_sent);
      cost.socket_writes += static_cast<double>(peers.writes);
      for (const auto rounds : node.host().counters().raft.sync_ns.Read().counts) {
        cost.rounds += static_cast<double>(rounds);
      }
    }
    return cost;
  }

  // Writes `together` batches at a time to the first `partitions` in turn, for two seconds.
  Cost CostOfEachBatch(size_t partitions, int together, int64_t interval_ns) {
    const Cost before = Total();
    const size_t first = written_;
    for (int64_t at_ns = 0; at_ns < 2 * kSecond; at_ns += interval_ns) {
      for (int i = 0; i < together; ++i) Write(groups_[written_ % partitions]);
      world_.fabric.RunFor(interval_ns);
    }
    EXPECT_TRUE(RunUntil([&] { return *acknowledged_ == written_; }));

    const Cost after = Total();
    const auto batches = static_cast<double>(written_ - first);
    return {.messages = (after.messages - before.messages) / batches,
            .socket_writes = (after.socket_writes - before.socket_writes) / batches,
            .rounds = (after.rounds - before.rounds) / batches};
  }

  std::vector<GroupId> groups_;
  size_t written_ = 0;
  const std::shared_ptr<size_t> acknowledged_ = std::make_shared<size_t>(0);
};

TEST_F(ReplicationCostTest, ALoneBatchCostsThreeMessagesForEachFollowerAndARoundOnEachNode) {
  const Cost cost = CostOfEachBatch(kPartitions, 1, kMs / 2);
  EXPECT_LT(cost.messages, 6.2);
  EXPECT_LT(cost.socket_writes, 6.2);
  EXPECT_LT(cost.rounds, 3.1);
}

TEST_F(ReplicationCostTest, TheBatchesOfABusyPartitionShareCommitNotices) {
  const Cost cost = CostOfEachBatch(1, 1, kMs / 2);
  EXPECT_LT(cost.messages, 5.2);
  EXPECT_LT(cost.rounds, 3.1);
}

TEST_F(ReplicationCostTest, BatchesThatArriveTogetherShareRoundsAndSocketWrites) {
  const Cost cost = CostOfEachBatch(kPartitions, kPartitions, 20 * kMs);
  EXPECT_LT(cost.messages, 6.2);
  EXPECT_LT(cost.socket_writes, 3.5);
  EXPECT_LT(cost.rounds, 0.6);
}

}  // namespace
}  // namespace cairn::sim

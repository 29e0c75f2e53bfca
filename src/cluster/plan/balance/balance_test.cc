#include "cluster/plan/balance/balance.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/leader_racks.h"
#include "cluster/plan/balance/balance_report.h"
#include "cluster/plan/toy_cluster_testing.h"
#include "env/sim/sim_random.h"

namespace cairn::cluster {
namespace {

using Counts = std::vector<int>;
using Racks = std::vector<std::string>;
constexpr uint64_t kGiB = uint64_t{1} << 30;

ToyCluster Balancing(const Racks& racks) {
  ToyCluster cluster(racks);
  cluster.balances_ = true;
  return cluster;
}

// By node, from 1 on. `first_only` counts the preferred leaders.
Counts CountOf(ToyCluster& cluster, const std::string& topic, bool first_only = false) {
  Counts counts(cluster.metadata().nodes.size());
  for (const PartitionInfo& partition : cluster.metadata().FindTopic(topic)->partitions) {
    for (const NodeId node : partition.replicas) {
      ++counts[static_cast<size_t>(node.value() - 1)];
      if (first_only) break;
    }
  }
  return counts;
}

size_t CrowdedPartitions(ToyCluster& cluster, const std::string& topic) {
  return static_cast<size_t>(std::ranges::count_if(
      cluster.metadata().FindTopic(topic)->partitions, [&](const PartitionInfo& partition) {
        return cluster.PairsInOneRack(partition.replicas) > 0;
      }));
}

std::string WaitsOf(ToyCluster& cluster) {
  std::string text;
  for (const Wait& wait : BalanceWaits(cluster.metadata(), cluster.View(), cluster.now_ms())) {
    text += wait.about + ": " + wait.why + "\n";
  }
  return text;
}

TEST(BalanceTest, OnlyTheNewNodesReceiveAndThePreviewSaysSo) {
  for (const int added : {1, 3}) {
    ToyCluster cluster = Balancing(Racks(3));
    cluster.CreateTopicHere("t", 12);
    ASSERT_TRUE(cluster.Settle());
    EXPECT_TRUE(cluster.balance_moves_.empty());
    for (int i = 0; i < added; ++i) cluster.Add();
    const BalanceReport preview =
        ReportBalance(cluster.metadata(), cluster.View(), cluster.now_ms(), {.preview = true});
    ASSERT_TRUE(cluster.Settle());
    const int nodes = 3 + added;
    EXPECT_EQ(CountOf(cluster, "t"), Counts(static_cast<size_t>(nodes), 36 / nodes));
    EXPECT_EQ(CountOf(cluster, "t", true), Counts(static_cast<size_t>(nodes), 12 / nodes));
    EXPECT_EQ(cluster.balance_moves_.size(), static_cast<size_t>(36 / nodes * added));
    EXPECT_EQ(preview.planned.size(), cluster.balance_moves_.size());
    EXPECT_EQ(preview.nodes.back().after.leaders, 12 / nodes);
  }
}

TEST(BalanceTest, ANodeReceivesTwoLargeLogsAtATime) {
  ToyCluster cluster = Balancing(Racks(3));
  cluster.CreateTopicHere("t", 12);
  cluster.Add();
  for (int i = 0; i < 10 && cluster.balance_moves_.empty(); ++i) cluster.Tick();
  cluster.Tick();
  EXPECT_EQ(cluster.balance_moves_.size(), kMaxCopiesPerNode / 2);
}

TEST(BalanceTest, ABulkBudgetIsNamedOnlyForCopiesBelowTheCopyRate) {
  ToyCluster cluster = Balancing(Racks(3));
  cluster.log_bytes_ = 4 * kGiB;
  cluster.CreateTopicHere("t", 12);
  cluster.Add();
  for (int i = 0; i < 10 && cluster.balance_moves_.empty(); ++i) cluster.Tick();
  cluster.Tick();

  const auto is_limited_after = [&](int64_t copied_for_ms) {
    Observed observed = cluster.View();
    for (auto& [node, seen] : observed.nodes) seen.limits_bulk_work = true;
    for (auto& [group, note] : observed.moves) {
      note.began_ms = cluster.now_ms() - copied_for_ms;
      observed.groups.at(group).members[note.to].lag_bytes = 2 * kGiB;
    }
    const BalanceReport report = ReportBalance(cluster.metadata(), observed, cluster.now_ms(), {});
    return report.moving.at(0).limited_by.has_value();
  };
  EXPECT_TRUE(is_limited_after(200'000));  // 10 MiB/s
  EXPECT_FALSE(is_limited_after(20'000));  // the default copy rate
}

TEST(BalanceTest, ARackThatReturnsGetsAReplicaOfEachPartition) {
  ToyCluster cluster = Balancing({"a", "b", "c", "a"});
  cluster.Run(10);
  cluster.Kill(NodeId(3));
  cluster.CreateTopicHere("t", 6);
  cluster.Run(5);
  EXPECT_TRUE(cluster.balance_moves_.empty());
  EXPECT_NE(WaitsOf(cluster).find("t/0 and 5 others: would lose its quorum with one rack"),
            std::string::npos)
      << WaitsOf(cluster);
  cluster.Revive(NodeId(3));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(CountOf(cluster, "t"), (Counts{3, 6, 6, 3}));
  EXPECT_EQ(WaitsOf(cluster), "");
}

TEST(BalanceTest, ALowerFactorKeepsEveryRack) {
  ToyCluster cluster = Balancing({"a", "b", "c", "a", "b", "c"});
  cluster.CreateTopicHere("t", 24, 5);
  cluster.Run(2);
  Do(cluster.metadata(), ChangeSettings{{}, {}, {}, {}, {}, true});
  Do(cluster.metadata(), AlterTopic{"t", {}, 3});
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(CrowdedPartitions(cluster, "t"), 0U);
}

TEST(BalanceTest, AFullDiskGivesItsLargestLogAndGetsNoNewOnes) {
  ToyCluster cluster = Balancing(Racks(2));
  const TopicNumber topic =
      Create(cluster.metadata(), "t", {Ids({1}), Ids({1}), Ids({2}), Ids({2})}, 1);
  const GroupId largest = GroupOf(topic, PartitionId(1));
  cluster.sizes_[largest] = kGiB;
  cluster.SetDisk(NodeId(1), 10 * kGiB, 7 * kGiB + kGiB / 2);
  cluster.Tick();
  EXPECT_NE(WaitsOf(cluster).find("node 1 (a): 88 % of its disk are used"), std::string::npos);
  EXPECT_EQ(PlaceTopic(cluster.metadata(), {NodeId(1), NodeId(2)}, 2, 1, cluster.View()).value(),
            (std::vector{Ids({2}), Ids({2})}));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.balance_moves_,
            (std::vector<ReplicaMove>{{largest, NodeId(1), NodeId(2), MoveReason::kFullDisk}}));
}

TEST(BalanceTest, TopicsOfOnePartitionSpreadByWeight) {
  ToyCluster cluster = Balancing(Racks(1));
  for (int i = 0; i < 8; ++i) cluster.CreateTopicHere("t" + std::to_string(i), 1, 1);
  cluster.sizes_[GroupOf(TopicNumber(1), PartitionId(0))] = 7 * ToyCluster::kLogBytes;
  const NodeId added = cluster.Add();
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.metadata().ReplicasOn(added), 1);
  EXPECT_EQ(CountOf(cluster, "t0"), (Counts{0, 1}));
}

TEST(BalanceTest, EachTopicsLeadersSpread) {
  ToyCluster cluster = Balancing(Racks(1));
  for (const char* topic : {"a", "b", "c"}) cluster.CreateTopicHere(topic, 6);
  cluster.Add();
  cluster.Add();
  ASSERT_TRUE(cluster.Settle());
  for (const char* topic : {"a", "b", "c"}) EXPECT_EQ(CountOf(cluster, topic, true), Counts(3, 2));
}

void PreferRacks(ToyCluster& cluster, const std::string& topic, const std::string& racks) {
  AlterTopic change{.name = topic};
  change.settings.kept[std::string(broker::kLeaderRacksConfig)] = racks;
  Do(cluster.metadata(), change);
}

TEST(BalanceTest, LeadersStayInTheirRacksWhileANodeIsDown) {
  ToyCluster cluster = Balancing({"a", "b", "c"});
  cluster.CreateTopicHere("t", 12);
  PreferRacks(cluster, "t", "a,c");
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(CountOf(cluster, "t", true), Counts({6, 0, 6}));

  cluster.Kill(NodeId(3));
  cluster.Run(20);
  for (const auto& [group, view] : cluster.View().groups) {
    if (group != kControllerGroup) {
      EXPECT_EQ(view.leader, NodeId(1));
    }
  }
  cluster.Revive(NodeId(3));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(CountOf(cluster, "t", true), Counts({6, 0, 6}));
}

TEST(BalanceTest, SpreadingTakesNoLastReplicaOutOfTheLeaderRacks) {
  ToyCluster cluster = Balancing({"a"});
  cluster.CreateTopicHere("t", 12, 1);
  PreferRacks(cluster, "t", "a");
  cluster.Add("b");
  cluster.Add("a");
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(CountOf(cluster, "t"), Counts({6, 0, 6}));
}

TEST(BalanceTest, AnOperatorsMovePinsOnlyItsPartitionUntilItIsUnpinned) {
  ToyCluster cluster = Balancing(Racks(2));
  const TopicNumber topic = Create(cluster.metadata(), "t", {Ids({1}), Ids({2})}, 1);
  cluster.Tick();
  Do(cluster.metadata(),
     Reassign{.topic = topic,
              .targets = {{PartitionId(0), Ids({1})}, {PartitionId(1), Ids({1})}},
              .pins = true});
  Create(cluster.metadata(), "u", {Ids({2}), Ids({2}), Ids({2}), Ids({2})}, 1);
  cluster.Sleep(2 * kManualHoldMs);
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(CountOf(cluster, "t"), (Counts{2, 0}));
  EXPECT_EQ(CountOf(cluster, "u"), (Counts{2, 2}));
  Do(cluster.metadata(), Unpin{"t", {1}});
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.metadata().FindTopic("t")->partitions[1].replicas, Ids({2}));
}

TEST(BalanceTest, AFlappingNodeExcludesOnlyItself) {
  ToyCluster cluster = Balancing(Racks(3));
  Create(cluster.metadata(), "t", {Ids({1}), Ids({1}), Ids({1}), Ids({1})}, 1);
  for (int tick = 0; tick < 40; ++tick) {
    tick % 2 == 0 ? cluster.Kill(NodeId(3)) : cluster.Revive(NodeId(3));
    cluster.Tick();
  }
  EXPECT_EQ(CountOf(cluster, "t"), (Counts{2, 2, 0}));
}

TEST(BalanceTest, TwoLargePartitionsOnOneNodeAreSeparatedByASwap) {
  ToyCluster cluster = Balancing(Racks(2));
  const TopicNumber topic =
      Create(cluster.metadata(), "t", {Ids({1}), Ids({1}), Ids({2}), Ids({2})}, 1);
  for (const int32_t large : {0, 1}) cluster.sizes_[GroupOf(topic, PartitionId(large))] = 9 * kGiB;
  ASSERT_TRUE(cluster.Settle());
  const auto& partitions = cluster.metadata().FindTopic("t")->partitions;
  EXPECT_NE(partitions[0].replicas, partitions[1].replicas);
  EXPECT_EQ(CountOf(cluster, "t"), (Counts{2, 2}));
  EXPECT_EQ(cluster.balance_moves_.size(), 2U);
}

// Each node has 18 replicas of 4 GiB on a disk of 100 GiB, and room for two more.
TEST(BalanceTest, ARepairStopsAtTheMarkAndThePreviewPredictsIt) {
  ToyCluster cluster = Balancing(Racks(4));
  cluster.log_bytes_ = 4 * kGiB;
  for (const NodeId node : Ids({1, 2, 3, 4})) cluster.SetDisk(node, 100 * kGiB, 0);
  cluster.CreateTopicHere("t", 24);
  ASSERT_TRUE(cluster.Settle());
  const BalanceReport preview =
      ReportBalance(cluster.metadata(), cluster.View(), cluster.now_ms(), {.preview = true});
  EXPECT_EQ(preview.outlook->exposures.at(3).without_space, 12);
  cluster.Kill(NodeId(4));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(CountOf(cluster, "t"), (Counts{20, 20, 20, 12}));
  EXPECT_NE(cluster.Why().find("waits for space"), std::string::npos) << cluster.Why();
  cluster.Add();
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(CountOf(cluster, "t").at(3), 0);
}

TEST(BalanceTest, InMixedVersionsAnOperatorsMoveIsLeftAloneForAnHour) {
  ToyCluster cluster = Balancing(Racks(2));
  const TopicNumber topic = Create(cluster.metadata(), "t", {Ids({1}), Ids({2})}, 1);
  cluster.Tick();
  Do(cluster.metadata(),
     Reassign{
         .topic = topic, .targets = {{PartitionId(1), Ids({1})}}, .time_ms = cluster.now_ms()});
  cluster.Run(kManualHoldMs / ToyCluster::kTickMs - 1);
  EXPECT_EQ(CountOf(cluster, "t"), (Counts{2, 0}));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(CountOf(cluster, "t"), (Counts{1, 1}));
}

TEST(BalanceTest, NothingMovesWhileANodeRunsAnOlderVersion) {
  ToyCluster cluster(3);
  cluster.CreateTopicHere("t", 8);
  cluster.Add();
  cluster.Run(10);
  const auto commands = [&] {
    const Metadata& metadata = cluster.metadata();
    return Reconcile(metadata, cluster.View(), cluster.now_ms(), {.balances = true}).commands;
  };
  for (const int32_t node : {1, 2, 3, 4}) {
    cluster.SetDisk(NodeId(node), 100 * kGiB, 0);
    EXPECT_TRUE(commands().empty());
    Do(cluster.metadata(), UpdateNode{NodeId(node), {}, {}, {}, "0.4.0"});
  }
  EXPECT_FALSE(commands().empty());
}

// ToyCluster checks each move.
TEST(BalanceTest, RandomClustersComeToRestAndHardlyMoveWhileSizesSwing) {
  constexpr uint64_t kSeeds = 12;
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    SCOPED_TRACE(seed);
    env::SimRandom random(seed);
    ToyCluster cluster = Balancing({"r0"});
    const auto add_nodes = [&](uint64_t count) {
      for (uint64_t i = 0; i < count; ++i) {
        const NodeId node = cluster.Add("r" + std::to_string(random.Below(3)));
        cluster.SetDisk(node, 100 * kGiB, random.Below(90) * kGiB);
      }
    };
    add_nodes(2);
    for (int i = 0; i < 3; ++i) {
      const auto factor = static_cast<int32_t>(1 + random.Below(3));
      cluster.CreateTopicHere("t" + std::to_string(i), static_cast<int32_t>(1 + random.Below(8)),
                              factor);
    }
    for (const LedPartition& partition : LedPartitionsOf(cluster.metadata())) {
      cluster.sizes_[partition.group] = (1 + random.Below(1'000)) << 20;
    }
    add_nodes(1 + random.Below(4));
    ASSERT_TRUE(cluster.Settle());
    cluster.Sleep(kSettleInMs);
    ASSERT_TRUE(cluster.Settle());
    EXPECT_TRUE(
        ReportBalance(cluster.metadata(), cluster.View(), cluster.now_ms(), {.preview = true})
            .planned.empty());
    cluster.balance_moves_.clear();
    const std::map<GroupId, uint64_t> sizes = cluster.sizes_;
    for (int64_t minute = 0; minute < 60; ++minute) {
      for (const auto& [group, bytes] : sizes)
        cluster.sizes_[group] = bytes - random.Below(bytes / 2);
      cluster.Run(60'000 / ToyCluster::kTickMs);
    }
    // A cluster may have come to rest just below a threshold.
    EXPECT_LE(cluster.balance_moves_.size(), 2U);
  }
}

}  // namespace
}  // namespace cairn::cluster

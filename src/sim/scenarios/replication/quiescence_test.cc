// Idle partitions exchange no messages, and still notice every failure in time.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class QuiescenceTest : public SimClusterTest {
 protected:
  static constexpr size_t kPartitions = 30;
  // Twice the election timeout, and the election.
  static constexpr int64_t kFailoverNs = 1'400 * kMs;

  void SetUp() override {
    SimClusterTest::SetUp();
    Rest();
    without_topic_ = MessagesInThreeSeconds();
    cluster_.machine(0).node().CreateTopic("t", kPartitions, 3, {}, [](const auto&) {});
    ASSERT_TRUE(RunUntil([&] { return topic() != nullptr; }));
    for (size_t i = 0; i < kPartitions; ++i) groups_.push_back(topic()->group(i));
    ExpectQuiescence();
    leader_ = LeaderOf(groups_[0]);
    follower_ = (leader_ + 1) % 3;
  }

  void Rest() {
    ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
    world_.fabric.RunFor(30 * kSecond);
  }
  void ExpectQuiescence() {
    Rest();
    EXPECT_LT(MessagesInThreeSeconds(), without_topic_ + kPartitions);
  }
  uint64_t Messages() {
    uint64_t sum = 0;
    for (size_t i = 0; i < 3; ++i) {
      if (!cluster_.machine(i).up()) continue;
      const consensus::PeerCounters counters = cluster_.machine(i).node().peer_counters();
      sum += counters.messages_sent + counters.messages_refused;
    }
    return sum;
  }
  uint64_t MessagesInThreeSeconds() {
    const uint64_t before = Messages();
    world_.fabric.RunFor(3 * kSecond);
    return Messages() - before;
  }
  uint64_t LeaderChanges(size_t machine) {
    return cluster_.machine(machine).node().host().counters().raft.leader_changes.value();
  }

  std::shared_ptr<const broker::HostedReplica> On(size_t machine, GroupId group) {
    return cluster_.machine(machine).up() ? cluster_.machine(machine).node().host().Find(group)
                                          : nullptr;
  }
  // 3: none of the machines but `except`.
  size_t LeaderOf(GroupId group, size_t except = 3) {
    for (size_t i = 0; i < 3; ++i) {
      const auto hosted = On(i, group);
      if (i != except && hosted != nullptr && hosted->replica->serves()) return i;
    }
    return 3;
  }
  void ExpectFailoverFrom(size_t machine) {
    world_.fabric.RunFor(kFailoverNs);
    for (const GroupId group : groups_) EXPECT_NE(LeaderOf(group, machine), 3u) << group.value();
  }
  void Write(GroupId group) {
    log::BatchBuilder builder;
    builder.Add(std::to_string(world_.now_ms()), "v", world_.clock.WallMs());
    On(LeaderOf(group), group)->partition->Produce(builder.Take(), std::nullopt, [](const auto&) {
    });
  }
  // The node continues, and tells nobody.
  void StopReplica(size_t machine) {
    const auto hosted = On(machine, groups_[0]);
    hosted->loop->Post([hosted] { hosted->replica->Stop(nullptr, [](const absl::Status&) {}); });
  }

  uint64_t without_topic_ = 0;
  std::vector<GroupId> groups_;
  size_t leader_ = 0;
  size_t follower_ = 0;
};

TEST_F(QuiescenceTest, AWriteCostsThreeMessagesForEachFollowerAndIsReadableThere) {
  const uint64_t before = Messages();
  for (const GroupId group : groups_) {
    Write(group);
    world_.fabric.RunFor(30 * kMs);
    for (size_t i = 0; i < 3; ++i) EXPECT_EQ(On(i, group)->partition->high_watermark(), Offset(1));
    world_.fabric.RunFor(70 * kMs);
  }
  EXPECT_LT(Messages() - before, without_topic_ + 7 * kPartitions);
}

TEST_F(QuiescenceTest, LinearizableReadsCauseNoElection) {
  const uint64_t before = LeaderChanges(follower_);
  const auto hosted = On(leader_, groups_[0]);
  const auto proven = std::make_shared<int>(0);
  for (int i = 1; i <= 100; ++i) {
    hosted->loop->Post([=] {
      hosted->replica->ReadBarrier([=](const absl::Status& status) { *proven += status.ok(); });
    });
    world_.fabric.RunFor(i * (10 * kMs));
  }
  EXPECT_EQ(*proven, 100);
  EXPECT_EQ(LeaderChanges(follower_), before);
}

TEST_F(QuiescenceTest, FailsOverFromASilentNode) {
  cluster_.machine(leader_).Crash(true);
  ExpectFailoverFrom(leader_);
  cluster_.machine(leader_).Boot();
  ExpectQuiescence();
}

TEST_F(QuiescenceTest, FailsOverFromANodeThatRestartsAtOnce) {
  cluster_.machine(leader_).Crash(false);
  cluster_.machine(leader_).Boot();
  ExpectFailoverFrom(3);
}

TEST_F(QuiescenceTest, FailsOverFromAReplicaThatStopsOnALiveNode) {
  StopReplica(leader_);
  world_.fabric.RunFor(kFailoverNs);
  EXPECT_NE(LeaderOf(groups_[0], leader_), 3u);
}

TEST_F(QuiescenceTest, AFollowerThatStopsOnALiveNodeLeavesTheInSyncList) {
  const uint64_t before = LeaderChanges(follower_);
  StopReplica(follower_);
  world_.fabric.RunFor(consensus::kInSyncMs * kMs + 300 * kMs);
  EXPECT_EQ(On(leader_, groups_[0])->replica->SyncOf(cluster_.machine(follower_).node().id()),
            consensus::FollowerSync::kBehind);
  EXPECT_EQ(LeaderChanges(follower_), before);
}

TEST_F(QuiescenceTest, ALeaderThatHearsNobodyStepsDown) {
  for (size_t i = 0; i < 3; ++i) {
    if (i != leader_)
      world_.network.Cut(cluster_.machine(i).host(), cluster_.machine(leader_).host());
  }
  world_.fabric.RunFor(kFailoverNs + 100 * kMs);
  EXPECT_FALSE(On(leader_, groups_[0])->replica->is_leader());
  ExpectFailoverFrom(leader_);
  world_.network.HealAll();
  ExpectQuiescence();
}

TEST_F(QuiescenceTest, APauseShorterThanTheElectionTimeoutCausesNoElection) {
  const uint64_t before = LeaderChanges(follower_);
  for (int i = 0; i < 20; ++i) {
    cluster_.machine(leader_).Pause();
    world_.fabric.RunFor(420 * kMs);
    cluster_.machine(leader_).Resume();
    world_.fabric.RunFor(2'010 * kMs);
  }
  EXPECT_EQ(LeaderChanges(follower_), before);
}

TEST_F(QuiescenceTest, GroupsSleepWithALiveMajorityAndWakeForTheReturningNode) {
  cluster_.machine(follower_).Crash(true);
  ExpectFailoverFrom(follower_);
  Write(groups_[0]);
  world_.fabric.RunFor(10 * kSecond);
  EXPECT_LT(MessagesInThreeSeconds(), without_topic_ + kPartitions);
  cluster_.machine(follower_).Boot();
  EXPECT_TRUE(RunUntil([&] {
    const auto hosted = On(follower_, groups_[0]);
    return hosted != nullptr && hosted->partition->high_watermark() == Offset(1);
  }));
  ExpectQuiescence();
}

TEST_F(QuiescenceTest, ASlowFollowerCostsNoMessagesBetweenTheOthers) {
  const size_t other = 3 - leader_ - follower_;
  const auto received = [&] {
    return cluster_.machine(other).node().peer_counters().messages_received;
  };
  const auto received_in_three_seconds = [&] {
    const uint64_t before = received();
    world_.fabric.RunFor(3 * kSecond);
    return received() - before;
  };
  const uint64_t at_rest = received_in_three_seconds();

  cluster_.machine(follower_).SetDiskStalls({.one_in = 1, .duration_ns = 20 * kSecond});
  size_t written = 0;
  for (const GroupId group : groups_) {
    if (LeaderOf(group) != leader_) continue;
    Write(group);
    ++written;
  }
  // Each write costs its entries and a Quiesce.
  EXPECT_LE(received_in_three_seconds(), at_rest + 3 * written);
}

TEST_F(QuiescenceTest, ASilentNodeWakesNoGroupThatItDoesNotLead) {
  std::vector<GroupId> others = groups_;
  std::erase_if(others, [this](GroupId group) { return LeaderOf(group) == follower_; });
  const NodeId silent = cluster_.machine(follower_).node().id();
  cluster_.machine(follower_).Pause();

  for (int step = 0; step < 30; ++step) {
    world_.fabric.RunFor(100 * kMs);
    for (const GroupId group : others) {
      ASSERT_TRUE(On(LeaderOf(group), group)->replica->sleeps()) << step;
    }
  }
  for (const GroupId group : others) {
    EXPECT_EQ(On(LeaderOf(group), group)->replica->SyncOf(silent),
              consensus::FollowerSync::kBehind);
  }
}

TEST_F(QuiescenceTest, AStuckShardLosesItsLeadersWhileTheOtherOneSendsMessages) {
  cluster_.machine(leader_).SetControllerLoopHangs(true);
  world_.fabric.RunFor(kFailoverNs + 200 * kMs);
  for (const GroupId group : groups_) {
    const bool is_stuck = consensus::SpreadOf(group) % 2 == 0;
    if (is_stuck) {
      EXPECT_NE(LeaderOf(group, leader_), 3u) << group.value();
    }
  }
  cluster_.machine(leader_).SetControllerLoopHangs(false);
  ExpectQuiescence();
}

TEST_F(QuiescenceTest, TheNodeOfAStuckShardNamesTheNewLeaders) {
  cluster_.machine(leader_).SetControllerLoopHangs(true);
  world_.fabric.RunFor(kFailoverNs + 2 * kSecond);
  for (const GroupId group : groups_) {
    const size_t successor = LeaderOf(group, leader_);
    if (successor == 3) continue;
    const auto& stuck = cluster_.machine(leader_).node();
    EXPECT_EQ(stuck.LeadershipOf(group).leader, cluster_.machine(successor).node().id());
    EXPECT_EQ(stuck.LeaderOf(group), cluster_.machine(successor).node().id());
  }
  cluster_.machine(leader_).SetControllerLoopHangs(false);
}

TEST_F(QuiescenceTest, ASleepingLeaderStepsDownWhenItsLastFollowerFails) {
  cluster_.machine(follower_).Crash(true);
  world_.fabric.RunFor(10 * kSecond);
  cluster_.machine(3 - leader_ - follower_).Crash(true);
  world_.fabric.RunFor(kFailoverNs + 500 * kMs);
  for (const GroupId group : groups_) EXPECT_FALSE(On(leader_, group)->replica->is_leader());
}

TEST_F(QuiescenceTest, AChangeWakesOnlyItsOwnGroup) {
  const auto hosted = On(leader_, groups_[0]);
  const NodeId to = cluster_.machine(follower_).node().id();
  const uint64_t before = LeaderChanges(follower_);
  hosted->loop->Post([hosted, to] { EXPECT_TRUE(hosted->replica->Transfer(to).ok()); });
  // Waking all groups would take six messages each.
  EXPECT_LT(MessagesInThreeSeconds(), without_topic_ + 3 * kPartitions);
  EXPECT_GT(LeaderChanges(follower_), before);
}

TEST_F(QuiescenceTest, ALeaderThatStopsWhileItsLinksAreDownIsReplaced) {
  for (size_t i = 0; i < 3; ++i) {
    if (i != leader_)
      world_.network.ResetConnections(cluster_.machine(i).host(), cluster_.machine(leader_).host());
  }
  StopReplica(leader_);
  world_.fabric.RunFor(kFailoverNs + 300 * kMs);
  EXPECT_NE(LeaderOf(groups_[0], leader_), 3u);
}

TEST_F(QuiescenceTest, ANodeThatStallsAgainAndAgainCausesNoElectionsAndIsStillReplacedAtOnce) {
  const uint64_t before = LeaderChanges(follower_);
  for (const int64_t stall_ms : {400, 550, 800, 1200, 1500, 1500, 1500}) {
    cluster_.machine(leader_).Pause();
    world_.fabric.RunFor(stall_ms * kMs);
    cluster_.machine(leader_).Resume();
    Write(groups_[0]);
    world_.fabric.RunFor(400 * kMs);
  }
  EXPECT_EQ(LeaderChanges(follower_), before);
  cluster_.machine(leader_).Crash(false);
  ExpectFailoverFrom(leader_);
}

}  // namespace
}  // namespace cairn::sim

// The reconcile loop and the leaders' steps together, as transcripts of a toy cluster.
#include "cluster/plan/reconcile.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "cluster/plan/toy_cluster_testing.h"

namespace cairn::cluster {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

// Nodes a, b, … and a topic "orders", at rest.
ToyCluster AtRest(size_t nodes, int32_t partitions, int32_t factor = 0) {
  ToyCluster cluster(nodes);
  cluster.CreateTopicHere("orders", partitions, factor);
  EXPECT_TRUE(cluster.Settle());
  cluster.TakeTranscript();
  EXPECT_EQ(cluster.Why(), "");
  return cluster;
}

TEST(ReconcileTest, AFirstNodeBecomesAReplicatedClusterWhenTwoMoreJoin) {
  ToyCluster cluster = AtRest(1, 1);
  cluster.Add();
  cluster.Run(2);
  EXPECT_EQ(cluster.Why(), "partition orders/0: standby node 2 (b) is 3,000,000 entries behind\n");
  cluster.Run(2);
  cluster.Add();
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.TakeTranscript(),
            "340 s controller: partition orders/0 on 1 2\n"
            "350 s partition orders/0: add standby 2\n"
            "380 s partition orders/0: promote 2\n"
            "380 s controller: partition orders/0 on 1 2 3\n"
            "390 s partition orders/0: add standby 3\n"
            "420 s partition orders/0: promote 3\n");
  EXPECT_EQ(cluster.Why(), "");
}

TEST(ReconcileTest, ADeadNodeIsReplacedWhenTheGraceTimeIsOver) {
  ToyCluster cluster = AtRest(4, 2);
  cluster.Kill(NodeId(3));
  cluster.Run(4);
  EXPECT_EQ(cluster.TakeTranscript(), "");
  EXPECT_EQ(
      cluster.Why(),
      "node 3 (c): has not answered for 40 s; 1 partition has a new leader, and writes "
      "continue; restart it, or 1 replica is rebuilt on other nodes after 300 s; if it will not "
      "return, `cairn cluster drain c` rebuilds it now\n");
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.TakeTranscript(),
            "690 s controller: node 3 (c) is dead\n"
            "700 s controller: partition orders/1 on 1 4 2\n"
            "710 s partition orders/1: add standby 1\n"
            "740 s partition orders/1: promote 1\n"
            "750 s partition orders/1: remove 3\n"
            "750 s controller: partition orders/0 on 4 1 2\n"
            "760 s partition orders/0: hand over to 4\n"
            "760 s partition orders/1: hand over to 1\n");
  EXPECT_EQ(cluster.Why(), "");
  // When it comes back it is empty-handed, but a member again.
  cluster.Revive(NodeId(3));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.TakeTranscript(), "1100 s controller: node 3 (c) is active\n");
}

TEST(ReconcileTest, ANodeThatComesBackInTimeMovesNothing) {
  ToyCluster cluster = AtRest(4, 4);
  for (const NodeId node : Ids({1, 2, 3, 4})) {
    cluster.Kill(node);
    cluster.Run(29);
    cluster.Revive(node);
    ASSERT_TRUE(cluster.Settle());
  }
  EXPECT_THAT(cluster.TakeTranscript(), Not(HasSubstr("controller")));
}

TEST(ReconcileTest, ADrainedNodeFillsNoOtherDisk) {
  ToyCluster cluster = AtRest(5, 1, 3);
  const NodeId leaves = cluster.LeaderOf(GroupOf(TopicNumber(1), PartitionId(0)));
  std::vector<NodeId> others;
  for (const NodeId node : Ids({1, 2, 3, 4, 5})) {
    const auto& replicas = cluster.metadata().FindTopic("orders")->partitions[0].replicas;
    if (!Contains(replicas, node)) others.push_back(node);
  }
  ASSERT_EQ(others.size(), 2u);
  for (const NodeId node : others) cluster.SetFreeBytes(node, ToyCluster::kLogBytes);
  cluster.Drain(leaves);
  cluster.Run(10);
  EXPECT_THAT(cluster.Why(), HasSubstr("waits for space: no other disk can take its 400 MiB"));
  EXPECT_THAT(cluster.TakeTranscript(), Not(HasSubstr("partition")));
  cluster.SetFreeBytes(others[1], 2 * ToyCluster::kLogBytes);
  ASSERT_TRUE(cluster.Settle());
  EXPECT_THAT(cluster.TakeTranscript(), HasSubstr(base::StrCat("add standby ", others[1].value())));
  EXPECT_EQ(cluster.Why(), "");
}

TEST(ReconcileTest, AFlappingNodeMovesNothing) {
  ToyCluster cluster = AtRest(4, 4);
  for (int i = 0; i < 20; ++i) {
    cluster.Kill(NodeId(2));
    cluster.Run(28);
    cluster.Revive(NodeId(2));
    cluster.Run(1);
  }
  EXPECT_THAT(cluster.TakeTranscript(), Not(HasSubstr("controller")));
}

TEST(ReconcileTest, LeadershipReturnsToTheNodeThatWasRestarted) {
  ToyCluster cluster = AtRest(3, 1);
  const NodeId leader = cluster.LeaderOf(GroupOf(TopicNumber(1), PartitionId(0)));
  cluster.Kill(leader);
  cluster.Run(3);
  cluster.Revive(leader);
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.TakeTranscript(), "430 s partition orders/0: hand over to 1\n");
}

TEST(ReconcileTest, WithoutAnotherNodeTheReplicasStayUntilOneJoins) {
  ToyCluster cluster = AtRest(3, 1);
  cluster.Kill(NodeId(2));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.TakeTranscript(), "690 s controller: node 2 (b) is dead\n");
  EXPECT_EQ(cluster.Why(),
            "partition orders/0: should leave node 2 (b), which is dead, but there is no other "
            "node to hold its replica\n");
  cluster.Add();
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.TakeTranscript(),
            "1030 s controller: partition orders/0 on 1 4 3\n"
            "1040 s partition orders/0: add standby 4\n"
            "1070 s partition orders/0: promote 4\n"
            "1080 s partition orders/0: remove 2\n");
  EXPECT_EQ(cluster.Why(), "");
}

TEST(ReconcileTest, ADrainedNodeGivesEverythingAwayAndIsRemoved) {
  ToyCluster cluster = AtRest(3, 1);
  cluster.log_controller_ = true;
  cluster.Drain(NodeId(1));  // it leads group 0
  cluster.Run(1);
  EXPECT_EQ(cluster.Why(),
            "node 1 (a): is draining: it is still a member of 2 groups (group 0)\n"
            "group 0: its membership is changing\n");
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.TakeTranscript(),
            "400 s group 0: hand over to 2\n"
            "400 s controller: partition orders/0 on 2 3\n"
            "410 s group 0: demote 1\n"
            "410 s partition orders/0: hand over to 2\n"
            "420 s group 0: demote 3\n"
            "420 s partition orders/0: remove 1\n"
            "420 s controller: node 1 (a) is removed\n"
            "430 s group 0: remove 1\n");
  EXPECT_EQ(cluster.Why(), "");
}

TEST(ReconcileTest, ADrainThatCannotEndSaysWhy) {
  ToyCluster cluster = AtRest(2, 1, 2);
  cluster.Drain(NodeId(2));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.Why(),
            "node 2 (b): is draining: 1 replica must move to other nodes\n"
            "partition orders/0: should leave node 2 (b), which is draining, but there is no other "
            "node to hold its replica\n");
}

TEST(ReconcileTest, AWipedNodeIsReplacedByItsNewSelfAtOnce) {
  ToyCluster cluster = AtRest(3, 1);
  cluster.Kill(NodeId(2));
  cluster.Run(1);
  const NodeId wiped = cluster.AddAgain(NodeId(2));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(wiped, NodeId(4));
  EXPECT_EQ(cluster.TakeTranscript(),
            "410 s controller: node 2 (b.2) is draining\n"
            "410 s controller: partition orders/0 on 1 4 3\n"
            "420 s partition orders/0: add standby 4\n"
            "450 s partition orders/0: promote 4\n"
            "460 s partition orders/0: remove 2\n"
            "460 s controller: node 2 (b.2) is removed\n");
  EXPECT_EQ(cluster.Why(), "");
}

TEST(ReconcileTest, ACutNetworkMovesNothing) {
  ToyCluster cluster = AtRest(5, 5);
  for (const NodeId node : Ids({3, 4, 5})) cluster.Kill(node);
  // Let the controller live on the small side, as it may for a while.
  Observed observed;
  for (const NodeId node : Ids({1, 2})) observed.nodes[node] = {true, 10'000'000};
  const auto plan = Reconcile(cluster.metadata(), observed, 10'000'000);
  EXPECT_TRUE(plan.commands.empty());
  ASSERT_FALSE(plan.waits.empty());
  EXPECT_EQ(plan.waits.front().about, "node 3 (c)");
  EXPECT_THAT(plan.waits.front().why, HasSubstr("suggests a network partition"));
}

TEST(ReconcileTest, ANewControllerGivesEveryNodeTheGraceTime) {
  const Metadata metadata = TestCluster(3);
  Observed observed;
  observed.since_ms = 1'000'000;
  for (const NodeId node : Ids({1, 2})) observed.nodes[node] = {true, 1'042'000};
  const auto plan = Reconcile(metadata, observed, 1'042'000);
  EXPECT_TRUE(plan.commands.empty());
  ASSERT_EQ(plan.waits.size(), 1u);
  EXPECT_EQ(plan.waits[0].why, "has not answered for 42 s; restart it");
}

TEST(ReconcileTest, AMoveWhoseTargetDiesGoesElsewhere) {
  ToyCluster cluster = AtRest(5, 1);
  Metadata& metadata = cluster.metadata();
  const GroupId group = GroupOf(TopicNumber(1), PartitionId(0));
  const NodeId leaves = metadata.FindPartition(group)->replicas[2];
  cluster.Drain(leaves);
  cluster.Run(2);
  const NodeId comes = metadata.FindPartition(group)->replicas[2];
  cluster.Kill(comes);
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.TakeTranscript(),
            "400 s controller: partition orders/0 on 1 4 5\n"
            "410 s partition orders/0: add standby 5\n"
            "710 s controller: node 5 (e) is dead\n"
            "720 s controller: partition orders/0 on 1 4 3\n"
            "730 s partition orders/0: remove 5\n"
            "740 s partition orders/0: add standby 3\n"
            "770 s partition orders/0: promote 3\n"
            "780 s partition orders/0: remove 2\n"
            "780 s controller: node 2 (b) is removed\n");
  EXPECT_EQ(cluster.Why(), "");
}

TEST(ReconcileTest, SmallLogsMoveUpToTheLimitOfTheCluster) {
  ToyCluster cluster = AtRest(1, 70);
  cluster.log_bytes_ = kSmallLogBytes - 1;
  cluster.Add();
  cluster.Run(1);
  EXPECT_THAT(cluster.Why(), HasSubstr("cluster: 6 more partitions must change; at most 64 "));
}

TEST(ReconcileTest, ANodeReceivesFourCopiesAtOnce) {
  ToyCluster cluster = AtRest(1, 20);
  cluster.Add();
  cluster.Run(1);
  EXPECT_THAT(cluster.Why(),
              HasSubstr("cluster: 16 more partitions must change; at most 64 change at a time, and "
                        "a node receives at most 4 copies at a time"));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.Why(), "");
  std::map<NodeId, int> leaders;
  for (int i = 0; i < 20; ++i) ++leaders[cluster.LeaderOf(GroupOf(TopicNumber(1), PartitionId(i)))];
  EXPECT_EQ(leaders, (std::map<NodeId, int>{{NodeId(1), 10}, {NodeId(2), 10}}));
}

TEST(ReconcileTest, ALowerReplicationFactorRelievesTheFullestNodeAmongTenThousandPartitions) {
  Metadata metadata = TestCluster(3);
  for (const char* name : {"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"}) {
    Create(metadata, name, std::vector(1'000, Ids({1, 2, 3})), 3);
    Do(metadata, AlterTopic{.name = name, .replication_factor = 2});
  }
  Create(metadata, "single", {Ids({3})}, 1);
  Observed observed;
  for (const auto& [id, node] : metadata.nodes) observed.nodes[id] = {true, 1};
  for (const auto& [number, topic] : metadata.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      GroupView& view = observed.groups[topic.group(i)];
      view.leader = topic.partitions[i].replicas.front();
      view.reported_ms = 1;
      for (const NodeId node : topic.partitions[i].replicas) {
        view.configuration = view.configuration.With(node, consensus::MemberRole::kVoter);
        view.members[node].reachable = true;
      }
    }
  }
  const ReconcilePlan plan = Reconcile(metadata, observed, 1);
  ASSERT_EQ(plan.commands.size(), kMaxMoves);
  EXPECT_EQ(plan.moves.front().from, NodeId(3));
  // Node 2 is as full afterwards, so the two take turns.
  const auto relieved = std::ranges::count(plan.moves, NodeId(3), &ReplicaMove::from);
  EXPECT_NEAR(static_cast<double>(relieved), static_cast<double>(kMaxMoves) / 2, 1);
}

TEST(ReconcileTest, SaysThatThereAreTooFewNodes) {
  ToyCluster cluster = AtRest(3, 1, 3);
  cluster.Drain(NodeId(3));
  ASSERT_TRUE(cluster.Settle());
  EXPECT_EQ(cluster.Why(),
            "node 3 (c): is draining: 1 replica must move to other nodes\n"
            "partition orders/0: should leave node 3 (c), which is draining, but there is no other "
            "node to hold its replica\n");
}

TEST(ReconcileTest, SaysThatAPartitionHasNoLeader) {
  ToyCluster cluster = AtRest(4, 1, 2);
  const auto replicas = cluster.metadata().FindTopic("orders")->partitions[0].replicas;
  for (const NodeId node : replicas) cluster.Kill(node);
  cluster.Run(4);
  EXPECT_EQ(cluster.Why(),
            base::StrCat(
                "node ", std::min(replicas[0], replicas[1]).value(), " (",
                TestNodeName(std::min(replicas[0], replicas[1]).value()),
                "): has not answered for 40 s; 1 partition has no leader and cannot accept writes; "
                "restart it; if it is permanently lost, replace it, or see: cairn cluster "
                "accept-loss --help\n",
                "node ", std::max(replicas[0], replicas[1]).value(), " (",
                TestNodeName(std::max(replicas[0], replicas[1]).value()),
                "): has not answered for 40 s; 1 partition has no leader and cannot accept writes; "
                "restart it; if it is permanently lost, replace it, or see: cairn cluster "
                "accept-loss --help\n"));
  cluster.TakeTranscript();
}

// One node is the cause of what 40 partitions lack, and the only line.
TEST(ReconcileTest, OneSilentNodeIsOneLine) {
  ToyCluster cluster = AtRest(3, 40);
  cluster.Kill(NodeId(2));
  cluster.Run(3);
  EXPECT_THAT(cluster.Why(),
              testing::MatchesRegex("node 2 \\(b\\): has not answered for 30 s; 1[0-9] partitions "
                                    "have new leaders, and writes continue; restart it\n"));
}

TEST(ReconcileTest, PartitionsThatWaitForTheSameAreOneLine) {
  ToyCluster cluster = AtRest(1, 4);
  cluster.Add();
  cluster.Run(2);
  EXPECT_EQ(cluster.Why(),
            "partition orders/0 and 3 others: standby node 2 (b) is 3,000,000 entries behind\n");
}

// While 10,000 partitions open, or a disk has no room for them, nobody leads them either.
TEST(ReconcileTest, AdvisesToRecoverAPartitionOnlyWhenMostOfItsNodesAreSilent) {
  ToyCluster cluster = AtRest(3, 1, 3);
  constexpr int64_t kOneHourMs = 3'600'000;
  for (int reachable = 0; reachable <= 3; ++reachable) {
    Observed observed;
    for (int node = 1; node <= reachable; ++node) {
      observed.nodes[NodeId(node)] = {.reachable = true, .last_heard_ms = kOneHourMs};
    }
    std::string why;
    for (const Wait& wait : Reconcile(cluster.metadata(), observed, kOneHourMs).waits)
      why += wait.why;
    EXPECT_THAT(why, HasSubstr(reachable < 2 ? "1 partition has no leader and cannot accept writes"
                                             : "no leader has reported"));
    EXPECT_EQ(why.contains("cairn cluster accept-loss"), reachable < 2) << why;
  }
}

TEST(ReconcileTest, NamesTheSilentNodeThatALeaderlessPartitionIsMovingFrom) {
  Metadata metadata = AtRest(1, 1).metadata();
  Observed observed;
  metadata.nodes[NodeId(2)] = metadata.nodes.at(NodeId(1));
  metadata.nodes.at(NodeId(2)).id = NodeId(2);
  metadata.nodes.at(NodeId(2)).description.name = "b";
  Topic topic = *metadata.FindTopic("orders");
  topic.partitions.at(0).replicas = {NodeId(2)};
  metadata.topics.Set(topic.number, topic);
  observed.nodes[NodeId(2)].reachable = true;

  std::string why;
  for (const Wait& wait : Reconcile(metadata, observed, 0).waits) why += wait.why;
  EXPECT_THAT(why, HasSubstr("no leader has reported; these replicas are silent: node 1 (a)"));
}

// As for a moment when others join, or as long as only these two do not meet.
TEST(ReconcileTest, SaysThatALeaderCannotAddANodeThatTheControllerHears) {
  ToyCluster cluster = AtRest(3, 1, 3);
  Observed observed;
  GroupView view{.leader = NodeId(1),
                 .reported_ms = 0,
                 .configuration = consensus::Configuration({{NodeId(1)}}),
                 .may_change = true};
  for (const NodeId node : {NodeId(1), NodeId(2), NodeId(3)}) {
    observed.nodes[node] = {.reachable = true, .last_heard_ms = 0};
    view.members[node].reachable = node == NodeId(1);
  }
  observed.groups[cluster.metadata().FindTopic("orders")->group(0)] = view;
  std::string told;
  for (const Wait& wait : Reconcile(cluster.metadata(), observed, 0).waits) {
    told += wait.about + ": " + wait.why + "\n";
  }
  EXPECT_THAT(told,
              HasSubstr("partition orders/0: node 2 (b) does not answer and cannot be added"));
}

TEST(ReconcileTest, HasALineForEachCause) {
  ToyCluster cluster = AtRest(3, 1, 3);
  Observed observed;
  for (const NodeId node : {NodeId(1), NodeId(2), NodeId(3)}) {
    observed.nodes[node] = {.reachable = true, .last_heard_ms = 0};
  }
  observed.nodes[NodeId(2)].shortage = "its clock is late; set it\nits disk is full";
  std::vector<std::string> told;
  for (const Wait& wait : Reconcile(cluster.metadata(), observed, 0).waits) {
    if (wait.about.starts_with("node 2")) told.push_back(wait.why);
  }
  EXPECT_THAT(told, testing::ElementsAre("its clock is late; set it", "its disk is full"));
}

TEST(ReconcileTest, SaysNothingOfANodeThatWasRemoved) {
  ToyCluster cluster = AtRest(4, 1, 3);
  Metadata metadata = cluster.metadata();
  metadata.nodes.at(NodeId(4)).state = NodeState::kRemoved;
  Observed observed;
  observed.nodes[NodeId(4)].shortage = "its disk is full";
  for (const Wait& wait : Reconcile(metadata, observed, 0).waits) {
    EXPECT_THAT(wait.why, testing::Not(HasSubstr("disk is full"))) << wait.about;
  }
}

TEST(ReconcileTest, SaysWhichReplicasAreDamagedAndThatTooManyAre) {
  ToyCluster cluster = AtRest(3, 1, 3);
  const GroupId group = cluster.metadata().FindTopic("orders")->group(0);
  Observed observed;
  for (const NodeId node : {NodeId(1), NodeId(2), NodeId(3)}) {
    observed.nodes[node] = {.reachable = true, .last_heard_ms = 0};
  }
  observed.damaged[group] = {{NodeId(1), "FILE at 5: rot; being refetched from node 3"},
                             {NodeId(2), "FILE at 9: rot; not repaired yet: nobody leads"}};
  std::string why;
  for (const Wait& wait : Reconcile(cluster.metadata(), observed, 0).waits) {
    why += wait.about + ": " + wait.why + "\n";
  }
  EXPECT_EQ(
      why,
      "partition orders/0: its replica on node 1 (a) is damaged: FILE at 5: rot; being refetched "
      "from node 3\n"
      "partition orders/0: its replica on node 2 (b) is damaged: FILE at 9: rot; not repaired "
      "yet: nobody leads\n"
      "partition orders/0: no leader has reported; the logs of 2 of its 3 replicas are "
      "damaged and cannot vote: bring healthy replicas back online; if too few remain, see "
      "`cairn cluster accept-loss`\n");
}

}  // namespace
}  // namespace cairn::cluster

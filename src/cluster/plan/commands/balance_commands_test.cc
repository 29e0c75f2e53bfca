#include "cluster/plan/commands/balance_commands.h"

#include <gtest/gtest.h>

#include <vector>

#include "cluster/plan/balance/balance_report.h"
#include "cluster/plan/cluster_testing.h"
#include "cluster/plan/commands/command_gate.h"

namespace cairn::cluster {
namespace {

std::vector<Command> BalanceCommands(TopicNumber topic) {
  return {Reassign{topic, {{PartitionId(0), Ids({2, 1})}}, false, 5'000},
          ConfigureNode{NodeId(2), true, 1'000, 2'000}, ChangeSettings{{}, {}, {}, {}, 70, true}};
}

TEST(BalanceCommandsTest, SurviveTheLogAndTheSnapshot) {
  Metadata metadata = TestCluster(2);
  for (const Command& command : BalanceCommands(Create(metadata, "t", {Ids({1, 2})}))) {
    EXPECT_TRUE(DecodeCommand(Encode(command)).value() == command) << Encode(command);
    const Metadata before = metadata;
    Do(metadata, command);
    EXPECT_FALSE(metadata == before);
    EXPECT_TRUE(Metadata::Decode(metadata.Encode()).value() == metadata);
  }
  EXPECT_EQ(CopyRateOf(metadata, NodeId(2)), 1'000U);
}

TEST(BalanceCommandsTest, WaitForTheLastNodeToBeUpgraded) {
  const Metadata metadata = TestCluster(2);
  for (Command& command : BalanceCommands(TopicNumber(1))) {
    EXPECT_TRUE(absl::IsFailedPrecondition(FitToAllNodes(metadata, command))) << Encode(command);
  }
}

TEST(BalanceCommandsTest, ARefusedCommandChangesNothing) {
  Metadata metadata = TestCluster(3);
  const TopicNumber topic = Create(metadata, "t", {Ids({1}), Ids({2})}, 1);
  const Metadata before = metadata;
  const Reassign::Target good{PartitionId(0), Ids({3})};
  for (const Command& command : std::vector<Command>{
           Reassign{TopicNumber(9), {good}}, Reassign{topic, {good, good}},
           Reassign{topic, {good, {PartitionId(2), Ids({1})}}},
           Reassign{topic, {good, {PartitionId(1), Ids({7})}}},
           Reassign{topic, {good, {PartitionId(1), Ids({1, 2})}}}, ConfigureNode{NodeId(7), true},
           ConfigureNode{NodeId(1), true, -1}, ChangeSettings{{}, {}, {}, {}, 101, true}}) {
    EXPECT_FALSE(Apply(metadata, command).ok()) << Encode(command);
    EXPECT_TRUE(metadata == before);
  }
}

TEST(BalanceCommandsTest, CancellingDropsTheNewReplicaEvenWhenItAlreadyVotes) {
  const BalanceReport::Move move{.group = GroupId(1),
                                 .from = Ids({3}),
                                 .to = Ids({1}),
                                 .voters = Ids({1, 2, 3, 4}),
                                 .leader = NodeId(4)};
  EXPECT_EQ(ReplicasToCancel(move, 3), Ids({4, 3, 2}));
}

}  // namespace
}  // namespace cairn::cluster

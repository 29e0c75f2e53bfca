#include "cluster/plan/commands/features.h"

#include <gtest/gtest.h>

#include <string>

#include "base/error_info.h"
#include "broker/topic_setting_table.h"
#include "cluster/plan/cluster_testing.h"
#include "cluster/plan/commands/command_gate.h"
#include "cluster/plan/reconcile.h"

namespace cairn::cluster {
namespace {

// Two nodes that run these versions.
Metadata ClusterOf(const std::string& first, const std::string& second) {
  Metadata metadata;
  const std::string versions[] = {first, second};
  for (int32_t id = 1; id <= 2; ++id) {
    metadata.nodes[NodeId(id)] = {.id = NodeId(id),
                                  .description = {.name = "n", .version = versions[id - 1]}};
  }
  return metadata;
}

CreateTopic Compacted() {
  CreateTopic topic;
  topic.settings.cleanup_policy = broker::kCleanupCompact;
  topic.settings.own = BitOf(*broker::FindTopicSetting("cleanup_policy"));
  topic.settings.kept = {{"compression.type", "lz4"}};
  return topic;
}

TEST(FeaturesTest, AppendTimeAndAnEmptyCleanupPolicyWaitForVersion4) {
  for (const broker::TopicSettingsChange& change :
       {broker::TopicSettingsChange{.cleanup_policy = broker::kCleanupNone},
        broker::TopicSettingsChange{.kept = {{"message.timestamp.type", "LogAppendTime"}}}}) {
    CreateTopic create;
    create.settings = broker::Apply({}, change);
    AlterTopic alter;
    alter.settings = change;
    for (Command command : {Command(create), Command(alter)}) {
      EXPECT_TRUE(absl::IsFailedPrecondition(FitToAllNodes(ClusterOf("0.4.0", "0.3.0"), command)));
      EXPECT_TRUE(FitToAllNodes(ClusterOf("0.4.0", "0.4.0"), command).ok());
    }
  }
}

TEST(FeaturesTest, MirrorTopicsWaitForVersion4AndSurviveTheCodec) {
  AlterTopic alter;
  alter.settings.mirror = broker::SharedMirror({.source_address = "kafka:9092",
                                                .source_cluster_id = "cluster",
                                                .source_topic_id = "topic",
                                                .promoted_ends = {0, 7},
                                                .back_producer_id = 5});
  CreateTopic create;
  create.settings = broker::Apply({}, alter.settings);
  for (Command command : {Command(create), Command(alter)}) {
    EXPECT_TRUE(absl::IsFailedPrecondition(FitToAllNodes(ClusterOf("0.4.0", "0.3.0"), command)));
    EXPECT_TRUE(FitToAllNodes(ClusterOf("0.4.0", "0.4.0"), command).ok());
    EXPECT_TRUE(DecodeCommand(Encode(command)).value() == command);
  }
}

TEST(FeaturesTest, AMirrorScopeWaitsForVersion6AndLastsUntilAnAdoption) {
  AlterTopic alter;
  broker::TopicMirror mirror{.source_address = "east:8400",
                             .source_cluster_id = "east",
                             .source_topic_id = "",
                             .epoch = 1,
                             .scope = broker::TopicMirror::kHasScope};
  alter.settings.mirror = broker::SharedMirror(mirror);
  Command command = alter;
  EXPECT_TRUE(absl::IsFailedPrecondition(FitToAllNodes(ClusterOf("0.6.0", "0.5.0"), command)));
  EXPECT_TRUE(FitToAllNodes(ClusterOf("0.6.0", "0.6.0"), command).ok());
  EXPECT_TRUE(DecodeCommand(Encode(command)).value() == command);

  broker::TopicSettings settings = broker::Apply({}, alter.settings);
  mirror.scope = 0;
  mirror.promoted_ends = {7};
  alter.settings.mirror = broker::SharedMirror(mirror);
  settings = broker::Apply(settings, alter.settings);
  EXPECT_EQ(settings.mirror->scope, broker::TopicMirror::kHasScope);
  mirror.promoted_ends.clear();
  mirror.epoch = 2;
  alter.settings.mirror = broker::SharedMirror(mirror);
  EXPECT_EQ(broker::Apply(settings, alter.settings).mirror->scope, 0);
}

TEST(FeaturesTest, TheCopyRateWaitsForVersion4ButTheGraceTimeDoesNot) {
  ChangeSettings change;
  change.grace_ms = 1'000;
  Command command = change;
  EXPECT_TRUE(FitToAllNodes(ClusterOf("0.4.0", "0.3.0"), command).ok());
  change.copy_rate_mib = 10;
  command = change;
  EXPECT_TRUE(absl::IsFailedPrecondition(FitToAllNodes(ClusterOf("0.4.0", "0.3.0"), command)));
  EXPECT_TRUE(FitToAllNodes(ClusterOf("0.4.0", "0.4.0"), command).ok());
}

TEST(FeaturesTest, LeavesCommandsAsTheyAreWhereAllNodesKnowThem) {
  for (const auto& [first, second] :
       {std::pair("0.2.0", "0.2.1"), {"0.10.0", "1.0.0"}, {"built-by-hand", "0.2.0"}}) {
    Command command = Compacted();
    EXPECT_TRUE(FitToAllNodes(ClusterOf(first, second), command).ok()) << first;
    EXPECT_EQ(std::get<CreateTopic>(command), Compacted()) << first;
  }
}

TEST(FeaturesTest, WhileANodeIsOlderTopicsCanBeMadeButNotCompacted) {
  const Metadata mixed = ClusterOf("0.2.0", "0.1.0");
  Command compacted = Compacted();
  const absl::Status refused = FitToAllNodes(mixed, compacted);
  EXPECT_EQ(base::GetErrorInfo(refused)->reason, base::reason::kMixedVersions);
  EXPECT_EQ(base::GetErrorInfo(refused)->metadata.at("node_id"), "2");

  CreateTopic plain = Compacted();
  plain.settings.cleanup_policy = broker::kCleanupDelete;
  Command command = plain;
  ASSERT_TRUE(FitToAllNodes(mixed, command).ok());
  EXPECT_EQ(std::get<CreateTopic>(command).settings, broker::TopicSettings())
      << "an older node stops at a member that it does not know";

  AlterTopic change;
  change.settings.retention_ms = 5;
  change.settings.cleanup_policy = broker::kCleanupDelete;
  change.settings.own = SetBy(change.settings);
  command = change;
  ASSERT_TRUE(FitToAllNodes(mixed, command).ok());
  EXPECT_EQ(Encode(command),
            R"({"command":"alter_topic","name":"","settings":{"retention_ms":5}})");
}

TEST(FeaturesTest, WhileANodeIsOlderNoRecordsAreDeletedBeforeAnOffset) {
  Command command = DeleteRecords{{{TopicNumber(1), PartitionId(0), Offset(5)}}};
  const absl::Status refused = FitToAllNodes(ClusterOf("0.1.0", "0.2.0"), command);
  EXPECT_EQ(base::GetErrorInfo(refused)->reason, base::reason::kMixedVersions);
  EXPECT_TRUE(FitToAllNodes(ClusterOf("0.2.0", "0.2.0"), command).ok());
}

TEST(FeaturesTest, WhileANodeIsOlderThereAreNoUsers) {
  for (Command command : {Command(SetUser{.name = "alice"}), Command(DeleteUser{"alice"})}) {
    const absl::Status refused = FitToAllNodes(ClusterOf("0.1.0", "0.2.0"), command);
    EXPECT_EQ(base::GetErrorInfo(refused)->reason, base::reason::kMixedVersions);
    EXPECT_TRUE(FitToAllNodes(ClusterOf("0.2.0", "0.2.0"), command).ok());
  }
}

// Node 2 is dead, and runs 0.4.
Metadata WithAbsentOldNode() {
  Metadata metadata;
  InitCluster init{
      .cluster_id = TestUuid(1), .node_uuid = TestUuid(2), .node = {"a", "a:1", "", "0.6.0"}};
  EXPECT_TRUE(Apply(metadata, init).ok());
  EXPECT_TRUE(
      Apply(metadata, RegisterNode{.uuid = TestUuid(3), .node = {"b", "b:1", "", "0.4.0"}}).ok());
  EXPECT_TRUE(Apply(metadata, SetNodeState{NodeId(2), NodeState::kDead, 0}).ok());
  return metadata;
}

TEST(FeaturesTest, AnAbsentNodeCountsUntilItIsRemovedReplacedOrFenced) {
  for (const Command& ending :
       {Command(RemoveNode{NodeId(2), 0}),
        Command(RegisterNode{.uuid = TestUuid(4), .node = {"b", "b:1", "", "0.6.0"}}),
        Command(RecoverPartitions{.nodes = {NodeId(2)}, .fence = Fence::kLost})}) {
    Metadata metadata = WithAbsentOldNode();
    EXPECT_FALSE(Has(metadata, feature::kOnlineRecovery));
    Command command = ending;
    ASSERT_TRUE(FitToAllNodes(metadata, command).ok()) << NameOf(ending);
    ASSERT_TRUE(Apply(metadata, command).ok()) << NameOf(ending);
    EXPECT_TRUE(Has(metadata, feature::kRetiredRecoveries)) << NameOf(ending);
  }
}

TEST(FeaturesTest, AnOldNodeThatClusterRecoverGaveUpIsFenced) {
  Metadata metadata = WithAbsentOldNode();
  Observed observed;
  observed.nodes[NodeId(1)].reachable = true;
  observed.lost = {NodeId(2)};
  for (const Command& command : Reconcile(metadata, observed, 0).commands) Do(metadata, command);
  EXPECT_EQ(metadata.nodes[NodeId(2)].fence, Fence::kLost);
  EXPECT_TRUE(Has(metadata, feature::kOnlineRecovery));
}

TEST(FeaturesTest, FeaturesInUseStayAvailableAndTheStrandedNodeIsReported) {
  Metadata metadata = WithAbsentOldNode();
  const NodeDescription old = metadata.nodes[NodeId(2)].description;
  EXPECT_EQ(VersionTrouble(metadata, old), "");
  ASSERT_TRUE(Apply(metadata, ConfigureNode{.node = NodeId(1), .stays_when_drained = true})
                  .ok());  // as 0.5 did
  for (const Metadata& one : {metadata, Metadata::Decode(metadata.Encode()).value()}) {
    EXPECT_TRUE(Has(one, feature::kNodeMarks));
    EXPECT_FALSE(Has(one, feature::kRetiredRecoveries));
    EXPECT_NE(VersionTrouble(one, old).find("frozen"), std::string::npos);
  }
}

TEST(FeaturesTest, TheLevelRisesAgainAfterTheNextUpgrade) {
  Metadata metadata = ClusterOf("0.5.0", "0.5.0");
  metadata.feature_level = 4;
  EXPECT_EQ(NextFeatureLevel(metadata), SetFeatureLevel{5});
}

TEST(FeaturesTest, TheLevelIsCommittedOnceWhenAllMembersSupportIt) {
  EXPECT_EQ(NextFeatureLevel(ClusterOf("0.4.0", "0.3.0")), std::nullopt);
  EXPECT_EQ(NextFeatureLevel(ClusterOf("0.3.0", "0.3.0")), std::nullopt) << "0.3 lacks the command";
  Metadata metadata = ClusterOf("0.4.0", "7.1.0");
  metadata.cluster_id = base::Uuid::FromRandom(1, 2);
  const auto command = NextFeatureLevel(metadata);
  ASSERT_EQ(command, SetFeatureLevel{4});
  ASSERT_TRUE(Apply(metadata, *DecodeCommand(Encode(*command))).ok());
  EXPECT_EQ(metadata.feature_level, 4);
  EXPECT_EQ(NextFeatureLevel(metadata), std::nullopt);
}

TEST(FeaturesTest, ADeadNodeDelaysTheCommitAndTheUse) {
  Metadata metadata = ClusterOf("0.4.0", "0.3.0");
  metadata.nodes[NodeId(2)].state = NodeState::kDead;
  EXPECT_FALSE(Has(metadata, feature::kBatchRules));
  EXPECT_FALSE(Supports(metadata, NodeId(2), feature::kBatchRules));
  EXPECT_EQ(NextFeatureLevel(metadata), std::nullopt);
  metadata.nodes[NodeId(2)].state = NodeState::kRemoved;
  EXPECT_EQ(NextFeatureLevel(metadata), SetFeatureLevel{4});
}

TEST(FeaturesTest, AnOlderNodeCannotTurnACommittedFeatureOff) {
  Metadata metadata = ClusterOf("0.4.0", "0.4.0");
  metadata.cluster_id = base::Uuid::FromRandom(1, 2);
  metadata.next_node = NodeId(3);
  ASSERT_TRUE(Apply(metadata, SetFeatureLevel{4}).ok());
  RegisterNode join;
  join.uuid = base::Uuid::FromRandom(3, 4);
  join.node = {.name = "old", .rpc_address = "old:8400", .rack = "", .version = "0.3.0"};
  const absl::Status rejected = Apply(metadata, join).status();
  EXPECT_EQ(
      rejected.message(),
      R"(node "old" runs cairn 0.3.0, but the cluster requires 0.4 or later; upgrade the node)");
  EXPECT_EQ(metadata.nodes.size(), 2U);

  metadata.nodes[NodeId(2)].description.version = "0.2.0";
  EXPECT_TRUE(Has(metadata, feature::kCompaction));
}

TEST(FeaturesTest, TheCommitFailsIfAnOlderNodeRegisteredMeanwhile) {
  Metadata metadata = ClusterOf("0.4.0", "0.3.0");
  metadata.cluster_id = base::Uuid::FromRandom(1, 2);
  EXPECT_TRUE(absl::IsFailedPrecondition(Apply(metadata, SetFeatureLevel{4}).status()));
  EXPECT_EQ(metadata.feature_level, 0);
}

TEST(FeaturesTest, TheLevelSurvivesASnapshotAndAnUnknownLevelStopsTheNode) {
  Metadata metadata;
  InitCluster init;
  init.cluster_id = base::Uuid::FromRandom(1, 2);
  init.node_uuid = base::Uuid::FromRandom(3, 4);
  init.node = {.name = "n", .rpc_address = "n:8400", .rack = "", .version = "9.0.0"};
  ASSERT_TRUE(Apply(metadata, init).ok());
  EXPECT_EQ(metadata.Encode().find("feature_level"), std::string::npos) << "0.3 rejects the field";
  metadata.feature_level = kNewestFeatureLevel;
  EXPECT_EQ(Metadata::Decode(metadata.Encode()).value(), metadata);
  metadata.feature_level = kNewestFeatureLevel + 1;
  EXPECT_TRUE(absl::IsUnimplemented(Metadata::Decode(metadata.Encode()).status()));
  EXPECT_TRUE(absl::IsUnimplemented(
      DecodeCommand(Encode(SetFeatureLevel{metadata.feature_level})).status()));
}

}  // namespace
}  // namespace cairn::cluster

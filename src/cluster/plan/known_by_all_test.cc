#include "cluster/plan/known_by_all.h"

#include <gtest/gtest.h>

#include <string>

#include "base/error_info.h"
#include "broker/topic_setting_table.h"
#include "cluster/plan/cluster_testing.h"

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

TEST(KnownByAllTest, AppendTimeAndAnEmptyCleanupPolicyWaitForVersion4) {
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

TEST(KnownByAllTest, LeavesCommandsAsTheyAreWhereAllNodesKnowThem) {
  for (const auto& [first, second] :
       {std::pair("0.2.0", "0.2.1"), {"0.10.0", "1.0.0"}, {"built-by-hand", "0.2.0"}}) {
    Command command = Compacted();
    EXPECT_TRUE(FitToAllNodes(ClusterOf(first, second), command).ok()) << first;
    EXPECT_EQ(std::get<CreateTopic>(command), Compacted()) << first;
  }
}

TEST(KnownByAllTest, WhileANodeIsOlderTopicsCanBeMadeButNotCompacted) {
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

TEST(KnownByAllTest, WhileANodeIsOlderNoRecordsAreDeletedBeforeAnOffset) {
  Command command = DeleteRecords{{{TopicNumber(1), PartitionId(0), Offset(5)}}};
  const absl::Status refused = FitToAllNodes(ClusterOf("0.1.0", "0.2.0"), command);
  EXPECT_EQ(base::GetErrorInfo(refused)->reason, base::reason::kMixedVersions);
  EXPECT_TRUE(FitToAllNodes(ClusterOf("0.2.0", "0.2.0"), command).ok());
}

TEST(KnownByAllTest, WhileANodeIsOlderThereAreNoUsers) {
  for (Command command : {Command(SetUser{.name = "alice"}), Command(DeleteUser{"alice"})}) {
    const absl::Status refused = FitToAllNodes(ClusterOf("0.1.0", "0.2.0"), command);
    EXPECT_EQ(base::GetErrorInfo(refused)->reason, base::reason::kMixedVersions);
    EXPECT_TRUE(FitToAllNodes(ClusterOf("0.2.0", "0.2.0"), command).ok());
  }
}

TEST(KnownByAllTest, DeadNodesDoNotHoldTheClusterBack) {
  Metadata metadata = ClusterOf("0.2.0", "0.1.0");
  metadata.nodes[NodeId(2)].state = NodeState::kDead;
  Command command = Compacted();
  EXPECT_TRUE(FitToAllNodes(metadata, command).ok());
}

}  // namespace
}  // namespace cairn::cluster

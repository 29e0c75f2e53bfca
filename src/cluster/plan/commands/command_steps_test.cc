#include "cluster/plan/commands/command_steps.h"

#include <gtest/gtest.h>

#include <string>

#include "base/error_info.h"
#include "cluster/plan/cluster_testing.h"
#include "cluster/plan/commands/command_gate.h"

namespace cairn::cluster {
namespace {

Metadata ClusterRunning(const std::string& version) {
  Metadata metadata = TestCluster(1);
  Do(metadata, UpdateNode{.node = NodeId(1), .version = version});
  Create(metadata, "t", {Ids({1})});
  return metadata;
}

AlterTopic GrowAndAlter() {
  return {.name = "t",
          .settings = {.retention_ms = 5},
          .first_new_partition = 1,
          .new_partitions = {Ids({1})}};
}

std::vector<security::AclRule> NumberedRules(const std::string& prefix, bool deny) {
  std::vector<security::AclRule> rules;
  for (size_t i = 0; i <= kMaxAclsPerStep; ++i) {
    rules.push_back({.name = prefix + std::to_string(i), .principal = "User:a", .deny = deny});
  }
  return rules;
}

// Expects that the steps pass the gate, and have the effect of the whole command.
std::vector<Command> CheckedSteps(Metadata metadata, const Command& command) {
  Metadata at_once = metadata;
  Do(at_once, command);
  std::vector<Command> steps = StepsOf(metadata, command);
  for (Command& step : steps) {
    EXPECT_TRUE(FitToAllNodes(metadata, step).ok());
    Do(metadata, DecodeCommand(Encode(step)).value());
  }
  EXPECT_EQ(metadata, at_once);
  return steps;
}

TEST(CommandStepsTest, UpgradedNodesGetOneCommand) {
  EXPECT_EQ(CheckedSteps(ClusterRunning("0.5.0"), GrowAndAlter()).size(), 1U);
  EXPECT_EQ(CheckedSteps(ClusterRunning("0.5.0"), ChangeAcls{NumberedRules("a", false)}).size(),
            1U);
}

TEST(CommandStepsTest, OlderNodesNeverGetTheCombinedCommand) {
  for (Command command : {Command(GrowAndAlter()), Command(ChangeAcls{NumberedRules("a", true)})}) {
    EXPECT_TRUE(base::HasReason(FitToAllNodes(ClusterRunning("0.4.0"), command),
                                base::reason::kMixedVersions));
  }
}

TEST(CommandStepsTest, OlderNodesGetThePartitionsLast) {
  const auto steps = CheckedSteps(ClusterRunning("0.4.0"), GrowAndAlter());
  ASSERT_EQ(steps.size(), 2U);
  EXPECT_EQ(Encode(steps[0]),
            R"({"command":"alter_topic","name":"t","settings":{"retention_ms":5}})");
  EXPECT_EQ(NameOf(steps[1]), "add_partitions");
}

TEST(CommandStepsTest, NoStepWidensPermissionsBeforeAllThatNarrowThem) {
  Metadata metadata = ClusterRunning("0.4.0");
  ChangeAcls change;
  for (const bool deny : {false, true}) {
    for (const auto& rule : NumberedRules("old", deny)) change.remove.push_back(rule);
    for (const auto& rule : NumberedRules("new", deny)) change.add.push_back(rule);
  }
  Do(metadata, ChangeAcls{.add = change.remove});
  change.add.push_back(change.remove.back());  // a denial that is in both lists stays
  bool widened = false;
  for (const Command& step : CheckedSteps(metadata, change)) {
    const auto& acls = std::get<ChangeAcls>(step);
    const bool widens = acls.add.empty() ? acls.remove[0].deny : !acls.add[0].deny;
    EXPECT_TRUE(widens || !widened);
    widened = widened || widens;
  }
  EXPECT_TRUE(widened);
}

TEST(CommandStepsTest, ARejectedCombinedCommandChangesNothing) {
  const Metadata before = ClusterRunning("0.5.0");
  AlterTopic bad_setting = GrowAndAlter();
  bad_setting.settings.segment_bytes = 1;
  AlterTopic bad_replica = GrowAndAlter();
  bad_replica.new_partitions.push_back(Ids({9}));
  for (const AlterTopic& command : {bad_setting, bad_replica}) {
    Metadata metadata = before;
    EXPECT_TRUE(absl::IsInvalidArgument(Apply(metadata, command).status()));
    EXPECT_EQ(metadata, before);
  }
}

TEST(CommandStepsTest, RecognizesARequestInTheLogOfAnOlderController) {
  const CreateTopic requested{.name = "t", .partitions = {{}, {}}};
  CreateTopic logged{
      .name = "t", .id = TestUuid(1), .partitions = {Ids({1}), Ids({2})}, .time_ms = 5};
  EXPECT_TRUE(IsCompletionOf(logged, requested));
  logged.partitions.pop_back();
  EXPECT_FALSE(IsCompletionOf(logged, requested));
  EXPECT_FALSE(IsCompletionOf(DeleteTopic{"t"}, requested));
  EXPECT_FALSE(IsCompletionOf(AllocateProducerIds{5}, AllocateProducerIds{5}));
}

}  // namespace
}  // namespace cairn::cluster

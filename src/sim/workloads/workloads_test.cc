// Workloads run together, and the seed chooses among them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <set>
#include <string>

#include "sim/sim_run.h"

namespace cairn::sim {
namespace {

SimOptions WithWorkloads(const std::string& names) {
  return {.nodes = 3, .duration_ms = 18'000, .workloads = WorkloadSet::Parse(names).value()};
}

TEST(WorkloadsTest, AllRunTogetherAndAreJudged) {
  const SimResult result = RunSim(WithWorkloads("all"));
  EXPECT_EQ(result.finding, "");
  EXPECT_GT(result.committed, 0U);
  EXPECT_GT(result.backups.completed, 0U);
  EXPECT_GT(result.coverage.TimesJudged("backup-transactions"), 0U);
  EXPECT_GT(result.coverage.TimesJudged("restored-transactions"), 0U);
  EXPECT_GT(result.coverage.TimesJudged("last-value"), 0U);
  EXPECT_GT(result.coverage.TimesJudged("balance-at-rest"), 0U);
  EXPECT_GT(result.coverage.TimesJudged("acl-denial"), 0U);
  EXPECT_GT(result.coverage.TimesJudged("quota-rate"), 0U);
  EXPECT_GT(result.coverage.TimesJudged("schema-validation"), 0U);
  EXPECT_GT(result.coverage.TimesJudged("schema-restore"), 0U);
  EXPECT_GT(result.coverage.TimesJudged("job-outcome"), 0U);
}

TEST(WorkloadsTest, SeedsChooseEveryCombinationAndKeepWhatIsGiven) {
  std::set<std::string> combinations;
  std::set<size_t> nodes;
  for (uint64_t seed = 1; seed <= 80'000; ++seed) {
    const SimOptions chosen = ChooseBySeed({.seed = seed, .nodes = 0, .workloads = {}});
    combinations.insert(chosen.workloads.ToString());
    nodes.insert(chosen.nodes);
  }
  EXPECT_EQ(combinations.size(), 1U << (kWorkloadKinds - 1));  // the clients always run
  EXPECT_THAT(nodes, testing::ElementsAre(1, 2, 3, 4, 5, 6));
  EXPECT_EQ(
      ReplayCommand(ChooseBySeed(WithWorkloads("Quotas, ACLs"))),
      "cairn sim --seed 1 --nodes 3 --hours 0.00500003 --faults none --workloads acls,quotas");
  EXPECT_FALSE(WorkloadSet::Parse("acls,").ok());
}

// tests/faults/run reverts each rule of the metadata gate, and requires a finding here.
TEST(WorkloadsTest, NoNodeActsOnReplacedSettings) {
  SimOptions options = WithWorkloads("settings");
  options.nodes = 5;
  options.duration_ms = 120'000;
  options.faults = FaultSet::Parse("crash,cluster-crash,cut").value();
  uint64_t removals = 0;
  uint64_t restarts = 0;
  for (options.seed = 1; options.seed <= 12; ++options.seed) {
    const SimResult result = RunSim(options);
    ASSERT_EQ(result.finding, "") << ReplayCommand(options);
    removals += result.coverage.TimesJudged("removed-record");
    restarts += result.coverage.TimesJudged("password-after-restart");
  }
  EXPECT_GT(removals, 0U);
  EXPECT_GT(restarts, 0U);
}

// tests/faults/run reverts each rule of planned changes, and requires a finding here.
// CAIRN_CHANGE_SEEDS sets the number of seeds.
TEST(WorkloadsTest, ChangesBesideFaultsCostNoQuorumAndNoCopy) {
  const char* const text = std::getenv("CAIRN_CHANGE_SEEDS");
  const uint64_t seeds = text == nullptr ? 12 : std::strtoull(text, nullptr, 10);
  SimOptions options = WithWorkloads("changes");
  options.duration_ms = 1'000;
  uint64_t steps = 0;
  uint64_t corruptions = 0;
  for (options.seed = 1; options.seed <= seeds; ++options.seed) {
    options.nodes = 3 + options.seed % 3;
    const SimResult result = RunSim(options);
    ASSERT_EQ(result.finding, "") << ReplayCommand(options);
    steps += result.coverage.TimesReached("step-beside-fault");
    corruptions += result.coverage.TimesReached("change-beside-rot");
  }
  EXPECT_GT(steps, 0U);
  EXPECT_GT(corruptions, 0U);
}

TEST(WorkloadsTest, FindsANodeThatIgnoresAcls) {
  SimOptions options = WithWorkloads("acls");
  options.prepare = [](World& world) { world.uses_acls = false; };
  EXPECT_THAT(RunSim(options).finding, testing::HasSubstr("denied"));
}

TEST(WorkloadsTest, FindsAQueueThatRepliesBeforeItsCommit) {
  SimOptions options = WithWorkloads("queues");
  options.duration_ms = 60'000;
  options.faults = FaultSet::Parse("crash,cut").value();
  options.prepare = [](World& world) { world.awaits_share_commits = false; };
  std::string finding;
  for (options.seed = 1; options.seed <= 20 && finding.empty(); ++options.seed) {
    finding = RunSim(options).finding;
  }
  EXPECT_THAT(finding, testing::ContainsRegex("delivered|acknowledgement"));
}

TEST(WorkloadsTest, FindsAClientThatEscapesItsQuota) {
  SimOptions options = WithWorkloads("quotas");
  options.prepare = [](World& world) {
    world.kafka_proxy = [](std::string& frame) {
      frame.at(frame.find("bulk")) = 'h';
    };  // client id
  };
  EXPECT_THAT(RunSim(options).finding, testing::HasSubstr("exceed the quota"));
}

}  // namespace
}  // namespace cairn::sim

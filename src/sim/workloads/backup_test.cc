// Restored compacted topics equal the model, and the comparison finds planted faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "sim/checks/planted_faults_testing.h"
#include "sim/sim_run.h"

namespace cairn::sim {
namespace {

SimOptions BackupOptions(uint64_t seed, const std::string& faults) {
  return {.seed = seed,
          .nodes = 3,
          .duration_ms = 90'000,
          .faults = FaultSet::Parse(faults).value(),
          .workloads = {WorkloadKind::kBackups}};
}

BackupCounts RunBackupSeeds(const std::string& faults) {
  BackupCounts sum;
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    const SimOptions options = BackupOptions(seed, faults);
    const SimResult result = RunSim(options);
    EXPECT_EQ(result.finding, "") << "replay: " << ReplayCommand(options);
    sum.on_full_disks += result.backups.on_full_disks;
    sum.copied_anew += result.backups.copied_anew;
    sum.compared += result.backups.compared;
    sum.into_cluster += result.backups.into_cluster;
  }
  return sum;
}

std::string FirstBackupFinding(void (*plant)(World& world)) {
  std::string finding;
  for (uint64_t seed = 1; seed <= 40 && finding.empty(); ++seed) {
    SimOptions options = BackupOptions(seed, "none");
    options.prepare = plant;
    finding = RunSim(options).finding;
  }
  return finding;
}

TEST(BackupSimTest, BackupsCompleteWhileAllDisksAreFull) {
  const BackupCounts counts = RunBackupSeeds("none");
  EXPECT_GT(counts.on_full_disks, 0U);
  EXPECT_GT(counts.copied_anew, 0U);
  EXPECT_GT(counts.compared, 20U);
}

TEST(BackupSimTest, RestoredTablesEqualTheModelUnderAllFaults) {
  EXPECT_GE(RunBackupSeeds("all").into_cluster, 6U);
}

TEST(BackupSimTest, FindsADeletedKeyThatIsRestored) {
  EXPECT_THAT(FirstBackupFinding(HideDroppedTombstones), testing::HasSubstr("but was deleted at"));
}

TEST(BackupSimTest, FindsAnInterruptedBackupThatLacksARecord) {
  EXPECT_THAT(FirstBackupFinding(HidePartitionEnd), testing::HasSubstr("restored up to offset"));
}

}  // namespace
}  // namespace cairn::sim

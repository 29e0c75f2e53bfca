// What a cluster archives under faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/checks/archive_check.h"
#include "sim/sim_cluster_testing.h"
#include "sim/sim_run.h"

namespace cairn::sim {
namespace {

SimOptions ArchiveRun(uint64_t seed, const std::string& faults) {
  return {.seed = seed,
          .duration_ms = 20'000,
          .faults = FaultSet::Parse(faults).value(),
          .workloads = {WorkloadKind::kClients, WorkloadKind::kCompaction, WorkloadKind::kArchive}};
}

TEST(ArchiveTest, AllThatIsCommittedIsArchivedWhateverHappens) {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    const SimOptions options = ArchiveRun(seed, "store,crash,pause,cut");
    EXPECT_EQ(RunSim(options).finding, "") << ReplayCommand(options);
  }
}

// Disks keep the end of the log. Who reads from the beginning misses nothing.
TEST(ArchiveTest, WhatIsOnNoDiskIsRead) {
  SimOptions options = ArchiveRun(4, "store,crash");
  options.duration_ms = 120'000;
  const SimResult result = RunSim(options);
  EXPECT_EQ(result.finding, "") << ReplayCommand(options);
  EXPECT_GT(result.archived, 5U);
}

// Then all machines are lost. Those of another cluster show every record, know who wrote it, and
// write on.
TEST(ArchiveTest, AClusterThatWasLostComesBackFromTheStore) {
  const SimOptions options = ArchiveRun(5, "store,crash,cluster-crash");
  const SimResult result = RunSim(options);
  EXPECT_EQ(result.finding, "") << ReplayCommand(options);
  EXPECT_GT(result.restored, 1'000U);
}

// The checker sees what is missing: a store that creates names twice gets no records.
TEST(ArchiveTest, AStoreThatCreatesNamesTwiceGetsNoRecords) {
  World world(1, false);
  world.archives = true;
  world.store.SetVersioned(true);
  world.store.SetCreating(env::SimObjectStore::Creating::kAgain);
  SimCluster cluster(world, 1);
  cluster.machine(0).Boot();
  cluster.StartLooking();
  for (int i = 0; i < 60 && !cluster.Unsettled(true).empty(); ++i) world.fabric.RunFor(kSecond);
  ASSERT_EQ(cluster.Unsettled(true), "");
  world.fabric.RunFor(10 * kSecond);
  EXPECT_THAT(cluster.machine(0).archive()->status().usable.message(),
              testing::HasSubstr("disable bucket versioning"));
  for (const auto& [name, content] : world.store.Objects()) {
    EXPECT_EQ(name.find("/topics/"), std::string::npos) << name;
  }
}

// No object has expired yet, so retention has not tried to delete one.
TEST(ArchiveTest, ANodeWarnsAtStartupIfTheStoreRejectsDeletions) {
  for (const bool rejects : {true, false}) {
    std::string events;
    World world(1, false);
    world.archives = true;
    world.on_note = [&events](std::string_view event) { events += base::StrCat(event, "\n"); };
    if (rejects) world.store.SetDeleteFailure(absl::PermissionDeniedError("AccessDenied"));
    SimCluster cluster(world, 1);
    cluster.machine(0).Boot();
    world.fabric.RunFor(20 * kSecond);
    EXPECT_TRUE(cluster.machine(0).archive()->status().usable.ok());
    EXPECT_EQ(events.find("cannot delete expired objects from the archive error=AccessDenied") !=
                  std::string::npos,
              rejects)
        << events;
  }
}

}  // namespace
}  // namespace cairn::sim

// Seeds that always run: a spread over the fault kinds, and one seed
// twice.
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "base/strings.h"
#include "sim/checks/planted_faults_testing.h"
#include "sim/sim_cluster.h"
#include "sim/sim_run.h"

namespace cairn::sim {
namespace {

SimOptions Options(uint64_t seed, const std::string& faults, int64_t duration_ms = 20'000) {
  SimOptions options;
  options.seed = seed;
  options.duration_ms = duration_ms;
  options.faults = FaultSet::Parse(faults).value();
  if (options.faults.Has(Fault::kStore)) options.workloads.Add(WorkloadKind::kArchive);
  return options;
}

void ExpectNothing(const SimOptions& options) {
  const SimResult result = RunSim(options);
  EXPECT_EQ(result.finding, "") << "replay: " << ReplayCommand(options);
  EXPECT_GT(result.acknowledged, 0U);
}

TEST(SimTest, ServesWithoutFaults) { ExpectNothing(Options(1, "none")); }

TEST(SimTest, SurvivesEachKindOfFault) {
  for (size_t i = 0; i < kFaults; ++i) {
    ExpectNothing(Options(100 + i, std::string(ToString(static_cast<Fault>(i)))));
  }
}

// Bits flip while nodes crash and follow others: in the end none is left, and no log is damaged.
TEST(SimTest, WhatRotsIsRepaired) {
  uint64_t flips = 0;
  uint64_t repairs = 0;
  for (uint64_t seed = 300; seed < 304; ++seed) {
    const SimOptions options = Options(seed, seed % 2 == 0 ? "rot" : "rot,crash", 70'000);
    const SimResult result = RunSim(options);
    EXPECT_EQ(result.finding, "") << "replay: " << ReplayCommand(options);
    flips += result.flips;
    repairs += result.repairs;
  }
  EXPECT_GT(flips, 3U);
  EXPECT_GT(repairs, 3U);
}

// Clients' connections break, and their nodes stand still and die, in the middle of calls over
// HTTP/2.
TEST(SimTest, ClientsOfGrpcAreToldWhatIsTrue) {
  uint64_t streamed = 0;
  for (uint64_t seed = 500; seed < 502; ++seed) {
    const SimOptions options = Options(seed, "client,crash,cluster-crash,pause", 60'000);
    const SimResult result = RunSim(options);
    EXPECT_EQ(result.finding, "") << "replay: " << ReplayCommand(options);
    streamed += result.streamed;
  }
  EXPECT_GT(streamed, 500U);
}

// The third planted fault needs a node that is taken again, which is rare: see OldLogTest.
TEST(SimTest, FindsTheFaultsThatArePlantedInCompaction) {
  for (const PlantedFault& planted : {kPlantedFaults[0], kPlantedFaults[1]}) {
    SimOptions options = Options(1, "crash,cut,drain", 120'000);
    options.prepare = planted.plant;
    std::string finding;
    for (; options.seed <= 40 && finding.empty(); ++options.seed) finding = RunSim(options).finding;
    EXPECT_NE(finding.find(", and should be "), std::string::npos)
        << planted.name << ": " << finding;
  }
}

TEST(SimTest, SurvivesAllFaultsTogether) {
  for (uint64_t seed = 1; seed <= 8; ++seed) ExpectNothing(Options(seed, "all"));
}

// Seed 111 of ten minutes hung: a power cut kept a node from starting, and its blocking stop waited
// for tasks that no longer ran.
TEST(SimTest, ANodeStartsAgainWhereverInItsStartThePowerWent) {
  uint64_t cuts = 0;
  bool cut = true;
  for (uint64_t mutations = 1; cut; ++mutations) {
    World world(mutations, false);
    SimCluster cluster(world, 1);
    Machine& machine = cluster.machine(0);
    machine.CrashAt(mutations);
    machine.Boot();
    cut = !machine.up();
    machine.CrashAt(0);
    machine.Boot();
    for (int i = 0; i < 100 && !cluster.Unsettled(false).empty(); ++i) world.fabric.RunFor(kSecond);
    EXPECT_EQ(cluster.Unsettled(false), "") << "cut at mutation " << mutations;
    EXPECT_EQ(world.finding(), "") << "cut at mutation " << mutations;
    cuts += cut ? 1 : 0;
  }
  EXPECT_GT(cuts, 10U);
}

TEST(SimTest, TheSameSeedGivesTheSameHistory) {
  SimOptions options = Options(7, "all");
  options.workloads = WorkloadSet::Parse("all").value();
  const SimResult first = RunSim(options);
  const SimResult second = RunSim(options);
  EXPECT_EQ(first.trace_hash, second.trace_hash);
  EXPECT_EQ(first.commits, second.commits);
  ++options.seed;
  EXPECT_NE(first.trace_hash, RunSim(options).trace_hash);
}

TEST(SimTest, NamesOfFaultsAreReadBack) {
  for (const char* text : {"all", "none", "crash", "crash,cut"}) {
    EXPECT_EQ(FaultSet::Parse(text).value().ToString(), text);
  }
  EXPECT_FALSE(FaultSet::Parse("earthquake").ok());
}

}  // namespace
}  // namespace cairn::sim

// Seeds that always run: a spread over the fault kinds, the seeds that found a fault, and one seed
// twice.
#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "base/strings.h"
#include "sim/planted_faults_testing.h"
#include "sim/sim_cluster.h"
#include "sim/sim_run.h"

namespace cairn::sim {
namespace {

// The fault kinds that existed when the seeds below found their faults. With other kinds the seeds
// take other paths.
constexpr char kByNature[] =
    "crash,cluster-crash,wipe,pause,slow-disk,eio,enospc,rot,delay,reset,cut,one-way,clock,drain";
constexpr char kByPeople[] =
    "store,client,scale,move,copy,restore,refound,away,fill,starve,topics,read-only,hang,volume";

SimOptions Options(uint64_t seed, const std::string& faults, int64_t duration_ms = 20'000) {
  SimOptions options;
  options.seed = seed;
  options.duration_ms = duration_ms;
  options.faults = FaultSet::Parse(faults).value();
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

// The fault: a follower whose disk failed during a cut showed the entries that it should have cut.
// Its commit index was beyond its valid entries.
TEST(SimTest, ACutThatFailedShowsNothingThatWasNotCommitted) {
  ExpectNothing(Options(6, kByNature, 380'000));
}

// The fault: a leader with a full disk showed a record that only it had. The next leader's entry at
// that place could not be written.
TEST(SimTest, ALeaderThatStepsAsideShowsNothingThatWasNotCommitted) {
  ExpectNothing(Options(700'316, base::StrCat(kByNature, ",", kByPeople), 45'000));
}

// A follower whose log was about to be replaced by a snapshot, on a slow disk, showed the new high
// watermark over the old log: readers in between were given nothing.
TEST(SimTest, ASnapshotShowsNothingBeforeTheDiskHasIt) {
  ExpectNothing(Options(113, kByNature, 480'000));
}

// The fault: a snapshot that the disk refused had already replaced the configuration at the start
// of the local log.
TEST(SimTest, ASnapshotThatTheDiskRefusedTakesNothingAway) {
  ExpectNothing(Options(127, kByNature, 160'000));
}

// A replica that its group had let go and taken in again was stopped when its log had no more than
// the first configuration, in which it was the only voter: it elected itself.
TEST(SimTest, WhoWasLetGoDoesNotLeadByAConfigurationOfLongAgo) {
  ExpectNothing(Options(215, kByNature, 240'000));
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
  const SimOptions options = Options(7, "all");
  const SimResult first = RunSim(options);
  const SimResult second = RunSim(options);
  EXPECT_EQ(first.trace_hash, second.trace_hash);
  EXPECT_EQ(first.commits, second.commits);
  EXPECT_NE(first.trace_hash, RunSim(Options(8, "all")).trace_hash);
}

TEST(SimTest, NamesOfFaultsAreReadBack) {
  for (const char* text : {"all", "none", "crash", "crash,cut"}) {
    EXPECT_EQ(FaultSet::Parse(text).value().ToString(), text);
  }
  EXPECT_FALSE(FaultSet::Parse("earthquake").ok());
}

}  // namespace
}  // namespace cairn::sim

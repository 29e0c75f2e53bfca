// Transactions hold under faults, and the ledger finds planted faults.
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "sim/checks/planted_faults_testing.h"
#include "sim/sim_run.h"

namespace cairn::sim {
namespace {

SimOptions TransferOptions(uint64_t seed, const std::string& faults) {
  return {.seed = seed,
          .nodes = 3,
          .duration_ms = 40'000,
          .faults = FaultSet::Parse(faults).value(),
          .workloads = {WorkloadKind::kTransactions}};
}

std::string FirstTransferFinding(void (*plant)(World& world), const std::string& faults) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SimOptions options = TransferOptions(seed, faults);
    options.prepare = plant;
    if (SimResult result = RunSim(options); !result.finding.empty()) return result.finding;
  }
  return "";
}

TEST(TransfersTest, TransactionsAreAtomicUnderAllFaults) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    SimOptions options = TransferOptions(seed, "all");
    options.workloads.Add(WorkloadKind::kArchive);
    const SimResult result = RunSim(options);
    EXPECT_EQ(result.finding, "") << "seed " << seed;
    EXPECT_GT(result.committed + result.aborted, 0U) << "seed " << seed;
  }
}

TEST(TransfersTest, BothRoutesCommitAndAbortWhileCompactionRuns) {
  const SimResult result = RunSim(TransferOptions(1, "none"));
  EXPECT_EQ(result.finding, "");
  EXPECT_GT(result.committed, 50U);
  EXPECT_GT(result.aborted, 10U);
  EXPECT_GT(result.compacted, 100U);
  EXPECT_GT(result.kafka_direct.offsets, 20U);
  EXPECT_GT(result.kafka_gateway.offsets, 20U);
}

TEST(TransfersTest, FindsAnAbortedRecordThatWinsCompaction) {
  EXPECT_THAT(FirstTransferFinding(PlantInCompaction<AbortedWins>, "none"),
              testing::HasSubstr("table/"));
}

TEST(TransfersTest, FindsAMarkerThatIsDroppedEarly) {
  EXPECT_THAT(FirstTransferFinding(PlantInCompaction<EarlyMarkerDrop>, "crash,away"),
              testing::HasSubstr("table/"));
}

TEST(TransfersTest, FindsALateRequestThatJoinsTheNextTransaction) {
  EXPECT_THAT(FirstTransferFinding(AcceptAnyConnection, "none"), testing::Not(testing::IsEmpty()));
}

}  // namespace
}  // namespace cairn::sim

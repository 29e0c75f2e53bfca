// The Kafka clients of the simulator do real work, and their checks find planted faults.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "sim/checks/planted_faults_testing.h"
#include "sim/sim_run.h"

namespace cairn::sim {
namespace {

SimOptions KafkaOptions(uint64_t seed, const std::string& faults) {
  return {.seed = seed, .duration_ms = 30'000, .faults = FaultSet::Parse(faults).value()};
}

// A planted fault may first break another rule.
bool AnySeedFinds(void (*plant)(World& world), const std::string& faults, const char* pattern) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    SimOptions options = KafkaOptions(seed, faults);
    options.prepare = plant;
    if (testing::Value(RunSim(options).finding, testing::ContainsRegex(pattern))) return true;
  }
  return false;
}

TEST(KafkaSimTest, ClientsProduceAndConsumeDirectlyAndThroughGatewaysUnderFaults) {
  const SimOptions options = KafkaOptions(1, "client,crash,cluster-crash,reset");
  const SimResult result = RunSim(options);
  EXPECT_EQ(result.finding, "") << "replay: " << ReplayCommand(options);
  for (const KafkaCounts& counts : {result.kafka_direct, result.kafka_gateway}) {
    EXPECT_GT(counts.produced, 50U);
    EXPECT_GT(counts.pipelined, 10U);
    EXPECT_GT(counts.retried, 0U);
    EXPECT_GT(counts.fetched, 50U);
    EXPECT_GT(counts.tables, 0U);
    EXPECT_GT(counts.offsets, 0U);
  }
}

// Runs the clients alone under these faults, and returns the sum of `count` over the seeds.
uint64_t CountInCleanRuns(const std::string& faults, void (*prepare)(World& world),
                          uint64_t (*count)(const Coverage& coverage)) {
  uint64_t sum = 0;
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    SimOptions options = KafkaOptions(seed, faults);
    options.nodes = 3;
    options.workloads = {WorkloadKind::kClients};
    options.prepare = prepare;
    const SimResult result = RunSim(options);
    EXPECT_EQ(result.finding, "") << "seed " << seed;
    sum += count(result.coverage);
  }
  return sum;
}

TEST(KafkaSimTest, ANewProducerKeepsItsOrderWhileItsFirstBatchHangs) {
  const auto duplicates = [](const Coverage& coverage) {
    return coverage.TimesReached("duplicate-without-offset");
  };
  EXPECT_GT(CountInCleanRuns(
                "pause", [](World& /*world*/) {}, duplicates),
            0U);
}

TEST(KafkaSimTest, AnOvertakenBatchIsNotCalledADuplicate) {
  const auto use_foreign_ids = [](World& world) { world.has_foreign_producers = true; };
  const auto overtaken = [](const Coverage& coverage) {
    return coverage.TimesReached("overtaken-batch");
  };
  EXPECT_GT(CountInCleanRuns("pause", use_foreign_ids, overtaken), 0U);
}

TEST(KafkaSimTest, ARestartedNodeShowsNoOutdatedTopics) {
  const auto judged = [](const Coverage& coverage) { return coverage.TimesJudged("kafka-topics"); };
  EXPECT_GT(CountInCleanRuns(
                "crash,cluster-crash,topics", [](World& /*world*/) {}, judged),
            0U);
}

TEST(KafkaSimTest, FindsARetryThatIsStoredTwice) {
  EXPECT_TRUE(AnySeedFinds(PlantInKafka<DropProducerId>, "client,crash,pause",
                           "holds kafka-.*, too|kafka-.* before its predecessor"));
}

TEST(KafkaSimTest, FindsRecordsThatAConsumerNeverGets) {
  EXPECT_TRUE(AnySeedFinds(PlantInKafka<SkipRecords>, "none", "skipped to offset"));
}

TEST(KafkaSimTest, FindsADeletedKeyInACompactedTopic) {
  EXPECT_TRUE(
      AnySeedFinds(PlantInKafka<LoseTombstones>, "none", "kafka-table-writer.* should be deleted"));
}

}  // namespace
}  // namespace cairn::sim

// Nodes whose disks lack the older records, and that have no archive.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class ArchivedLogTest : public SimClusterTest {
 protected:
  ArchivedLogTest() { world_.archives = true; }

  bool IsArchived() {
    for (size_t at = 0; at < cluster_.size(); ++at) {
      const auto archived = cluster_.machine(at).archive()->archived();
      const auto found = archived->find(topic()->group(0));
      const auto hosted = cluster_.machine(at).node().host().Find(topic()->group(0));
      if (found != archived->end() && found->second.end == hosted->partition->high_watermark()) {
        return true;
      }
    }
    return false;
  }
};

// Otherwise the log would seem to begin at the disk's first record.
TEST_F(ArchivedLogTest, ANodeWithoutTheArchiveSaysThatThereAreOlderRecords) {
  cluster_.machine(0).node().CreateTopic("t", 1, 3, {.local_retention_bytes = 1},
                                         [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] { return topic() != nullptr && cluster_.Unsettled(true).empty(); }));
  ASSERT_NO_FATAL_FAILURE(Produce(15));
  Machine& without = cluster_.machine(2);
  const auto disk_start = [&] {
    return without.node().host().Find(topic()->group(0))->partition->log_start();
  };
  ASSERT_TRUE(RunUntil([&] { return disk_start() > Offset(0); }));
  without.Crash(false);
  without.SetHasArchive(false);
  without.Boot();
  absl::Status status;
  for (int i = 0; i < 1'000; ++i) {
    world_.fabric.RunFor(kSecond / 100);
    const auto partition = without.node().FindPartition("t", PartitionId(0));
    if (!partition.ok()) continue;
    status = (*partition)->Find(broker::LogPlace::Start()).status();
    ASSERT_FALSE(status.ok()) << "it begins at offset " << (*partition)->log_start().value();
  }
  EXPECT_THAT(status.message(), testing::HasSubstr("started without --archive-url"));
}

TEST_F(ArchivedLogTest, WhatIsDamagedOnEveryDiskComesFromTheArchive) {
  cluster_.machine(0).node().CreateTopic("t", 1, 3, {}, [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] { return topic() != nullptr && cluster_.Unsettled(true).empty(); }));
  ASSERT_NO_FATAL_FAILURE(Produce(15));
  ASSERT_TRUE(RunUntil([&] { return IsArchived(); }));
  for (size_t at = 0; at < cluster_.size(); ++at) {
    ASSERT_TRUE(cluster_.machine(at).Rot(Machine::Rotting::kFirstEntry, "/t~"));
    cluster_.machine(at).Crash(false);
  }
  for (size_t at = 0; at < cluster_.size(); ++at) cluster_.machine(at).Boot();
  EXPECT_TRUE(RunUntil([&] {
    for (size_t at = 0; at < cluster_.size(); ++at) {
      if (cluster_.machine(at).RotRemains()) return false;
    }
    return Settled();
  })) << cluster_.Unsettled(false);
}

}  // namespace
}  // namespace cairn::sim

#include "kafka_rpc/records/refused_partitions.h"

#include <gtest/gtest.h>

namespace cairn::kafka_rpc {
namespace {

constexpr GroupId kPartition(7);
constexpr int64_t kSecond = 1'000'000'000;

log::Batch BatchOf(int64_t producer, int32_t sequence) {
  log::Batch batch;
  batch.producer_id = producer;
  batch.base_sequence = sequence;
  return batch;
}

TEST(RefusedPartitionsTest, AClientHasTimeToFindTheLeader) {
  RefusedPartitions refused;
  for (int64_t at = 0; at < RefusedPartitions::kPassAfterNs; at += kSecond / 10) {
    EXPECT_FALSE(refused.PassesOn(kPartition, BatchOf(1, 0), at));
  }
  EXPECT_TRUE(refused.PassesOn(kPartition, BatchOf(1, 0), RefusedPartitions::kPassAfterNs));
}

// The leader must get the batches in order: from the first that was refused.
TEST(RefusedPartitionsTest, BatchesArePassedOnFromTheFirst) {
  RefusedPartitions refused;
  EXPECT_FALSE(refused.PassesOn(kPartition, BatchOf(1, 10), 0));
  EXPECT_FALSE(refused.PassesOn(kPartition, BatchOf(1, 20), 1));
  EXPECT_FALSE(refused.PassesOn(kPartition, BatchOf(1, 20), 6 * kSecond));
  EXPECT_TRUE(refused.PassesOn(kPartition, BatchOf(1, 10), 6 * kSecond + 1));
  EXPECT_TRUE(refused.PassesOn(kPartition, BatchOf(1, 20), 6 * kSecond + 2));
  refused.StopPassing(kPartition, 6 * kSecond + 3);
  EXPECT_FALSE(refused.PassesOn(kPartition, BatchOf(1, 30), 6 * kSecond + 3));
}

TEST(RefusedPartitionsTest, AnotherProducerBeginsAnew) {
  RefusedPartitions refused;
  EXPECT_FALSE(refused.PassesOn(kPartition, BatchOf(1, 0), 0));
  EXPECT_FALSE(refused.PassesOn(kPartition, BatchOf(2, 0), 6 * kSecond));
  EXPECT_TRUE(refused.PassesOn(kPartition, BatchOf(2, 0), 12 * kSecond));
}

TEST(RefusedPartitionsTest, KnowsForAWhileWhichBatchesWereSentBehindARefusedOne) {
  RefusedPartitions refused;
  EXPECT_FALSE(refused.IsBehindRefused(kPartition, 0));
  refused.PassesOn(kPartition, BatchOf(1, 0), 0);
  EXPECT_TRUE(refused.IsBehindRefused(kPartition, kSecond));
  EXPECT_FALSE(refused.IsBehindRefused(kPartition, 11 * kSecond));
}

TEST(RefusedPartitionsTest, KnowsWhichBatchesWereSentBehindOneThatASilentLeaderHas) {
  RefusedPartitions refused;
  refused.BeginPassing(kPartition);  // to the old leader
  refused.BeginPassing(kPartition);  // to the new one, which misses the first
  refused.EndPassing(kPartition);
  EXPECT_TRUE(refused.IsBehindRefused(kPartition, 0));
  refused.EndPassing(kPartition);
  EXPECT_FALSE(refused.IsBehindRefused(kPartition, 0));
}

}  // namespace
}  // namespace cairn::kafka_rpc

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
  for (int64_t at = 0; at < RefusedPartitions::kForwardAfterNs; at += kSecond / 10) {
    EXPECT_FALSE(refused.ShouldForward(kPartition, BatchOf(1, 0), at));
  }
  EXPECT_TRUE(refused.ShouldForward(kPartition, BatchOf(1, 0), RefusedPartitions::kForwardAfterNs));
}

// The leader must get the batches in order: from the first that was refused.
TEST(RefusedPartitionsTest, ForwardsFromTheFirstRejectedBatch) {
  RefusedPartitions refused;
  EXPECT_FALSE(refused.ShouldForward(kPartition, BatchOf(1, 10), 0));
  EXPECT_FALSE(refused.ShouldForward(kPartition, BatchOf(1, 20), 1));
  EXPECT_FALSE(refused.ShouldForward(kPartition, BatchOf(1, 20), 6 * kSecond));
  EXPECT_TRUE(refused.ShouldForward(kPartition, BatchOf(1, 10), 6 * kSecond + 1));
  EXPECT_TRUE(refused.ShouldForward(kPartition, BatchOf(1, 20), 6 * kSecond + 2));
  refused.StopForwarding(kPartition, 6 * kSecond + 3);
  EXPECT_FALSE(refused.ShouldForward(kPartition, BatchOf(1, 30), 6 * kSecond + 3));
}

TEST(RefusedPartitionsTest, AnotherProducerRestartsTheDelay) {
  RefusedPartitions refused;
  EXPECT_FALSE(refused.ShouldForward(kPartition, BatchOf(1, 0), 0));
  EXPECT_FALSE(refused.ShouldForward(kPartition, BatchOf(2, 0), 6 * kSecond));
  EXPECT_TRUE(refused.ShouldForward(kPartition, BatchOf(2, 0), 12 * kSecond));
}

TEST(RefusedPartitionsTest, RemembersARejectionWhileBatchesMayBeInFlight) {
  RefusedPartitions refused;
  EXPECT_FALSE(refused.FollowsRefused(kPartition, 0));
  refused.ShouldForward(kPartition, BatchOf(1, 0), 0);
  EXPECT_TRUE(refused.FollowsRefused(kPartition, kSecond));
  EXPECT_FALSE(refused.FollowsRefused(kPartition, 11 * kSecond));
}

TEST(RefusedPartitionsTest, RemembersABatchAtAnUnresponsiveLeader) {
  RefusedPartitions refused;
  refused.BeginForward(kPartition);  // to the old leader
  refused.BeginForward(kPartition);  // to the new one, which misses the first
  refused.EndForward(kPartition);
  EXPECT_TRUE(refused.FollowsRefused(kPartition, 0));
  refused.EndForward(kPartition);
  EXPECT_FALSE(refused.FollowsRefused(kPartition, 0));
}

}  // namespace
}  // namespace cairn::kafka_rpc

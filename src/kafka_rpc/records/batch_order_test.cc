#include "kafka_rpc/records/batch_order.h"

#include <gtest/gtest.h>

namespace cairn::kafka_rpc {
namespace {

class BatchOrderTest : public testing::Test {
 protected:
  static BatchOrder::Batch At(int32_t sequence, int64_t producer = 1) {
    return {GroupId(7), producer, 0, sequence};
  }
  // Returns whether it was the oldest.
  bool Reject(const BatchOrder::Batch& batch, int64_t now_ns = 0) {
    const bool is_oldest = order_.Begin(batch, now_ns);
    order_.EndRejected(batch, now_ns);
    return is_oldest;
  }

  BatchOrder order_;
};

TEST_F(BatchOrderTest, ABatchOvertakesNeitherAnUndecidedNorARejectedOne) {
  EXPECT_TRUE(order_.Begin(At(5), 0));
  EXPECT_FALSE(Reject(At(6)));
  order_.EndRejected(At(5), 0);
  EXPECT_FALSE(Reject(At(6)));
  EXPECT_TRUE(Reject(At(6, 2))) << "another producer";
  EXPECT_TRUE(order_.Begin(At(5), 0));
  order_.EndStored(At(5));
  EXPECT_TRUE(Reject(At(6)));
}

TEST_F(BatchOrderTest, AnOldRejectionDoesNotBlockALongLivedConnection) {
  Reject(At(INT32_MAX));
  EXPECT_FALSE(Reject(At(9), BatchOrder::kRetryNs - 1));
  EXPECT_TRUE(Reject(At(9), BatchOrder::kRetryNs));
}

TEST_F(BatchOrderTest, BeyondItsLimitNoBatchIsTheOldestForAWhile) {
  for (int64_t id = 0; id <= int64_t{BatchOrder::kMaxRejected}; ++id) Reject(At(0, id));
  EXPECT_FALSE(Reject(At(1)));
  EXPECT_TRUE(Reject(At(1), BatchOrder::kRetryNs));
}

}  // namespace
}  // namespace cairn::kafka_rpc

#include "base/shared_pool.h"

#include <gtest/gtest.h>

#include <vector>

namespace cairn::base {
namespace {

class SharedPoolTest : public testing::Test {
 protected:
  // Returns how much the user gets.
  size_t Exhaust(const PoolUser& user, Claim claim = Claim::kNew) {
    const size_t before = leases_.size();
    for (auto lease = pool_->Take(user, 1, claim); lease.ok();
         lease = pool_->Take(user, 1, claim)) {
      leases_.push_back(*lease);
    }
    return leases_.size() - before;
  }

  const std::shared_ptr<SharedPool> pool_ = SharedPool::New("items", 512);
  std::vector<SharedPool::Lease> leases_;
};

TEST_F(SharedPoolTest, EachUserLeavesRoomForTheNextAndNoneTakesTheReserve) {
  EXPECT_EQ(Exhaust({"a"}), 360U);
  EXPECT_EQ(pool_->Usage().top_user, "a");
  EXPECT_EQ(pool_->Usage().share_ratio, 1);
  EXPECT_EQ(Exhaust({"b"}), 90U);
  EXPECT_EQ(Exhaust({}), 30U);
  EXPECT_EQ(Exhaust({"c"}), 0U);
  EXPECT_EQ(Exhaust({"admin", true}), 32U);
  leases_.clear();
  EXPECT_EQ(pool_->Usage().used_ratio, 0);
}

TEST_F(SharedPoolTest, RunningWorkContinuesBeyondTheShareAndLeavesRoom) {
  Exhaust({"a"});
  EXPECT_GT(Exhaust({"a"}, Claim::kRunning), 0U);
  EXPECT_GT(Exhaust({"b"}), 0U);
  Exhaust({});
  EXPECT_EQ(Exhaust({}, Claim::kRunning), 16U);
}

TEST_F(SharedPoolTest, AnAmountBeyondTheShareIsGrantedOnce) {
  const auto all = pool_->Take({"a"}, 1000);
  EXPECT_TRUE(all.ok());
  EXPECT_EQ(Exhaust({"a"}), 0U);
  EXPECT_TRUE(pool_->Take({"b"}, 120).ok());
}

}  // namespace
}  // namespace cairn::base

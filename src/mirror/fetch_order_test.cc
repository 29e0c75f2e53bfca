#include "mirror/fetch_order.h"

#include <gtest/gtest.h>

namespace cairn::mirror {
namespace {

using enum FetchOutcome;

TEST(FetchOrderTest, IdlePartitionsDoNotDelayOneThatWasLeftOut) {
  EXPECT_EQ(RotationAfter({kIdle, kIdle, kServed, kIdle, kServed, kLeftOut, kLeftOut}), 5);
}

TEST(FetchOrderTest, ABatchThatDidNotFitComesFirstAlthoughLaterOnesDid) {
  EXPECT_EQ(RotationAfter({kServed, kLeftOut, kServed}), 1);
}

TEST(FetchOrderTest, AnOpenTransactionDoesNotKeepTheFirstPlace) {
  EXPECT_EQ(RotationAfter({kLeftOut, kServed, kLeftOut}), 2);
  EXPECT_EQ(RotationAfter({kLeftOut, kServed, kServed}), 2);
}

TEST(FetchOrderTest, AnEmptyResponseKeepsTheOrder) {
  EXPECT_EQ(RotationAfter({kIdle, kLeftOut}), 0);
}

}  // namespace
}  // namespace cairn::mirror

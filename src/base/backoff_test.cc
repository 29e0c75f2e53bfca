#include "base/backoff.h"

#include <gtest/gtest.h>

namespace cairn::base {
namespace {

TEST(BackoffTest, DoublesUpToTheLimitAndRestartsAfterASuccess) {
  Backoff backoff(100, 500);
  EXPECT_FALSE(backoff.has_failed());
  for (const int64_t pause : {100, 200, 400, 500, 500}) EXPECT_EQ(backoff.Next(), pause);
  EXPECT_TRUE(backoff.has_failed());
  backoff.Reset();
  EXPECT_EQ(backoff.Next(), 100);
  backoff.Saturate();
  EXPECT_EQ(backoff.Next(), 500);
}

TEST(BackoffTest, JitterKeepsAtLeastHalfOfThePause) {
  EXPECT_EQ(WithJitter(100, 0), 50);
  EXPECT_EQ(WithJitter(100, 50), 100);
  EXPECT_EQ(WithJitter(100, 51), 50);
  EXPECT_EQ(WithJitter(0, UINT64_MAX), 0);
}

}  // namespace
}  // namespace cairn::base

#include "mirror/partition_progress.h"

#include <gtest/gtest.h>

namespace cairn::mirror {
namespace {

TEST(PartitionProgressTest, TheLagInTimeStaysSmallWhileABusySourceIsFollowed) {
  PartitionProgress::Values progress;
  progress.Observe({.at_ms = 1000, .source_end = 10});
  progress.Observe({.at_ms = 2000, .source_end = 20});
  progress.Advance(9);
  EXPECT_EQ(progress.complete_at_ms, 0);
  progress.Advance(10);
  EXPECT_EQ(progress.complete_at_ms, 1000) << "although the mirror has never reached the end";
  EXPECT_EQ(progress.lag(), 10U);
  progress.Advance(20);
  progress.Observe({.at_ms = 3000, .source_end = 20});
  EXPECT_EQ(progress.complete_at_ms, 3000);
}

}  // namespace
}  // namespace cairn::mirror

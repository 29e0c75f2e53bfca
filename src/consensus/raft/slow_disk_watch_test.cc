#include "consensus/raft/slow_disk_watch.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace cairn::consensus {
namespace {

class SlowDiskWatchTest : public testing::Test {
 protected:
  // The followers commit an entry at once, and the disk never finishes it. Returns how long it
  // takes until the leader should hand over.
  int64_t Stall(SlowDiskWatch& watch) {
    const int64_t began_ms = now_ms_;
    watch.NoteAppended(Index(1), now_ms_);
    while (watch.Update(Index(), Index(1), mark_, now_ms_) == 0) ++now_ms_;
    return now_ms_ - began_ms;
  }

  SlowDiskWatch watch_;
  SlowDiskMark mark_;
  int64_t now_ms_ = 1'000;
};

TEST_F(SlowDiskWatchTest, TheOtherGroupsOfAMarkedNodeNeedLessEvidence) {
  EXPECT_EQ(Stall(watch_), 350);
  watch_.NoteHandover(mark_, now_ms_);
  SlowDiskWatch other;
  EXPECT_EQ(Stall(other), 100);
}

TEST_F(SlowDiskWatchTest, AFailedHandoverIsRepeatedAfterAPause) {
  Stall(watch_);
  watch_.NoteHandover(mark_, now_ms_);
  EXPECT_EQ(Stall(watch_), 2'000);
}

TEST_F(SlowDiskWatchTest, ANodeThatHasHandedOverGetsNothingBackAtOnce) {
  watch_.NoteAskedBy(NodeId(2), now_ms_);
  EXPECT_TRUE(watch_.HasJustHandedOver(NodeId(2), now_ms_ + 999));
  EXPECT_FALSE(watch_.HasJustHandedOver(NodeId(3), now_ms_));
  EXPECT_FALSE(watch_.HasJustHandedOver(NodeId(2), now_ms_ + 1'000));
}

TEST_F(SlowDiskWatchTest, AStallCountsAtOnceIfTheOthersWereQuick) {
  watch_.NoteWait(SlowDiskWatch::Wait::kWithOthers, 1'000);
  watch_.NoteWait(SlowDiskWatch::Wait::kAlone, 1'001);
  EXPECT_EQ(watch_.StallStartMs(/*progress_ms=*/0, /*peer_stall_ms=*/0, 3'000), 1'004);
  EXPECT_EQ(watch_.StallStartMs(/*progress_ms=*/0, /*peer_stall_ms=*/2'500, 3'000), 3'000);
}

TEST_F(SlowDiskWatchTest, AStallThatTheOthersShareCountsOnlyAfterHalfAMinute) {
  watch_.NoteWait(SlowDiskWatch::Wait::kWithOthers, 1'000);
  EXPECT_EQ(watch_.StallStartMs(/*progress_ms=*/0, /*peer_stall_ms=*/0, 20'000), 20'000);
  EXPECT_EQ(watch_.StallStartMs(/*progress_ms=*/0, /*peer_stall_ms=*/0, 60'000), 29'000);
}

}  // namespace
}  // namespace cairn::consensus

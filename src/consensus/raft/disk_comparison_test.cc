#include "consensus/raft/disk_comparison.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "consensus/raft/cpu_delay.h"

namespace cairn::consensus {
namespace {

class DiskComparisonTest : public testing::Test {
 protected:
  static constexpr NodeId kOther{2};

  void Stall(DiskComparison& disk, int count, int64_t took_ms, int64_t every_ms) {
    for (int i = 0; i < count; ++i) disk.NoteRound(took_ms, now_ms_ += every_ms);
  }
  void Report() { own_.NotePeer(kOther, other_.Own(now_ms_), now_ms_); }

  DiskComparison own_;
  DiskComparison other_;
  int64_t now_ms_ = 1'000'000;
};

TEST_F(DiskComparisonTest, APeerWithoutStallsOrReportsIsBetter) {
  EXPECT_TRUE(own_.IsBetter(kOther, 50, now_ms_));
  Stall(other_, 100, 99, 100);
  Report();
  EXPECT_TRUE(own_.IsBetter(kOther, 50, now_ms_));
  EXPECT_TRUE(own_.HasBetterPeer(now_ms_));
}

TEST_F(DiskComparisonTest, APeerWithTheSameStallsIsBetterOnlyThanALongerOne) {
  Stall(other_, 10, 500, 5'000);
  Stall(own_, 10, 500, 5'000);
  Report();
  EXPECT_FALSE(own_.HasBetterPeer(now_ms_));
  EXPECT_FALSE(own_.IsBetter(kOther, 500, now_ms_));
  EXPECT_TRUE(own_.IsBetter(kOther, 800, now_ms_));
}

TEST_F(DiskComparisonTest, APeerWithoutStallsIsNotBetterIfHalfOfThePeersHaveTheSameJitter) {
  constexpr NodeId kLucky{3};
  Stall(other_, 1, 500, 5'000);
  Report();
  own_.NotePeer(kLucky, {}, now_ms_);
  EXPECT_FALSE(own_.IsBetter(kLucky, 500, now_ms_));
  EXPECT_TRUE(own_.IsBetter(kLucky, 800, now_ms_));

  Stall(other_, 1, 5'000, 5'000);
  Report();
  EXPECT_TRUE(own_.IsBetter(kLucky, 500, now_ms_));
}

TEST_F(DiskComparisonTest, APeerThatStallsMuchLessOftenIsBetter) {
  Stall(other_, 1, 500, 5'000);
  Stall(own_, 10, 500, 1'000);
  Report();
  EXPECT_TRUE(own_.IsBetter(kOther, 300, now_ms_));
  EXPECT_TRUE(own_.HasBetterPeer(now_ms_));
}

TEST_F(DiskComparisonTest, AnOldIncidentExcusesLittleAndIsForgotten) {
  Stall(other_, 1, 20'000, 20'000);
  Report();
  EXPECT_FALSE(own_.IsBetter(kOther, 20'000, now_ms_));
  EXPECT_EQ(own_.BestPeerStallMs(now_ms_), 20'000);

  now_ms_ += 30'000;
  Report();
  EXPECT_TRUE(own_.IsBetter(kOther, 1'600, now_ms_));
  EXPECT_EQ(other_.Own(now_ms_ + 600'000), DiskStalls());
}

TEST_F(DiskComparisonTest, StallsOfSecondsAreUsualOnceTheyRecurOnThisDiskToo) {
  Stall(other_, 1, 2'500, 10'000);
  Stall(own_, 5, 2'500, 2'500);
  now_ms_ += 30'000;
  Report();
  EXPECT_TRUE(own_.IsBetter(kOther, 2'500, now_ms_)) << "that was one incident";
  EXPECT_EQ(own_.BestPeerStallMs(now_ms_), 0);

  Stall(own_, 1, 2'500, 10'000);
  now_ms_ += 30'000;
  Report();
  EXPECT_FALSE(own_.IsBetter(kOther, 2'500, now_ms_));
  EXPECT_TRUE(own_.IsBetter(kOther, 4'000, now_ms_));
  EXPECT_EQ(own_.BestPeerStallMs(now_ms_), 2'500);
}

TEST_F(DiskComparisonTest, AStallIsReportedWhileItLasts) {
  other_.NoteWait(4'000, now_ms_);
  Report();
  EXPECT_EQ(own_.BestPeerStallMs(now_ms_), 4'000);
}

TEST_F(DiskComparisonTest, LagIsExcusedOnlyIfEveryDiskStalls) {
  constexpr NodeId kThird{3};
  Stall(other_, 1, 3'000, 3'000);
  Report();
  EXPECT_EQ(own_.ExcusedLagMs(kOther, now_ms_), 0);

  own_.NoteWait(3'000, now_ms_);
  EXPECT_EQ(own_.ExcusedLagMs(kOther, now_ms_), 9'000);
  EXPECT_EQ(own_.max_excused_lag_ms(), 9'000);

  own_.NotePeer(kThird, {}, now_ms_);
  EXPECT_EQ(own_.ExcusedLagMs(kOther, now_ms_), 0);
  EXPECT_EQ(own_.ExcusedLagMs(kThird, now_ms_), 0);
}

TEST_F(DiskComparisonTest, AStallThatSeveralShardsSeeCountsOnce) {
  for (int shard = 0; shard < 8; ++shard) own_.NoteRound(500, now_ms_);
  EXPECT_EQ(own_.Own(now_ms_).burden_ms, 500);
}

TEST(CpuDelayTest, APauseExcusesLittleAndNotForLong) {
  CpuDelay delay;
  delay.NoteTimer(60'000, 100'000);
  EXPECT_EQ(delay.ExcusedMs(100'500), 600);
  EXPECT_EQ(delay.ExcusedMs(102'000), 0);
}

}  // namespace
}  // namespace cairn::consensus

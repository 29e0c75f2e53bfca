#include "consensus/raft/sync_race.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>

#include "consensus/raft/slow_disk_mark.h"

namespace cairn::consensus {
namespace {

class SyncRaceTest : public testing::Test {
 protected:
  // Appends an entry, and waits for both syncs. Returns the longest lateness.
  int64_t Race(int64_t own_ms, int64_t majority_ms) {
    const Index before = last_;
    race_.NoteAppended(++last_, now_ms_);
    int64_t late_ms = 0;
    for (int64_t ms = 1; ms <= std::max(own_ms, majority_ms); ++ms) {
      late_ms = std::max(late_ms, race_.Update(ms >= own_ms ? last_ : before,
                                               ms >= majority_ms ? last_ : before, ++now_ms_));
    }
    return late_ms;
  }

  SyncRace race_;
  Index last_;
  int64_t now_ms_ = 1'000;
};

TEST_F(SyncRaceTest, LatenessAddsUpUntilTheDiskIsOnTime) {
  EXPECT_EQ(Race(200, 5), 129);
  EXPECT_EQ(Race(200, 5), 259);
  EXPECT_EQ(Race(5, 5), 0);
  EXPECT_EQ(Race(200, 5), 129);
}

TEST_F(SyncRaceTest, EquallySlowDisksAreNotLateEvenAfterOneQuickCommit) {
  for (int i = 0; i < 20; ++i) EXPECT_EQ(Race(800, 400), 0);
  EXPECT_EQ(Race(800, 5), 0);
}

TEST_F(SyncRaceTest, AStallIsSeenAlthoughNoFurtherEntryArrives) {
  race_.NoteAppended(Index(1), 0);
  race_.NoteAppended(Index(2), 1);
  EXPECT_EQ(race_.Update(Index(1), Index(2), 2), 0);
  EXPECT_GT(race_.Update(Index(1), Index(2), 150), 0);
}

TEST_F(SyncRaceTest, APauseOfTheProcessCountsLittle) {
  race_.NoteAppended(Index(1), 0);
  EXPECT_EQ(race_.Update(Index(), Index(1), 2), 0);
  EXPECT_LE(race_.Update(Index(), Index(1), 60'000), 200);
}

TEST(SlowDiskMarkTest, OnlySlowRoundsOfAMarkedDiskRenewIt) {
  SlowDiskMark mark;
  mark.NoteRound(5'000, 10'000);
  EXPECT_FALSE(mark.IsSet(10'000));

  mark.Set(/*allowed_ms=*/100, 20'000);
  mark.NoteRound(200, 25'000);
  mark.NoteRound(50, 34'000);
  EXPECT_TRUE(mark.IsSet(25'000 + SlowDiskMark::kHoldMs - 1));
  EXPECT_FALSE(mark.IsSet(25'000 + SlowDiskMark::kHoldMs));
}

TEST(SlowDiskMarkTest, AMarkThatIsNeededAgainSoonLastsLonger) {
  SlowDiskMark mark;
  mark.Set(/*allowed_ms=*/100, 0);
  mark.Set(/*allowed_ms=*/100, 1);
  EXPECT_FALSE(mark.IsSet(1 + SlowDiskMark::kHoldMs));

  mark.Set(/*allowed_ms=*/100, 30'000);
  EXPECT_TRUE(mark.IsSet(30'000 + 2 * SlowDiskMark::kHoldMs - 1));

  mark.Set(/*allowed_ms=*/100, 500'000);
  EXPECT_FALSE(mark.IsSet(500'000 + SlowDiskMark::kHoldMs));
}

}  // namespace
}  // namespace cairn::consensus

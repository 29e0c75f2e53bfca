#include "backup/tombstone_watch.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "log/log_testing.h"

namespace cairn::backup {
namespace {

constexpr int64_t kTombstoneRetentionMs = 1'000;

// One record at `offset`, after `gap` removed ones.
log::StoredBatch BatchAfterGap(uint64_t offset, uint64_t gap, uint64_t deletions_before) {
  log::StoredBatch stored;
  stored.batch.record_count = 1;
  stored.base_offset = offset;
  stored.removed_before = gap;
  stored.deletions_before = deletions_before;
  return stored;
}

TEST(TombstoneWatchTest, NoticesATombstoneThatWasDroppedDuringThePass) {
  const log::FixedClock clock;
  TombstoneWatch watch(clock, kTombstoneRetentionMs, 0);
  watch.Note(BatchAfterGap(0, 0, 0));
  watch.Note(BatchAfterGap(2, 1, 0));
  EXPECT_FALSE(watch.missed()) << "no tombstone has been dropped";
  watch.Note(BatchAfterGap(4, 1, 5));
  EXPECT_TRUE(watch.missed());
}

// Such a node reports its high watermark from the start.
TEST(TombstoneWatchTest, DistrustsARestartedNodeOnlyWhenThePassIsSlow) {
  log::FixedClock clock;
  TombstoneWatch watch(clock, kTombstoneRetentionMs, 0);
  watch.Note(BatchAfterGap(0, 0, 10));
  watch.Note(BatchAfterGap(2, 1, 10));
  EXPECT_FALSE(watch.missed());
  clock.now_ms += kTombstoneRetentionMs;
  watch.Note(BatchAfterGap(4, 1, 10));
  EXPECT_TRUE(watch.missed());
}

TEST(TombstoneWatchTest, GapsThatAnEarlierPassHasSeenAreSafe) {
  log::FixedClock clock;
  TombstoneWatch watch(clock, kTombstoneRetentionMs, 4);
  watch.Note(BatchAfterGap(0, 0, 10));
  clock.now_ms += kTombstoneRetentionMs;
  watch.Note(BatchAfterGap(4, 3, 10));
  EXPECT_FALSE(watch.missed());
  watch.Note(BatchAfterGap(6, 1, 10));
  EXPECT_TRUE(watch.missed());
  EXPECT_EQ(watch.gaps_end(), 6U);
}

}  // namespace
}  // namespace cairn::backup

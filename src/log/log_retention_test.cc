// What retention removes, and when a segment is followed by another.
#include <algorithm>

#include "base/error_info.h"
#include "log/log_testing.h"

namespace cairn::log {
namespace {

TEST_F(LogTest, RetentionByBytesDeletesWholeOldSegmentsOnly) {
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
  const size_t segments = log_->segment_count();
  ASSERT_TRUE(ApplyRetention({.bytes = 100'000, .ms = -1}, log_->end_offset()).ok());
  EXPECT_LT(log_->segment_count(), segments);
  EXPECT_GE(log_->size_bytes(), 100'000u);
  const Offset start = log_->start_offset();
  EXPECT_GT(start, Offset(0));
  EXPECT_TRUE(Get(start.value()).ok());
  const auto early = log_->Read(start - 1, log_->end_offset(), 1);
  EXPECT_EQ(early.status().code(), absl::StatusCode::kOutOfRange);
  EXPECT_EQ(base::GetErrorInfo(early.status())->metadata.at("log_start"),
            std::to_string(start.value()));
  Reopen();
  EXPECT_EQ(log_->start_offset(), start);
}

TEST_F(LogTest, RetentionNeverPassesTheLimitOrTheActiveSegment) {
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
  ASSERT_TRUE(ApplyRetention({.bytes = 0, .ms = -1}, Offset(100)).ok());
  EXPECT_LE(log_->start_offset(), Offset(100));
  ASSERT_TRUE(ApplyRetention({.bytes = 0, .ms = -1}, log_->end_offset()).ok());
  EXPECT_EQ(log_->segment_count(), 1u);
  EXPECT_TRUE(Get(299).ok());
}

TEST_F(LogTest, RetentionByAgeRollsAnIdleSegmentAndSurvivesAClockStepBack) {
  options_.segment_ms = 1000;
  Reopen();
  ASSERT_TRUE(Append("old").ok());
  clock_.now_ms -= 500'000;
  ASSERT_TRUE(ApplyRetention({.bytes = -1, .ms = 5000}, log_->end_offset()).ok());
  EXPECT_EQ(*Get(0), "old");
  clock_.now_ms += 500'000 + 2000;
  ASSERT_TRUE(ApplyRetention({.bytes = -1, .ms = 5000}, log_->end_offset()).ok());
  EXPECT_EQ(log_->segment_count(), 2u);
  clock_.now_ms += 10'000;
  ASSERT_TRUE(ApplyRetention({.bytes = -1, .ms = 5000}, log_->end_offset()).ok());
  EXPECT_EQ(log_->start_offset(), Offset(1));
  ASSERT_TRUE(Append("new").ok());
  EXPECT_EQ(*Get(1), "new");
}

TEST_F(LogTest, RecordsWithoutTimestampsExpireByTheTimeOfWriting) {
  options_.segment_ms = 1000;
  Reopen();
  const int64_t now_ms = clock_.now_ms.exchange(kNoRecordTimestampMs);
  ASSERT_TRUE(Append("timeless").ok());
  clock_.now_ms = now_ms + 2000;
  ASSERT_TRUE(ApplyRetention({.bytes = -1, .ms = 5000}, log_->end_offset()).ok());
  ASSERT_EQ(log_->segment_count(), 2u);
  EXPECT_EQ(log_->start_offset(), Offset(0));
  clock_.now_ms += 6000;
  ASSERT_TRUE(ApplyRetention({.bytes = -1, .ms = 5000}, log_->end_offset()).ok());
  EXPECT_EQ(log_->start_offset(), Offset(1));
}

TEST_F(LogTest, OldTimestampsDoNotExpireBeforeTheArchivedRecordsThatPrecedeThem) {
  options_.segment_ms = 1000;
  Reopen();
  ASSERT_TRUE(Append("archived").ok());
  clock_.now_ms += 2000;
  ASSERT_TRUE(ApplyRetention({.ms = 1000}, log_->end_offset()).ok());
  ASSERT_EQ(log_->start_offset(), Offset(1));

  const int64_t now_ms = clock_.now_ms.exchange(1);
  ASSERT_TRUE(Append("backfilled").ok());
  const RetentionPolicy policy{.ms = 60'000, .follows_archive = true};
  clock_.now_ms = now_ms + 2000;
  ASSERT_TRUE(ApplyRetention(policy, log_->end_offset()).ok());
  EXPECT_EQ(log_->start_offset(), Offset(1));

  clock_.now_ms += 60'000;
  ASSERT_TRUE(ApplyRetention(policy, log_->end_offset()).ok());
  EXPECT_EQ(log_->start_offset(), Offset(2));
}

TEST_F(LogTest, ALogSmallerThanASegmentLosesItsOldRecords) {
  options_.segment_bytes = 10 << 20;
  Reopen();
  for (int minute = 0; minute < 30; ++minute) {
    ASSERT_TRUE(Append(std::to_string(minute)).ok());
    clock_.now_ms += 60'000;
    ASSERT_TRUE(ApplyRetention({.bytes = -1, .ms = 600'000}, log_->end_offset()).ok());
  }
  EXPECT_FALSE(Get(8).ok());
  EXPECT_EQ(*Get(20), "20") << "it is ten minutes old";
  EXPECT_LE(log_->segment_count(), 3u);
  clock_.now_ms += 700'000;
  ASSERT_TRUE(ApplyRetention({.bytes = -1, .ms = 600'000}, log_->end_offset()).ok());
  EXPECT_EQ(log_->start_offset(), log_->end_offset()) << "nothing is written any more";
}

TEST_F(LogTest, RetentionBelowTheSizeOfASegmentHolds) {
  options_.segment_bytes = 10 << 20;
  Reopen();
  for (int i = 0; i < 1000; ++i) {
    ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
    if (i % 10 != 0) continue;
    ASSERT_TRUE(ApplyRetention({.bytes = 100'000, .ms = -1}, log_->end_offset()).ok());
    ASSERT_LT(log_->size_bytes(), 250'000u);
  }
  EXPECT_GE(log_->size_bytes(), 100'000u);
}

TEST_F(LogTest, RecordsDeletedByAClientAreRemovedFromTheDisk) {
  options_.segment_bytes = 10 << 20;
  Reopen();
  const auto append = [&](int records) {
    for (int i = 0; i < records; ++i) ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
  };
  append(100);
  const auto delete_before = [&](uint64_t offset, uint64_t limit) {
    return ApplyRetention({.deleted_before = Offset(offset)}, Offset(limit));
  };
  ASSERT_TRUE(delete_before(60, 30).ok());
  EXPECT_EQ(log_->start_offset(), Offset(30)) << "what is not committed stays";
  ASSERT_TRUE(delete_before(60, 100).ok());
  EXPECT_EQ(log_->start_offset(), Offset(60));
  EXPECT_FALSE(Get(59).ok());
  EXPECT_TRUE(Get(60).ok());
  append(20);
  ASSERT_TRUE(delete_before(110, 120).ok());
  EXPECT_LT(log_->size_bytes(), 50'000u) << "the first segment has only deleted records";
  Reopen();
  EXPECT_EQ(log_->start_offset(), Offset(110));
  ASSERT_TRUE(delete_before(120, 120).ok());
  EXPECT_EQ(log_->start_offset(), log_->end_offset());
  EXPECT_LT(log_->size_bytes(), 10'000u);
  append(1);
  EXPECT_TRUE(Get(120).ok());
}

// A client that deletes a few records of a large log each time leaves no trail of small files.
TEST_F(LogTest, DeletingRecordByRecordRollsRarely) {
  options_.segment_bytes = 10 << 20;
  Reopen();
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(Append("x").ok());
  for (uint64_t offset = 1; offset <= 200; ++offset) {
    ASSERT_TRUE(ApplyRetention({.deleted_before = Offset(offset)}, Offset(200)).ok());
    ASSERT_TRUE(Append("y").ok());
    ASSERT_LE(log_->segment_count(), 3u) << offset;
  }
}

// What a clock that may be wrong calls old is kept; what takes too much room goes.
TEST_F(LogTest, AClockInDoubtDeletesNothing) {
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(Append(std::string(1000, 'x')).ok());
  clock_.now_ms += 1'000'000;
  clock_.is_right = false;
  ASSERT_TRUE(ApplyRetention({.bytes = -1, .ms = 1'000}, log_->end_offset()).ok());
  EXPECT_EQ(log_->start_offset(), Offset(0));
  ASSERT_TRUE(ApplyRetention({.bytes = 100'000, .ms = 1'000}, log_->end_offset()).ok());
  EXPECT_GT(log_->start_offset(), Offset(0));
  clock_.is_right = true;
  ASSERT_TRUE(ApplyRetention({.bytes = -1, .ms = 1'000}, log_->end_offset()).ok());
  EXPECT_EQ(log_->start_offset(), log_->end_offset());
}

// Entries that take no offset would leave the next segment with the name of the one before: a topic
// that nobody had written to for longer than segment_ms could never be written to again.
TEST_F(LogTest, ASegmentWithoutRecordsIsNotRolled) {
  options_.segment_ms = 1000;
  Reopen();
  const auto append_barriers = [&](size_t bytes) {
    while (bytes > 0) {
      const Entry barrier = MakeControlEntry(EntryKind::kBarrier, std::string(4000, 'c'),
                                             log_->end_index(), term_, log_->end_offset(), 0);
      ASSERT_TRUE(log_->Write({&barrier, 1}).ok());
      bytes -= std::min<size_t>(bytes, barrier.size_bytes());
    }
    ASSERT_TRUE(log_->Sync().ok());
  };
  append_barriers(2 * options_.segment_bytes);
  clock_.now_ms += 2000;
  append_barriers(1);
  ASSERT_TRUE(ApplyRetention({}, log_->end_offset()).ok());
  ASSERT_TRUE(Append("first").ok());
  EXPECT_EQ(log_->segment_count(), 1u);
  clock_.now_ms += 2000;
  append_barriers(1);
  clock_.now_ms += 2000;
  append_barriers(1);
  ASSERT_TRUE(Append("second").ok());
  EXPECT_EQ(StoreBases(), (std::vector<uint64_t>{0, 1}));
  Reopen();
  EXPECT_EQ(*Get(0), "first");
  EXPECT_EQ(*Get(1), "second");
}

}  // namespace
}  // namespace cairn::log

// Runs in segments that compaction has not made: a follower and a repair pack the batches that they
// receive without records.
#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "log/entry_run.h"
#include "log/log_repair_testing.h"
#include "log/log_testing.h"

namespace cairn::log {
namespace {

class LogRunsTest : public LogTest {
 protected:
  static constexpr size_t kEntries = 3'000;

  // Of every 1,000 batches, the last has kept its record.
  LogRunsTest() {
    options_.tail_cache = std::make_shared<TailCache>(1 << 20);
    Reopen();
    for (size_t i = 0; i < kEntries; ++i) {
      Entry entry = Next("value " + std::to_string(i));
      entry.header.index = Index(i + 1);
      entry.header.base_offset = Offset(i);
      entries_.push_back(i % 1'000 == 999 ? entry : Bodiless(Hollowed(entry.header)));
    }
  }

  void WritePacked() {
    ASSERT_TRUE(log_->Write(PackRuns(entries_, Index(kEntries + 1))).ok());
    ASSERT_TRUE(log_->Sync().ok());
  }

  // The log has exactly the first `count` entries.
  void ExpectEntries(size_t count) const {
    ASSERT_EQ(log_->end_index(), Index(count + 1));
    EXPECT_EQ(log_->end_offset(), Offset(count));
    for (size_t at = 0; at < count;) {
      const auto read = log_->ReadByIndex(Index(at + 1), log_->end_index(), 10'000);
      ASSERT_TRUE(read.ok()) << read.status();
      for (Entry entry : *read) {
        entry.header.durable_bytes = 0;
        ASSERT_EQ(entry.header, entries_[at++].header);
      }
    }
  }

  std::vector<Entry> entries_;
};

TEST_F(LogRunsTest, OnlyEntriesBeforeTheLimitArePacked) {
  const std::vector<Entry> packed = PackRuns(entries_, Index(501));
  ASSERT_EQ(packed.size(), kEntries - 499);
  EXPECT_EQ(packed[0].header.end_index(), Index(501));
  EXPECT_EQ(packed[1].header, entries_[500].header);
}

TEST_F(LogRunsTest, PackedEntriesReadBackOneByOneAlsoAfterACrash) {
  WritePacked();
  EXPECT_LT(log_->size_bytes(), 3'000U);
  ExpectEntries(kEntries);
  EXPECT_EQ(*Get(1'999), "value 1999");
  Reopen();
  EXPECT_TRUE(report_.damages.empty());
  ExpectEntries(kEntries);
}

TEST_F(LogRunsTest, ATruncationWithinARunKeepsTheEntriesBeforeIt) {
  WritePacked();
  for (const size_t count : {size_t{2'500}, size_t{2'001}, size_t{1'000}, size_t{1}}) {
    ASSERT_TRUE(log_->TruncateSuffix(Index(count + 1)).ok());
    ExpectEntries(count);
    Reopen();
    EXPECT_TRUE(report_.damages.empty());
    ExpectEntries(count);
  }
  ASSERT_TRUE(Append("next").ok());
  EXPECT_EQ(*Get(1), "next");
}

TEST_F(LogRunsTest, ARepairPacksTheEntriesThatItFetches) {
  env::SimFileSystem disk(1);
  LogOptions options = options_;
  options.directory = "/";
  RecoveryReport report;
  ASSERT_TRUE(Log::Create(disk, clock_, options).ok());
  const auto healthy = Log::Open(disk, clock_, options, report);
  ASSERT_TRUE((*healthy)->Write(entries_).ok());
  WritePacked();
  ASSERT_TRUE(log_->SealBefore(log_->end_offset()).ok());
  std::filesystem::resize_file(StorePath(0), kStoreHeaderBytes);
  Reopen();
  ASSERT_TRUE(log_->damaged());
  ASSERT_TRUE(Repair(*fs_, *log_, **healthy).ok());
  EXPECT_LT(log_->size_bytes(), 5'000U);
  ExpectEntries(kEntries);
}

}  // namespace
}  // namespace cairn::log

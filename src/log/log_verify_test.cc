// Log::Verify: checks entries as the disk holds them.
#include <gtest/gtest.h>

#include <filesystem>
#include <memory>
#include <string>

#include "base/status_macros.h"
#include "base/status_testing.h"
#include "log/log_testing.h"

namespace cairn::log {
namespace {

class LogVerifyTest : public LogTest {
 protected:
  static constexpr int kVerifiedRecords = 20;
  static constexpr size_t kVerifiedRecordBytes = 10'000;

  void SetUp() override {
    options_.tail_cache = std::make_shared<TailCache>(1 << 20);
    Reopen();
    for (int i = 0; i < kVerifiedRecords; ++i) {
      ASSERT_OK(Append(std::string(kVerifiedRecordBytes, 'x')));
    }
    ASSERT_GT(log_->segment_count(), 2U);
  }

  // Returns the intact bytes.
  absl::StatusOr<uint64_t> VerifyAll() const {
    uint64_t bytes = 0;
    for (Index next; next < log_->end_index();) {
      CAIRN_ASSIGN_OR_RETURN(const VerifiedRange range, log_->Verify(next, 25'000));
      next = range.next;
      bytes += range.bytes;
    }
    return bytes;
  }
};

TEST_F(LogVerifyTest, ReadsEveryEntryOnce) {
  EXPECT_EQ(VerifyAll().value(), log_->size_bytes() - log_->segment_count() * kStoreHeaderBytes);
  EXPECT_FALSE(log_->damaged());
}

TEST_F(LogVerifyTest, FindsTheCorruptionOfEachSegmentBehindTheTailCache) {
  for (const uint64_t base : StoreBases()) FlipBit(StorePath(base), 5'000);
  ASSERT_OK(Get(kVerifiedRecords - 1));
  ASSERT_FALSE(log_->damaged());

  ASSERT_OK(VerifyAll());
  EXPECT_EQ(log_->damages().size(), log_->segment_count());
}

TEST_F(LogVerifyTest, FindsASegmentThatWasCutBetweenTwoEntries) {
  const size_t entry_bytes = log_->ReadByIndex(Index(1), Index(2), 1).value().front().size_bytes();
  std::filesystem::resize_file(StorePath(0), kStoreHeaderBytes + 2 * entry_bytes);

  ASSERT_OK(VerifyAll());
  ASSERT_EQ(log_->damages().size(), 1U);
  EXPECT_EQ(log_->damages().front().file, StorePath(0));
}

TEST_F(LogVerifyTest, FailsForADeletedFileThatIsStillOpen) {
  ASSERT_OK(fs_->RemoveFile(StorePath(0)));
  EXPECT_EQ(VerifyAll().status().code(), absl::StatusCode::kNotFound);
}

TEST_F(LogVerifyTest, SkipsWhatRetentionHasRemoved) {
  FlipBit(StorePath(0), 5'000);
  ASSERT_OK(log_->DeletePrefix(Offset(StoreBases().at(1))));
  EXPECT_EQ(VerifyAll().value(), log_->size_bytes() - log_->segment_count() * kStoreHeaderBytes);
  EXPECT_FALSE(log_->damaged());
}

}  // namespace
}  // namespace cairn::log

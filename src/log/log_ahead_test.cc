// Zeros that are written ahead of small entries, so that an fdatasync has no new length to store.
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "log/log_testing.h"

namespace cairn::log {
namespace {

class LogAheadTest : public LogTest {
 protected:
  void SetUp() override {
    OpenOn(disk_);
    ASSERT_TRUE(Append(std::string(40'000, 'x')).ok());
  }

  uint64_t FileBytes() {
    return disk_.Stat(env::JoinPath(options_.directory, StoreFileName(Offset(0))))->size_bytes;
  }

  env::SimFileSystem disk_{1};
};

TEST_F(LogAheadTest, SmallEntriesRarelyMakeTheFileLonger) {
  int longer = 0;
  uint64_t bytes = FileBytes();
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(Append("small").ok());
    if (FileBytes() != bytes) ++longer;
    bytes = FileBytes();
  }
  EXPECT_GE(longer, 1);
  EXPECT_LE(longer, 4);
  EXPECT_EQ(*Get(100), "small");
}

TEST_F(LogAheadTest, LargeEntriesGetNoZeros) {
  const uint64_t before = FileBytes();
  ASSERT_TRUE(Append(std::string(40'000, 'y')).ok());
  EXPECT_LT(FileBytes() - before, 40'200u);
}

TEST_F(LogAheadTest, AClosedLogHasNoZerosAndIsNotScanned) {
  ASSERT_TRUE(Append("small").ok());
  const uint64_t with_zeros = FileBytes();
  ASSERT_TRUE(log_->Close().ok());
  EXPECT_LT(FileBytes(), with_zeros);
  log_ = *Log::Open(disk_, clock_, options_, report_);
  EXPECT_EQ(report_.scanned_bytes, 0u);
  ASSERT_TRUE(Append("more").ok());
  EXPECT_EQ(*Get(2), "more");
}

// This includes a segment with a successor: it is cut only when the successor exists.
TEST_F(LogAheadTest, APowerCutAtAnyWriteLeavesNoDamage) {
  uint64_t acknowledged = 1;
  uint64_t choice = 0;
  uint64_t states = 0;
  disk_.SetMutationHook([&](const env::SimCall& call) {
    for (const env::CrashChoice& crash :
         {env::CrashChoice::DropAll(), env::CrashChoice::KeepAll(), env::CrashChoice::KeepLast(),
          env::CrashChoice::Random(choice++), env::CrashChoice::Random(choice++)}) {
      if (HasFailure()) return;
      const auto image = disk_.CrashImage(crash);
      RecoveryReport report;
      const auto log = Log::Open(*image, clock_, options_, report);
      ASSERT_TRUE(log.ok()) << log.status();
      ASSERT_TRUE(report.damages.empty()) << call.number << ": " << Describe(report.damages[0]);
      ASSERT_GE((*log)->end_offset(), Offset(acknowledged));
      ASSERT_EQ((*log)->Read(Offset(0), (*log)->end_offset(), 1 << 20)->size(),
                (*log)->end_offset().value());
      ++states;
    }
  });
  for (int i = 0; i < 150 && !HasFailure(); ++i) {
    ASSERT_TRUE(Append(std::string(100 + i, 's')).ok());
    ++acknowledged;
  }
  disk_.SetMutationHook(nullptr);
  EXPECT_GT(log_->segment_count(), 1u);
  EXPECT_GT(states, 500u);
}

TEST_F(LogAheadTest, AFullDiskTakesAnEntryThatHasRoomWithoutZeros) {
  disk_.FailCall(disk_.call_count() + 1, env::SimFault::kNoSpace);
  ASSERT_TRUE(Append("small").ok());
  EXPECT_EQ(*Get(1), "small");
}

TEST_F(LogAheadTest, LostEntriesWithZerosInTheirPlaceAreDamage) {
  ASSERT_TRUE(Append("first").ok());
  ASSERT_TRUE(Append("second").ok());
  ASSERT_TRUE(Append("third").ok());
  log_.reset();
  const std::string path = env::JoinPath(options_.directory, StoreFileName(Offset(0)));
  {
    const auto file = *disk_.Open(path, env::OpenMode::kReadWrite);
    const std::string zeros(200, '\0');
    const std::string_view buffers[] = {zeros};
    // Damage from the second entry on: the index says that more was durable.
    ASSERT_TRUE(file->WriteAt(kStoreHeaderBytes + kEntryHeaderBytes + 40'010 + 90, buffers).ok());
    ASSERT_TRUE(file->Sync().ok());
  }
  const auto log = Log::Open(disk_, clock_, options_, report_);
  ASSERT_TRUE(log.ok()) << log.status();
  EXPECT_FALSE(report_.damages.empty());
}

// The seal reached the disk, but the cut of the zeros did not. Recovery removes the empty successor
// and cuts the zeros, after which the seal would fit again and report a missing successor.
TEST_F(LogAheadTest, APowerCutWhileAFailedRollIsUndoneLeavesALogThatOpens) {
  ASSERT_TRUE(Append("small").ok());
  const uint64_t with_zeros = FileBytes();
  ASSERT_TRUE(log_->SealBefore(log_->end_offset()).ok());
  ASSERT_LT(FileBytes(), with_zeros);
  const auto disk = disk_.CrashImage(env::CrashChoice::KeepAll());
  {
    const auto store = disk->Open(env::JoinPath(options_.directory, StoreFileName(Offset(0))),
                                  env::OpenMode::kReadWrite);
    ASSERT_TRUE(store.ok() && (*store)->Truncate(with_zeros).ok() && (*store)->Sync().ok());
  }
  int states = 0;
  disk->SetMutationHook([&](const env::SimCall& /*call*/) {
    for (const auto& choice : {env::CrashChoice::DropAll(), env::CrashChoice::KeepAll()}) {
      const auto image = disk->CrashImage(choice);
      RecoveryReport report;
      const auto log = Log::Open(*image, clock_, options_, report);
      ASSERT_TRUE(log.ok()) << log.status();
      EXPECT_EQ((*log)->end_offset(), Offset(2));
      ++states;
    }
  });
  const auto log = Log::Open(*disk, clock_, options_, report_);
  disk->SetMutationHook(nullptr);
  EXPECT_TRUE(log.ok()) << log.status();
  EXPECT_GT(states, 4);
}

// A crash during a roll leaves the zeros in a segment that has a successor.
TEST_F(LogTest, AFlippedBitInThePaddingOfASealedSegmentIsNoDamage) {
  ASSERT_TRUE(Append("first").ok());
  ASSERT_TRUE(log_->SealBefore(log_->end_offset()).ok());
  ASSERT_TRUE(Append("second").ok());
  const uint64_t end = std::filesystem::file_size(StorePath(0));
  for (const uint64_t byte : {end, end + 2'000, end + 4'095}) {
    std::filesystem::resize_file(StorePath(0), end + 4'096);
    FlipBit(StorePath(0), static_cast<std::streamoff>(byte));
    Reopen();
    EXPECT_FALSE(log_->damaged());
    EXPECT_FALSE(log_->sealed_segments().front()->damaged());
    EXPECT_EQ(std::filesystem::file_size(StorePath(0)), end);
    EXPECT_EQ(*Get(0), "first");
    EXPECT_EQ(*Get(1), "second");
  }
  // The last entry is not padding.
  std::filesystem::resize_file(StorePath(0), end + 4'096);
  FlipBit(StorePath(0), static_cast<std::streamoff>(end - 1));
  Reopen();
  EXPECT_TRUE(log_->damaged());
}

}  // namespace
}  // namespace cairn::log

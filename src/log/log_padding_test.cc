// Zeros after the entries of a store file, as releases before 0.4 wrote them.
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "log/log_testing.h"

namespace cairn::log {
namespace {

class LogPaddingTest : public LogTest {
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

TEST_F(LogPaddingTest, ZerosAfterTheLastEntryAreCutWithoutAReport) {
  const uint64_t end = FileBytes();
  const auto store = disk_.Open(env::JoinPath(options_.directory, StoreFileName(Offset(0))),
                                env::OpenMode::kReadWrite);
  ASSERT_TRUE(store.ok() && (*store)->Truncate(end + 5'000).ok());
  log_ = *Log::Open(disk_, clock_, options_, report_);
  EXPECT_TRUE(report_.damages.empty());
  EXPECT_EQ(report_.torn_bytes, 0u);
  EXPECT_EQ(FileBytes(), end);
  ASSERT_TRUE(Append("more").ok());
  EXPECT_EQ(*Get(1), "more");
}

TEST_F(LogPaddingTest, LostEntriesWithZerosInTheirPlaceAreDamage) {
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
TEST_F(LogPaddingTest, APowerCutWhileAFailedRollIsUndoneLeavesALogThatOpens) {
  ASSERT_TRUE(Append("small").ok());
  const uint64_t with_zeros = FileBytes() + 5'000;
  ASSERT_TRUE(log_->SealBefore(log_->end_offset()).ok());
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

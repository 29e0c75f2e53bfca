#include "env/overlay_file_system.h"

#include <gtest/gtest.h>

#include "env/files.h"
#include "env/sim/sim_file_system.h"
#include "env/sim/sim_random.h"

namespace cairn::env {
namespace {

class OverlayFileSystemTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(CreateDirs(disk_, "/data/log").ok());
    ASSERT_TRUE(ReplaceFile(disk_, "/data/log/file", content_).ok());
    disk_.SetMutationHook([](const SimCall& call) { ADD_FAILURE() << "changed " << call.path; });
  }

  std::string content_ = std::string(20'000, '.');
  SimFileSystem disk_{1};
  const std::unique_ptr<FileSystem> overlay_ = NewOverlayFileSystem(disk_, "/data");
};

TEST_F(OverlayFileSystemTest, AFileReadsAsItWasWrittenAndTruncated) {
  SimRandom random(1);
  const auto file = *overlay_->Open("/data/log/file", OpenMode::kReadWrite);
  for (int step = 0; step < 500; ++step) {
    const size_t at = random.Below(30'000);
    if (step % 5 == 4) {
      ASSERT_TRUE(file->Truncate(at).ok());
      content_.resize(at);
    } else {
      const std::string bytes(1 + random.Below(6'000), static_cast<char>('a' + step % 26));
      const std::string_view buffers[] = {bytes};
      ASSERT_TRUE(file->WriteAt(at, buffers).ok());
      content_.resize(std::max(content_.size(), at + bytes.size()));
      content_.replace(at, bytes.size(), bytes);
    }
    const size_t from = random.Below(content_.size() + 1);
    ASSERT_EQ(*ReadRange(*file, from, 9'000), content_.substr(from, 9'000)) << step;
    ASSERT_EQ(*ReadFile(*overlay_, "/data/log/file", 1 << 20), content_) << step;
  }
}

TEST_F(OverlayFileSystemTest, NamesChangeOnlyInTheOverlay) {
  ASSERT_TRUE(overlay_->Rename("/data/log", "/data/moved").ok());
  EXPECT_TRUE(absl::IsNotFound(overlay_->Stat("/data/log/file").status()));
  EXPECT_EQ(*ReadFile(*overlay_, "/data/moved/file", 1 << 20), content_);
  ASSERT_TRUE(ReplaceFile(*overlay_, "/data/moved/file", "new").ok());
  EXPECT_EQ(*ReadFile(*overlay_, "/data/moved/file", 1 << 20), "new");
  ASSERT_TRUE(RemoveTree(*overlay_, "/data/moved").ok());
  EXPECT_TRUE(overlay_->List("/data")->empty());
  EXPECT_TRUE(absl::IsPermissionDenied(overlay_->CreateDir("/elsewhere")));
}

}  // namespace
}  // namespace cairn::env

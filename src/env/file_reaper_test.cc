#include "env/file_reaper.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "env/temporary_directory_testing.h"

namespace cairn::env {
namespace {

class FileReaperTest : public testing::Test {
 protected:
  FileReaperTest() { std::ofstream(path_) << content_; }

  void Reap() {
    FileReaper reaper({.step_bytes = 4096, .ample_free_bytes = 0, .grace = {}});
    EXPECT_EQ(reaper.Unlink(path_), 0);
    EXPECT_EQ(reaper.Unlink(path_), ENOENT);
    while (reaper.pending() > 0) std::this_thread::yield();
  }

  const TemporaryDirectory directory_;
  const std::string path_ = directory_.Join("segment");
  const std::string content_ = std::string(20'000, 'x');
};

TEST_F(FileReaperTest, RemovesTheNameAtOnceAndClosesTheFileLater) { Reap(); }

TEST_F(FileReaperTest, AReaderKeepsTheWholeFile) {
  std::ifstream reader(path_);
  Reap();
  std::string read;
  reader >> read;
  EXPECT_EQ(read, content_);
}

TEST_F(FileReaperTest, AHardLinkKeepsTheWholeFile) {
  std::filesystem::create_hard_link(path_, directory_.Join("backup"));
  Reap();
  EXPECT_EQ(std::filesystem::file_size(directory_.Join("backup")), content_.size());
}

TEST_F(FileReaperTest, AFullDiskGetsItsSpaceAtOnce) {
  FileReaper reaper(
      {.step_bytes = 4096, .ample_free_bytes = UINT64_MAX, .grace = std::chrono::hours(1)});
  EXPECT_EQ(reaper.Unlink(path_), 0);
  EXPECT_EQ(reaper.pending(), 0u);
}

}  // namespace
}  // namespace cairn::env

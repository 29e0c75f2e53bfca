#include "env/limited_file_system.h"

#include <gtest/gtest.h>

#include <array>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/strings.h"
#include "env/files.h"
#include "env/sim/sim_file_system.h"

namespace cairn::env {
namespace {

constexpr size_t kMaxOpen = 3;

class LimitedFileSystemTest : public testing::Test {
 protected:
  std::unique_ptr<File> Create(const std::string& path) {
    return fs_.Open(path, OpenMode::kCreate).value();
  }
  static absl::Status Write(File& file, std::string_view text) {
    const std::array<std::string_view, 1> buffers = {text};
    return file.WriteAt(0, buffers);
  }
  static std::string Read(const File& file) {
    std::string text(100, '\0');
    const auto got = file.ReadAt(0, {text.data(), text.size()});
    if (!got.ok()) return std::string(got.status().message());
    text.resize(*got);
    return text;
  }
  // Uses others until `file`'s descriptor must have gone to one of them.
  void UseOthers() {
    while (others_.size() < 2 * kMaxOpen) {
      others_.push_back(Create(base::StrCat("/other-", others_.size())));
    }
    for (int round = 0; round < 2; ++round) {
      for (const auto& other : others_) ASSERT_TRUE(Write(*other, "x").ok());
    }
  }

  SimFileSystem disk_{1};
  LimitedFileSystem fs_{disk_, kMaxOpen};
  std::vector<std::unique_ptr<File>> others_;
};

TEST_F(LimitedFileSystemTest, ManyFilesShareFewDescriptors) {
  std::vector<std::unique_ptr<File>> files;
  for (int i = 0; i < 50; ++i) {
    files.push_back(Create(base::StrCat("/", i)));
    ASSERT_TRUE(Write(*files.back(), base::StrCat("file ", i)).ok());
    ASSERT_LE(fs_.open_count(), kMaxOpen);
  }
  for (int i = 0; i < 50; ++i) EXPECT_EQ(Read(*files[i]), base::StrCat("file ", i));
  EXPECT_LE(fs_.open_count(), kMaxOpen);
  files.clear();
  EXPECT_EQ(fs_.open_count(), 0u);
}

TEST_F(LimitedFileSystemTest, SyncsMoreFilesThanMayBeOpen) {
  std::vector<std::unique_ptr<File>> files;
  std::vector<File*> all;
  for (int i = 0; i < 20; ++i) {
    files.push_back(Create(base::StrCat("/", i)));
    all.push_back(files.back().get());
    ASSERT_TRUE(Write(*files.back(), "text").ok());
  }
  ASSERT_TRUE(disk_.SyncDir("/").ok());
  std::vector<absl::Status> results(all.size(), absl::UnknownError("not synced"));
  fs_.SyncAll(all, results);
  for (const absl::Status& result : results) EXPECT_TRUE(result.ok()) << result;
  const auto after = disk_.CrashImage(CrashChoice::DropAll());
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(ReadFile(*after, base::StrCat("/", i), 100).value_or("lost"), "text");
  }
}

TEST_F(LimitedFileSystemTest, GivesUpItsOwnDescriptorsWhenTheProcessHasNoneLeft) {
  const auto first = Create("/first");
  const auto second = Create("/second");
  disk_.FailNext(SimOp::kCreate, "/third", SimFault::kNoDescriptor, 2);
  const auto third = Create("/third");
  EXPECT_EQ(fs_.open_count(), 1u);
  EXPECT_EQ(Read(*first), "");
}

TEST_F(LimitedFileSystemTest, ASyncThatFailedBehindTheBackOfTheUserIsTold) {
  const auto file = Create("/f");
  ASSERT_TRUE(Write(*file, "text").ok());
  disk_.SetFaultInjector([](const SimCall& call) {
    return call.op == SimOp::kSync && call.path == "/f" ? SimFault::kIoError : SimFault::kNone;
  });
  UseOthers();
  disk_.SetFaultInjector(nullptr);
  EXPECT_FALSE(file->Sync().ok());
  EXPECT_FALSE(file->Sync().ok());  // nothing that was written since makes up for it
}

TEST_F(LimitedFileSystemTest, OtherThreadsContinueWhileAFileIsSyncedToBeClosed) {
  int syncs = 0;
  disk_.SetMutationHook([&](const SimCall& call) {
    if (call.op != SimOp::kSync) return;
    ++syncs;
    std::thread([this] { EXPECT_LT(fs_.open_count(), kMaxOpen); }).join();
  });
  UseOthers();
  EXPECT_GT(syncs, 0);
}

TEST_F(LimitedFileSystemTest, ARemovedFileStaysReadableForItsUser) {
  const auto file = Create("/f");
  ASSERT_TRUE(Write(*file, "text").ok());
  UseOthers();
  ASSERT_TRUE(fs_.RemoveFile("/f").ok());
  UseOthers();
  EXPECT_EQ(Read(*file), "text");
  EXPECT_TRUE(absl::IsNotFound(fs_.Stat("/f").status()));
}

TEST_F(LimitedFileSystemTest, FilesAreFoundWhereTheyWereMovedAndReplacedOnesStay) {
  ASSERT_TRUE(fs_.CreateDir("/a").ok());
  const auto inside = Create("/a/f");
  const auto fresh = Create("/fresh");
  const auto old = Create("/old");
  ASSERT_TRUE(Write(*inside, "inside").ok());
  ASSERT_TRUE(Write(*fresh, "fresh").ok());
  ASSERT_TRUE(Write(*old, "old").ok());
  UseOthers();
  ASSERT_TRUE(fs_.Rename("/a", "/b").ok());
  ASSERT_TRUE(fs_.Rename("/fresh", "/old").ok());
  UseOthers();
  EXPECT_EQ(Read(*inside), "inside");
  EXPECT_EQ(Read(*fresh), "fresh");
  EXPECT_EQ(Read(*old), "old");
}

}  // namespace
}  // namespace cairn::env

#include "env/object_store.h"

#include <chrono>
#include <filesystem>
#include <thread>

#include "env/directory_store.h"
#include "env/event_loop.h"
#include "env/files.h"
#include "env/object_store_testing.h"
#include "env/posix.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_object_store.h"
#include "env/temporary_directory_testing.h"
#include "env/waiting.h"

namespace cairn::env {
namespace {

class SimulatedStore : public StoreUnderTest {
 public:
  ObjectStore& store() override { return store_; }
  void Await(const std::function<bool()>& done) override {
    while (!done()) executor_.RunFor(1'000'000);
  }

 private:
  SimClock clock_;
  SimExecutor executor_{clock_};
  SimObjectStore store_{executor_};
};

class StoreInADirectory : public StoreUnderTest {
 public:
  ObjectStore& store() override { return store_; }
  void Await(const std::function<bool()>& done) override {
    while (!done()) std::this_thread::sleep_for(std::chrono::microseconds(100));
  }

 private:
  TemporaryDirectory directory_;
  EventLoop loop_{"store"};
  DirectoryStore store_{directory_.Join("archive"), loop_, SystemRandom()};
};

INSTANTIATE_TEST_SUITE_P(
    Stores, ObjectStoreTest,
    testing::Values(
        StoreFactory{"Simulated", [](std::string&) { return std::make_unique<SimulatedStore>(); }},
        StoreFactory{"Directory",
                     [](std::string&) { return std::make_unique<StoreInADirectory>(); }}),
    [](const auto& tested) { return tested.param.name; });

TEST(DirectoryStoreTest, WhileItsDiskIsNotMountedNothingIsWrittenAndNothingIsMissing) {
  const TemporaryDirectory directory;
  const std::string point = directory.Join("disk");
  const auto fs = NewPosixFileSystem();
  ASSERT_TRUE(
      ReplaceFile(*fs, directory.Join("fstab"), "UUID=1 " + point + " ext4 nofail 0 2\n").ok());
  EventLoop loop("store");
  DirectoryStore store(point + "/backup", loop, SystemRandom(), {.fstab = directory.Join("fstab")});
  const auto put = Await<absl::StatusOr<PutResult>>(
      [&](auto done) { store.Put("a", {}, PutMode::kCreate, std::move(done)); });
  EXPECT_THAT(put.status().message(),
              testing::HasSubstr("the disk of " + point + " is not mounted"));
  const auto listed = Await<absl::StatusOr<std::vector<ObjectInfo>>>(
      [&](auto done) { store.List("", "", 1, std::move(done)); });
  EXPECT_TRUE(absl::IsFailedPrecondition(listed.status()));
  EXPECT_TRUE(absl::IsNotFound(fs->Stat(point).status()));
}

TEST(DirectoryStoreTest, ALinkedDirectoryIsListedAndADanglingLinkIsAnError) {
  const TemporaryDirectory directory;
  const auto fs = NewPosixFileSystem();
  ASSERT_TRUE(fs->CreateDir(directory.Join("backup")).ok());
  std::filesystem::create_directory_symlink(directory.Join("disk"), directory.Join("backup/topic"));
  EventLoop loop("store");
  DirectoryStore store(directory.Join("backup"), loop, SystemRandom());
  EXPECT_TRUE(absl::IsUnavailable(ListObjects(store, "topic/", "").status()));
  ASSERT_TRUE(fs->CreateDir(directory.Join("disk")).ok());
  ASSERT_TRUE(ReplaceFile(*fs, directory.Join("disk/object"), "x").ok());
  EXPECT_EQ(ListObjects(store, "topic/", "")->size(), 1U);
}

}  // namespace
}  // namespace cairn::env

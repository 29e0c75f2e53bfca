#include "env/key_value_store.h"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "env/files.h"
#include "env/lmdb_store.h"
#include "env/posix.h"
#include "env/sim/sim_key_value_store.h"
#include "env/temporary_directory_testing.h"

namespace {

// What stands between liblmdb and the kernel in this program.
std::atomic<bool> fail_first_pages{false};
std::atomic<int> synced_directories{0};

}  // namespace

extern "C" ssize_t pwrite(int file, const void* bytes, size_t size, off_t position) {
  constexpr off_t kFirstPagesBytes = 2 * 4096;
  if (fail_first_pages && position < kFirstPagesBytes) {
    errno = EIO;
    return -1;
  }
  return syscall(SYS_pwrite64, file, bytes, size, position);
}
extern "C" int fsync(int file) {
  struct stat info {};
  if (fstat(file, &info) == 0 && S_ISDIR(info.st_mode)) ++synced_directories;
  return static_cast<int>(syscall(SYS_fsync, file));
}

namespace cairn::env {
namespace {

using Change = KeyValueStore::Change;
using Pairs = std::map<std::string, std::string>;

Pairs All(const KeyValueStore& store, std::string_view prefix = "") {
  Pairs pairs;
  EXPECT_TRUE(store
                  .ForEach(prefix, [&](std::string_view key,
                                       std::string_view value) { pairs.emplace(key, value); })
                  .ok());
  return pairs;
}

// What holds for both.
class KeyValueStoreTest : public ::testing::TestWithParam<bool> {
 protected:
  KeyValueStoreTest() {
    if (GetParam()) {
      auto opened = OpenLmdbStore(directory_.path());
      EXPECT_TRUE(opened.ok()) << opened.status();
      store_ = *std::move(opened);
    } else {
      store_ = std::make_unique<SimKeyValueStore>();
    }
  }

  TemporaryDirectory directory_;
  std::unique_ptr<KeyValueStore> store_;
};

TEST_P(KeyValueStoreTest, AppliesChangesInOrder) {
  EXPECT_TRUE(All(*store_).empty());
  ASSERT_TRUE(store_->Apply(std::vector<Change>{{"a", "1"}, {"b", "2"}, {"a", "3"}}).ok());
  EXPECT_EQ(All(*store_), (Pairs{{"a", "3"}, {"b", "2"}}));
  ASSERT_TRUE(store_->Apply(std::vector<Change>{{"a", std::nullopt}, {"none", std::nullopt}}).ok());
  EXPECT_EQ(All(*store_), (Pairs{{"b", "2"}}));
}

TEST_P(KeyValueStoreTest, VisitsAPrefixInTheOrderOfTheKeys) {
  ASSERT_TRUE(
      store_->Apply(std::vector<Change>{{"g2", ""}, {"g1/b", "y"}, {"g1/a", "x"}, {"g", "z"}})
          .ok());
  std::vector<std::string> keys;
  ASSERT_TRUE(
      store_
          ->ForEach("g1/", [&](std::string_view key, std::string_view) { keys.emplace_back(key); })
          .ok());
  EXPECT_EQ(keys, (std::vector<std::string>{"g1/a", "g1/b"}));
}

TEST_P(KeyValueStoreTest, TakesChangesFromManyThreads) {
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&, t] {
      for (int i = 0; i < 20; ++i) {
        const std::string key = std::to_string(t) + "/" + std::to_string(i);
        EXPECT_TRUE(store_->Apply(std::vector<Change>{{key, "v"}}).ok());
      }
    });
  }
  for (auto& thread : threads) thread.join();
  EXPECT_EQ(All(*store_).size(), 80u);
}

INSTANTIATE_TEST_SUITE_P(Both, KeyValueStoreTest, ::testing::Bool(),
                         [](const auto& p) { return p.param ? "Lmdb" : "Sim"; });

TEST(LmdbStoreTest, KeepsWhatWasAppliedWhenOpenedAgain) {
  TemporaryDirectory directory;
  ASSERT_TRUE((*OpenLmdbStore(directory.path()))->Apply(std::vector<Change>{{"k", "v"}}).ok());
  auto again = OpenLmdbStore(directory.path());
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(All(**again), (Pairs{{"k", "v"}}));
}

TEST(LmdbStoreTest, GoesOnAfterTheDiskRefusedItsFirstPages) {
  TemporaryDirectory directory;
  const auto store = *OpenLmdbStore(directory.path());
  ASSERT_TRUE(store->Apply(std::vector<Change>{{"a", "1"}}).ok());
  fail_first_pages = true;
  EXPECT_FALSE(store->Apply(std::vector<Change>{{"b", "2"}}).ok());
  EXPECT_FALSE(store->Apply(std::vector<Change>{{"b", "2"}}).ok());
  EXPECT_EQ(All(*store), (Pairs{{"a", "1"}}));
  fail_first_pages = false;
  ASSERT_TRUE(store->Apply(std::vector<Change>{{"c", "3"}}).ok());
  EXPECT_EQ(All(*store), (Pairs{{"a", "1"}, {"c", "3"}}));
}

TEST(LmdbStoreTest, ANewStoreHasADurableName) {
  TemporaryDirectory directory;
  const int before = synced_directories;
  ASSERT_TRUE(OpenLmdbStore(directory.path()).ok());
  EXPECT_GT(synced_directories, before);
}

TEST(LmdbStoreTest, RefusesAFileThatIsNoStore) {
  TemporaryDirectory directory;
  std::ofstream(directory.Join("data.mdb")) << std::string(8192, 'x');
  const auto opened = OpenLmdbStore(directory.path());
  EXPECT_EQ(opened.status().code(), absl::StatusCode::kDataLoss) << opened.status();
}

TEST(LmdbStoreTest, AFileThatLostItsEndIsCompleteOrRefused) {
  TemporaryDirectory directory;
  auto store = *OpenLmdbStore(directory.path());
  for (int round = 0; round < 6; ++round) {
    std::vector<Change> changes;
    for (int i = 0; i < 200; ++i) {
      changes.push_back({std::to_string(i * 7 + round), std::string(30, 'v')});
      if (i % 3 == 0) changes.push_back({std::to_string(i * 7 + round - 1), std::nullopt});
    }
    ASSERT_TRUE(store->Apply(changes).ok());
  }
  const Pairs all = All(*store);
  store.reset();
  EXPECT_EQ(All(**CopyLmdbStore(directory.path())), all);
  const std::string whole = *ReadFile(*NewPosixFileSystem(), directory.Join("data.mdb"), 1 << 30);
  for (size_t kept = 1024; kept < whole.size(); kept += 1024) {
    for (const size_t zeros : {size_t{0}, whole.size() - kept}) {
      std::ofstream(directory.Join("data.mdb")) << whole.substr(0, kept) << std::string(zeros, 0);
      const auto opened = OpenLmdbStore(directory.path());
      ASSERT_TRUE(opened.ok() ? All(**opened) == all : absl::IsDataLoss(opened.status())) << kept;
    }
  }
}

TEST(SimKeyValueStoreTest, AFailedApplyKeepsNothing) {
  SimKeyValueStore store;
  store.SetFailure(absl::InternalError("no disk"));
  EXPECT_FALSE(store.Apply(std::vector<Change>{{"k", "v"}}).ok());
  store.SetFailure(absl::OkStatus());
  EXPECT_TRUE(All(store).empty());
}

}  // namespace
}  // namespace cairn::env

// A topic of which the disk keeps a little and the archive all: every client reads it from its
// beginning, and sees no difference.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "cairn/admin.h"
#include "process/await.h"
#include "process/cluster_process.h"
#include "process/server_process.h"

namespace cairn::testing {
namespace {

using ::testing::HasSubstr;

constexpr int kLines = 40'000;

class TiersTest : public ::testing::Test {
 protected:
  TiersTest() {
    Start();
    Run({"topic", "create", "orders", "--segment-bytes", "65536", "--local-retention-bytes", "0B"});
    for (int i = 0; i < kLines; ++i) lines_ += "order number " + std::to_string(i) + "\n";
  }

  void Start() {
    server_.Start({}, {"--archive-url", "file://" + archive_, "--archive-delay-ms", "100",
                       "--retention-interval-ms", "100"});
  }
  std::string Run(std::vector<std::string> arguments, const std::string& input = "") const {
    arguments.insert(arguments.end(), {"--addr", server_.address()});
    const auto done = RunCommand(Cairn(std::move(arguments)), input);
    EXPECT_EQ(done.exit_code, 0) << done.err;
    return done.out;
  }
  void Produce(const std::string& lines) const {
    Run({"produce", "orders", "--batch-bytes", "8192"}, lines);
  }
  std::vector<std::string> StoresOnDisk() const {
    std::vector<std::string> stores;
    for (const auto& file :
         std::filesystem::recursive_directory_iterator(server_.data_dir() + "/topics")) {
      const std::string path = file.path().string();
      if (path.contains("/orders~") && path.ends_with(".store")) {
        stores.push_back(path);
      }
    }
    return stores;
  }
  void AwaitTrimmed() const {
    ASSERT_TRUE(Await([&] { return StoresOnDisk().size() == 1; }, std::chrono::minutes(1)))
        << StoresOnDisk().size() << server_.events();
  }

  // Whether the metric, which has no labels, is more than 0.
  bool IsCounted(const std::string& metric) {
    const auto scrape = RunCommand({"curl", "-sS", "http://" + server_.address() + "/metrics"});
    const std::string line = "\n" + metric + " ";
    const size_t at = scrape.out.find(line);
    return at != std::string::npos && scrape.out[at + line.size()] != '0';
  }

  const ScratchDir scratch_;
  const std::string archive_ = scratch_ / "archive";
  ServerProcess server_{scratch_ / "data"};
  std::string lines_;
};

TEST_F(TiersTest, WhatTheDiskHasNoMoreIsReadAsBefore) {
  Produce(lines_);
  AwaitTrimmed();
  EXPECT_EQ(Run({"consume", "orders"}), lines_);
  EXPECT_EQ(Run({"consume", "orders", "--from", "12345", "--count", "2"}),
            "order number 12345\norder number 12346\n");
  EXPECT_THAT(Run({"topic", "describe", "orders"}), HasSubstr("offsets [0, 40000)"));
  for (const std::string metric :
       {"cairn_archive_read_bytes_total", "cairn_archive_cache_hits_total",
        "cairn_archive_cache_misses_total"}) {
    EXPECT_TRUE(Await([&] { return IsCounted(metric); })) << metric;
  }

  // Behind a restart it has to be found out anew where the log begins.
  server_.Kill();
  Start();
  Produce("and one more\n");
  EXPECT_THAT(
      RunCommand({"curl", "-sS",
                  "http://" + server_.address() + "/records.json?topic=orders&offset=earliest"})
          .out,
      HasSubstr("order number 0"));
  EXPECT_EQ(Run({"consume", "orders"}), lines_ + "and one more\n");
}

TEST_F(TiersTest, RecordsAreFoundByTheirTime) {
  std::string records;
  for (int i = 0; i < kLines; ++i) {
    records += R"({"timestamp_ms":)" + std::to_string(1'600'000'000'000 + i) + R"(,"value":"v)" +
               std::to_string(i) + "\"}\n";
  }
  Run({"produce", "orders", "--jsonl", "--batch-bytes", "8192"}, records);
  AwaitTrimmed();
  EXPECT_EQ(Run({"consume", "orders", "--from", "1600000010000ms", "--count", "1"}), "v10000\n");
}

TEST_F(TiersTest, WhoeverFollowsFromTheBeginningReachesTheEnd) {
  Produce(lines_);
  AwaitTrimmed();
  const std::string more = "the last one\n";
  Produce(more);
  EXPECT_EQ(Run({"consume", "orders", "--follow", "--count", std::to_string(kLines + 1)}),
            lines_ + more);
}

class ArchiveCommandsTest : public TiersTest {
 protected:
  // Records wait for an hour, unless they are told not to.
  ArchiveCommandsTest() {
    server_.Kill();
    server_.Start({}, {"--archive-url", "file://" + archive_, "--archive-delay-ms", "3600000"});
  }
  std::vector<std::string> Objects() const {
    std::vector<std::string> objects;
    for (const auto& file : std::filesystem::recursive_directory_iterator(archive_)) {
      const std::string path = file.path().string();
      if (path.contains("/topics/orders~") && file.is_regular_file()) {
        objects.push_back(path);
      }
    }
    std::ranges::sort(objects);
    return objects;
  }
  int Verify() const {
    return RunCommand(Cairn({"archive", "verify", "orders", "--deep", "--archive-url",
                             "file://" + archive_}))
        .exit_code;
  }
};

TEST_F(ArchiveCommandsTest, AFlushArchivesAtOnceWhatIsThere) {
  Produce("one\ntwo\n");
  Run({"archive", "flush", "orders"});
  Produce("three\n");
  EXPECT_TRUE(Await([&] {
    return Run({"archive", "status", "orders"}).find("archived to offset 2 of 3") !=
           std::string::npos;
  })) << Run({"archive", "status"});
  EXPECT_THAT(Run({"archive", "flush"}), HasSubstr("archived all committed records"));
  EXPECT_THAT(Run({"archive", "status", "orders"}), HasSubstr("archived to offset 3 of 3"));
  EXPECT_EQ(Objects().size(), 2u);
}

TEST_F(ArchiveCommandsTest, ObjectsThatAreDamagedOrLostAreWrittenAnew) {
  for (const char* lines : {"one\n", "two\nthree\n", "four\n"}) {
    Produce(lines);
    Run({"archive", "flush", "orders"});
  }
  const std::vector<std::string> objects = Objects();
  ASSERT_EQ(objects.size(), 3u);
  EXPECT_EQ(Verify(), 0);
  std::filesystem::remove(objects[1]);
  EXPECT_NE(Verify(), 0);
  Run({"archive", "repair", "orders", "0", "1"});
  EXPECT_EQ(Verify(), 0);
  for (const auto& [object, offset] : {std::pair{objects[0], "0"}, {objects[2], "3"}}) {
    std::filesystem::resize_file(object, std::filesystem::file_size(object) - 1);
    EXPECT_NE(Verify(), 0);
    Run({"archive", "repair", "orders", "0", offset});
    EXPECT_EQ(Verify(), 0);
  }
  Produce("five\n");
  Run({"archive", "flush", "orders"});
  EXPECT_EQ(Verify(), 0);
  const auto refused =
      RunCommand(Cairn({"archive", "repair", "orders", "0", "2", "--addr", server_.address()}));
  EXPECT_EQ(refused.exit_code, 1);
  EXPECT_THAT(refused.err, HasSubstr("no object begins at offset 2"));
}

// As a rule of a bucket does it that removes objects by their age.
TEST_F(ArchiveCommandsTest, ABeginningThatSomebodyElseRemovedIsReportedUntilItIsAccepted) {
  for (const char* lines : {"one\n", "two\n", "three\n"}) {
    Produce(lines);
    Run({"archive", "flush", "orders"});
  }
  // The node notes where the archive begins.
  ASSERT_TRUE(Await([&] {
    return Run({"archive", "status", "orders", "--output", "json"}).find("\"archived_start\":0") !=
           std::string::npos;
  }));
  server_.Kill();
  std::filesystem::remove(Objects().front());
  const auto verified =
      RunCommand(Cairn({"archive", "verify", "orders", "--archive-url", "file://" + archive_}));
  EXPECT_EQ(verified.exit_code, 1);
  EXPECT_THAT(verified.out, HasSubstr("the records from offset 0 on are missing"));
  Start();
  EXPECT_TRUE(Await([&] {
    return Run({"cluster", "why"}).find("orders/0: from offset 0 to 1") != std::string::npos;
  })) << Run({"cluster", "why"});
  EXPECT_THAT(Run({"archive", "status", "orders"}), HasSubstr("has lost the oldest records"));
  EXPECT_THAT(
      RunCommand(Cairn({"archive", "accept", "orders", "--archive-url", "file://" + archive_})).out,
      HasSubstr("orders/0 begins at offset 1"));
  EXPECT_EQ(Verify(), 0);
}

TEST_F(ArchiveCommandsTest, WhereNobodyHasArchivedNothingIsWhole) {
  const auto verify = [&](const std::string& url, const std::string& topic) {
    return RunCommand(Cairn({"archive", "verify", topic, "--archive-url", url}));
  };
  const auto nowhere = verify("file://" + archive_ + "-mistyped", "orders");
  EXPECT_EQ(nowhere.exit_code, 1);
  EXPECT_THAT(nowhere.err, HasSubstr("no archive or backup found"));
  Run({"archive", "flush"});
  const auto unknown = verify("file://" + archive_, "odrers");
  EXPECT_EQ(unknown.exit_code, 1);
  EXPECT_THAT(unknown.err, HasSubstr("has a topic 'odrers'"));
  const auto empty = verify("file://" + archive_, "orders");
  EXPECT_EQ(empty.exit_code, 0) << empty.err;
  EXPECT_THAT(empty.out, HasSubstr("There are no records yet."));
}

// A reader that began later would skip years without a word.
TEST_F(TiersTest, WithoutItsArchiveATopicHasNoBeginning) {
  Produce(lines_);
  AwaitTrimmed();
  server_.Kill();
  std::filesystem::rename(archive_, archive_ + "-away");
  std::filesystem::create_symlink("/proc/1/nothing", archive_);
  Start();
  const auto consumed =
      RunCommand(Cairn({"consume", "orders", "--timeout", "3", "--addr", server_.address()}));
  EXPECT_NE(consumed.exit_code, 0) << consumed.out.substr(0, 100);
  EXPECT_EQ(consumed.out, "");
  // What is on disk goes on.
  Produce("still here\n");
  EXPECT_EQ(Run({"consume", "orders", "--from", std::to_string(kLines)}), "still here\n");
}

TEST(TieredClusterTest, AReplacementLoadsArchivedRecordsFromTheStore) {
  constexpr size_t kBytes = 16 << 20;
  const ScratchDir scratch;
  const std::vector<std::string> flags = {"--archive-url", "file://" + (scratch / "archive")};
  ClusterProcess cluster({.flags = {flags, flags, flags}});
  ASSERT_NO_FATAL_FAILURE(cluster.Start());
  const auto run = [&](std::vector<std::string> arguments, const std::string& input = "") {
    arguments.insert(arguments.end(), {"--addr", cluster.node(0).address()});
    const auto done = RunCommand(Cairn(std::move(arguments)), input);
    EXPECT_EQ(done.exit_code, 0) << done.err;
    return done.out;
  };
  const auto sent = [&] {
    return cluster.node(0).Metric("cairn_raft_sent_bytes_total") +
           cluster.node(1).Metric("cairn_raft_sent_bytes_total");
  };
  const auto settled = [&] {
    const auto why = RunCommand(Cairn({"cluster", "why", "--addr", cluster.node(0).address()}));
    return why.out.contains("all is as it should be");
  };
  // The default topic is led by the first node, which stays.
  ASSERT_TRUE(Await(settled));
  run({"produce", "default", "--raw", "65536"}, std::string(kBytes, 'x'));
  run({"archive", "flush"});
  const double before = sent();
  EXPECT_GE(before, kBytes);

  cluster.Kill(2);
  cluster.Wipe(2);
  cluster.Restart(2);
  EXPECT_TRUE(Await(
      [&] { return cluster.node(2).Metric("cairn_raft_archive_loaded_bytes_total") >= kBytes; },
      std::chrono::minutes(2)));
  EXPECT_LT(sent() - before, kBytes / 10);
}

}  // namespace
}  // namespace cairn::testing

// Data that earlier releases wrote is opened whole, and reads as it did then.
//
// data-format-2.tar.xz holds data directories of format 2: `one` of a node alone; `a`, `b` and `c`
// of a cluster; and beside them what `cairn consume TOPIC --format json` printed at the time.
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <sstream>
#include <string>
#include <vector>

#include "process/await.h"
#include "process/child_process.h"
#include "process/server_process.h"

namespace cairn::testing {
namespace {

// Sorted: a reader of several partitions gets them in any order among each other. Each line says
// its partition and offset.
std::vector<std::string> SortedLines(const std::string& text) {
  std::vector<std::string> lines;
  std::istringstream stream(text);
  for (std::string line; std::getline(stream, line);) lines.push_back(line);
  std::sort(lines.begin(), lines.end());
  return lines;
}

class StoredFormatsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    const std::string sample = FORMATS_DIRECTORY "/data-format-2.tar.xz";
    const FinishedProcess done = RunCommand({"tar", "-xJf", sample, "-C", data_.path()});
    ASSERT_EQ(done.exit_code, 0) << done.err;
  }

  // `prefix` names the files with what each topic held. A node that has just started does not know
  // yet how far the logs are committed, and shows less until it does.
  void ExpectAllTopics(const std::string& prefix, const std::string& address) {
    for (const std::string topic : {"default", "plain", "zstd", "lz4"}) {
      std::string name = prefix;
      name.append(".").append(topic).append(".jsonl");
      const auto then = SortedLines(ReadWholeFile(data_ / name));
      ASSERT_FALSE(then.empty()) << topic;
      std::vector<std::string> now;
      ASSERT_TRUE(Await([&] {
        now = SortedLines(
            RunCommand(Cairn({"consume", topic, "--format", "json", "--addr", address})).out);
        return now.size() >= then.size();
      })) << topic
          << " at " << address << " has " << now.size() << " of " << then.size() << " records";
      EXPECT_EQ(now.size(), then.size()) << topic;
      for (size_t i = 0; i < then.size(); ++i) ASSERT_EQ(now[i], then[i]) << topic;
    }
  }

  void ExpectIntact(const std::string& directory) {
    const FinishedProcess verified = RunCommand(Cairn({"log", "verify", data_ / directory}));
    EXPECT_EQ(verified.exit_code, 0) << verified.out << verified.err;
  }

  const ScratchDir data_;
};

TEST_F(StoredFormatsTest, ANodeAloneReadsWhatFormat2Holds) {
  ServerProcess server(data_ / "one");
  ASSERT_NO_FATAL_FAILURE(server.Start({}, {"--node-name", "one"}));
  ExpectAllTopics("one", server.address());
  server.Signal(SIGTERM);
  EXPECT_EQ(server.Wait(), 0) << server.events();
  ExpectIntact("one");
}

// At the addresses that they had, which the cluster knows them by.
TEST_F(StoredFormatsTest, AClusterOfThreeReadsWhatFormat2Holds) {
  ServerProcess a(data_ / "a", "127.0.0.1:29410");
  ServerProcess b(data_ / "b", "127.0.0.1:29412");
  ServerProcess c(data_ / "c", "127.0.0.1:29414");
  ASSERT_NO_FATAL_FAILURE(a.Start({}, {"--node-name", "a", "--bind-addr", "127.0.0.1:29411"}));
  ASSERT_NO_FATAL_FAILURE(b.Start({}, {"--node-name", "b", "--bind-addr", "127.0.0.1:29413",
                                       "--start-join-addrs", "127.0.0.1:29411"}));
  ASSERT_NO_FATAL_FAILURE(c.Start({}, {"--node-name", "c", "--bind-addr", "127.0.0.1:29415",
                                       "--start-join-addrs", "127.0.0.1:29411"}));
  for (const ServerProcess* node : {&a, &b, &c}) ExpectAllTopics("three", node->address());
  for (ServerProcess* node : {&a, &b, &c}) node->Kill();
  for (const char* directory : {"a", "b", "c"}) ExpectIntact(directory);
}

}  // namespace
}  // namespace cairn::testing

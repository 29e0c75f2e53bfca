// A full disk: writes are refused in words, reads go on, and it recovers by itself when there is
// room again.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "cairn/admin.h"
#include "cairn/error.h"
#include "cairn/producer.h"
#include "env/raw_client_testing.h"
#include "process/numbered_records.h"
#include "process/returning_nodes.h"
#include "process/server_process.h"
#include "process/small_disk.h"

namespace cairn::testing {
namespace {

constexpr size_t kDiskBytes = 24 << 20;

std::string Health(const ServerProcess& server) {
  env::RawClient client(server.address());
  client.Send("GET /readyz?verbose HTTP/1.0\r\nHost: x\r\n\r\n");
  return client.ReceiveAll();
}

TEST(DiskFullTest, RefusesWritesServesReadsAndRecovers) {
  const ScratchDir scratch;
  const SmallDisk disk(scratch / "disk", kDiskBytes);
  if (!disk.mounted()) GTEST_SKIP() << "mounting a tmpfs needs root";
  // What takes the space away, later.
  WriteWholeFile(scratch / "disk/ballast", std::string(8 << 20, 'x'));
  ServerProcess server(scratch / "disk/data");
  server.Start();
  ASSERT_TRUE(Admin(server.NewClient())
                  .CreateTopic({.name = "t", .settings = {.segment_bytes = 1 << 20}})
                  .ok());

  Acknowledgements acknowledged;
  auto producer = Producer::Create(
      server.NewClient(),
      {.topic = "t", .batch_bytes = 64 << 10, .max_in_flight = 4, .delivery_timeout_ms = 3'000});
  ASSERT_TRUE(producer.ok()) << producer.status();
  uint64_t number = 0;
  const std::string padding(1000, ' ');
  const auto produce = [&] {
    const std::string value = std::to_string(number) + padding;
    const absl::Status taken = (*producer)->Produce({.value = value}, acknowledged.For(number));
    ++number;
    return taken;
  };
  while (acknowledged.failures() == 0 && number < 100'000) ASSERT_TRUE(produce().ok());
  (*producer)->Flush().IgnoreError();
  ASSERT_GT(acknowledged.failures(), 0u) << "a disk of 24 MB took " << number << " KB";
  EXPECT_THAT(acknowledged.last_failure().ToString(), ::testing::HasSubstr("the disk is full"));
  ASSERT_GT(acknowledged.count(), 1000u);
  ASSERT_FALSE(server.Ended()) << server.log();

  EXPECT_THAT(Health(server), ::testing::AllOf(::testing::StartsWith("HTTP/1.1 503 "),
                                               ::testing::HasSubstr("[-]disk failed: ")));
  EXPECT_EQ(server.Metric("cairn_disk_full"), 1);

  // Reads go on.
  ExpectExactlyOnce(server.NewClient(), "t", acknowledged.offsets());

  // Room again: the same producer goes on, without a restart.
  std::filesystem::remove(scratch / "disk/ballast");
  const size_t before = acknowledged.count();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  while (acknowledged.count() == before && std::chrono::steady_clock::now() < deadline) {
    ASSERT_TRUE(produce().ok());
    (*producer)->Flush().IgnoreError();
  }
  EXPECT_GT(acknowledged.count(), before) << acknowledged.last_failure();
  EXPECT_THAT(Health(server), ::testing::HasSubstr("[+]disk ok"));
  EXPECT_EQ(server.Metric("cairn_disk_full"), 0);
  ExpectExactlyOnce(server.NewClient(), "t", acknowledged.offsets());
}

TEST(DiskFullTest, ABackupOfACompactedTopicHasAllRecords) {
  const ScratchDir scratch;
  const SmallDisk disk(scratch / "disk", kDiskBytes);
  if (!disk.mounted()) GTEST_SKIP() << "mounting a tmpfs needs root";
  ServerProcess server(scratch / "disk/data");
  server.Start();
  const auto run = [&](std::vector<std::string> arguments, const std::string& input = "") {
    arguments.insert(arguments.end(), {"--addr", server.address()});
    return RunCommand(Cairn(std::move(arguments)), input);
  };
  ASSERT_EQ(run({"topic", "create", "t", "--cleanup-policy", "compact"}).exit_code, 0);
  ASSERT_EQ(run({"produce", "t", "--key-separator", ":"}, "a:1\nb:2\n").exit_code, 0);
  const uint64_t free = std::filesystem::space(scratch / "disk").available;
  WriteWholeFile(scratch / "disk/ballast", std::string(free - (3 << 20), 'x'));
  ASSERT_NE(run({"produce", "t", "--key-separator", ":", "--timeout", "1"}, "c:3\n").exit_code, 0);

  const FinishedProcess done = run({"backup", scratch / "backup", "t", "--verify-all"});
  EXPECT_EQ(done.exit_code, 0) << done.err;
  EXPECT_THAT(done.out, ::testing::HasSubstr("backed up 2 new records"));
}

class AllDisksFullTest : public ReturningNodes {
 protected:
  ~AllDisksFullTest() override { nodes_.clear(); }  // before their disks go

  void LeaveFree(uint64_t bytes) {
    for (size_t node = 0; node < kNodes; ++node) {
      const std::string disk = scratch_ / NameOf(node);
      const uint64_t free = std::filesystem::space(disk).available;
      std::ofstream(disk + "/ballast", std::ios::app) << std::string(free - bytes, 'x');
    }
    EXPECT_THAT(Run({"produce", "t", "--key-separator", ":", "--timeout", "3"},
                    "k:" + std::string(500'000, 'x') + "\n")
                    .err,
                ::testing::HasSubstr("full"));
  }
  std::string Kcat(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {"kcat", "-q", "-b", Addresses()});
    const FinishedProcess done = RunCommand(arguments);
    EXPECT_EQ(done.exit_code, 0) << done.err;
    return done.out;
  }
  void ExpectReads() {
    EXPECT_EQ(Run({"consume", "t"}).out, "1\n2\n");
    EXPECT_EQ(Kcat({"-C", "-t", "t", "-e"}), "1\n2\n");
    EXPECT_EQ(Kcat({"-Q", "-t", "t:0:-1"}), "t [0] offset 2\n");
  }

  std::vector<std::unique_ptr<SmallDisk>> disks_;
};

TEST_F(AllDisksFullTest, KafkaClientsAndGroupsReadAReplicatedCompactedTopic) {
  for (size_t node = 0; node < kNodes; ++node) {
    disks_.push_back(std::make_unique<SmallDisk>(scratch_ / NameOf(node), kDiskBytes));
    if (!disks_.back()->mounted()) GTEST_SKIP() << "mounting a tmpfs needs root";
  }
  ASSERT_NO_FATAL_FAILURE(StartThree());
  ASSERT_EQ(Run({"topic", "create", "t", "--cleanup-policy", "compact"}).exit_code, 0);
  ASSERT_EQ(Run({"produce", "t", "--key-separator", ":"}, "a:1\nb:2\n").exit_code, 0);
  ASSERT_TRUE(AwaitAtRest(kNodes)) << Explain();

  LeaveFree(3 << 20);
  ExpectReads();
  EXPECT_EQ(Kcat({"-G", "readers", "-X", "auto.offset.reset=earliest", "-e", "t"}), "1\n2\n");

  LeaveFree(0);
  ExpectReads();
  EXPECT_EQ(Run({"group", "describe", "readers"}).exit_code, 0);

  for (size_t node = 0; node < kNodes; ++node) {
    std::filesystem::remove(scratch_ / NameOf(node) + "/ballast");
  }
  EXPECT_EQ(Run({"produce", "t", "--key-separator", ":"}, "c:3\n").exit_code, 0);
}

}  // namespace
}  // namespace cairn::testing

// A server with few file descriptors: logs do not need one each, and what is short is named.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "cairn/admin.h"
#include "cairn/consumer.h"
#include "cairn/producer.h"
#include "env/raw_client_testing.h"
#include "process/await.h"
#include "process/server_process.h"

namespace cairn::testing {
namespace {

constexpr int kLimit = 400;
const std::vector<std::string> kFewDescriptors = {"prlimit", "--nofile=400:400"};

uint64_t CountRecords(const ServerProcess& server, int32_t partition) {
  auto consumer = Consumer::Create(server.NewClient(),
                                   {.topic = "t", .partition = partition, .stop_at_end = true});
  EXPECT_TRUE(consumer.ok()) << consumer.status();
  uint64_t count = 0;
  ConsumedRecord record;
  while (consumer.ok() && (*consumer)->Next(record) == Consumer::Result::kRecord) ++count;
  if (consumer.ok()) {
    EXPECT_TRUE((*consumer)->status().ok()) << (*consumer)->status();
  }
  return count;
}

TEST(DescriptorsTest, ALogHasMoreSegmentsThanTheProcessDescriptors) {
  const ScratchDir scratch;
  ServerProcess server(scratch / "data");
  server.Start(kFewDescriptors);
  TopicSettings settings;
  settings.segment_bytes = 64 << 10;
  ASSERT_TRUE(Admin(server.NewClient()).CreateTopic({.name = "t", .settings = settings}).ok());
  auto producer = Producer::Create(server.NewClient(), {.topic = "t", .batch_bytes = 50'000});
  ASSERT_TRUE(producer.ok()) << producer.status();
  constexpr int kRecords = 500;  // two do not fit into a segment
  const std::string value(40'000, 'x');
  for (int i = 0; i < kRecords; ++i) ASSERT_TRUE((*producer)->Produce({.value = value}).ok());
  ASSERT_TRUE((*producer)->Flush().ok());
  EXPECT_GT(server.Metric("cairn_process_open_fds"), 0);
  EXPECT_LT(server.Metric("cairn_process_open_fds"), kLimit / 2);
  EXPECT_EQ(CountRecords(server, 0), kRecords);
  server.Kill();
  server.Start(kFewDescriptors);
  EXPECT_EQ(CountRecords(server, 0), kRecords);
}

TEST(DescriptorsTest, ATopicHasMorePartitionsThanTheProcessDescriptors) {
  const ScratchDir scratch;
  ServerProcess server(scratch / "data");
  server.Start(kFewDescriptors);
  constexpr int32_t kPartitions = kLimit;
  ASSERT_TRUE(
      Admin(server.NewClient()).CreateTopic({.name = "t", .partition_count = kPartitions}).ok());
  auto producer = Producer::Create(server.NewClient(),
                                   {.topic = "t", .partitioning = Partitioning::kRoundRobin});
  ASSERT_TRUE(producer.ok()) << producer.status();
  for (int32_t i = 0; i < kPartitions; ++i) {
    ASSERT_TRUE((*producer)->Produce({.value = "x"}).ok());
    if (i % 20 == 0) {
      ASSERT_TRUE((*producer)->Flush().ok());
    }
  }
  ASSERT_TRUE((*producer)->Flush().ok());
  EXPECT_LT(server.Metric("cairn_process_open_fds"), kLimit);
}

TEST(DescriptorsTest, WithTooFewItDoesNotStartAndSaysWhatItNeeds) {
  const ScratchDir scratch;
  ServerProcess server(scratch / "data");
  EXPECT_FALSE(server.TryStart({"prlimit", "--nofile=64:64"}));
  EXPECT_THAT(server.log(), ::testing::HasSubstr("limited to 64 file descriptors"));
}

TEST(DescriptorsTest, AreNamedWhenTheyRunOut) {
  const ScratchDir scratch;
  ServerProcess server(scratch / "data");
  server.Start(kFewDescriptors);
  std::vector<std::unique_ptr<env::RawClient>> clients;
  constexpr size_t kClients = 270;  // fewer than the limit of connections, three quarters of 400
  while (clients.size() < kClients) {
    clients.push_back(std::make_unique<env::RawClient>(server.address()));
    clients.back()->Send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  }
  EXPECT_TRUE(Await([&] {
    return server.log().find("of 400 file descriptors are in use") != std::string::npos;
  })) << server.log();
  clients.clear();
  EXPECT_TRUE(
      Await([&] { return server.log().find("a check passes again") != std::string::npos; }));
}

}  // namespace
}  // namespace cairn::testing

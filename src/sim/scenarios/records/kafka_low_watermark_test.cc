// The low watermark that Kafka's DeleteRecords returns is the start of the log.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>

#include "kafka/error_code.h"
#include "sim/clients/kafka_connection.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class KafkaLowWatermarkTest : public SimClusterTest {
 protected:
  KafkaLowWatermarkTest() { world_.archives = true; }

  Machine* FindLeader() {
    for (size_t at = 0; at < cluster_.size(); ++at) {
      Machine& machine = cluster_.machine(at);
      if (machine.node().LeadershipOf(topic()->group(0)).serves_here) return &machine;
    }
    return nullptr;
  }
  std::shared_ptr<const broker::HostedReplica> ReplicaOn(Machine& machine) {
    return machine.node().host().Find(topic()->group(0));
  }

  void SendDeletion(int64_t before) {
    connection_ = std::make_shared<KafkaConnection>(world_, "client");
    connection_->Open(*client_network_, FindLeader()->address());
    kafka::DeleteRecordsRequest request;
    request.topics.push_back({.name = "t", .partitions = {{.offset = before}}});
    request.timeout_ms = 5'000;
    low_watermark_.reset();
    connection_->Send<kafka::DeleteRecordsResponse>(
        request, 2, [this](const kafka::DeleteRecordsResponse* response) {
          ASSERT_NE(response, nullptr);
          low_watermark_ = response->topics.at(0).partitions.at(0).log_start;
        });
  }
  // Returns -1 if the partition has an error.
  int64_t AwaitLowWatermark() {
    EXPECT_TRUE(RunUntil([&] { return low_watermark_.has_value(); }));
    return low_watermark_.value_or(-1);
  }

  void MoveRecordsToTheArchive() {
    ASSERT_NO_FATAL_FAILURE(CreateTopic({.segment_bytes = 64 << 10, .local_retention_bytes = 1}));
    ASSERT_NO_FATAL_FAILURE(Produce(20));
    world_.fabric.RunFor(30 * kSecond);
    ASSERT_GT(ReplicaOn(*FindLeader())->log()->start_offset(), Offset(5));
  }

  std::unique_ptr<env::Network> client_network_ = world_.network.AddHost("client", world_.fabric);
  std::shared_ptr<KafkaConnection> connection_;
  std::optional<int64_t> low_watermark_;
};

TEST_F(KafkaLowWatermarkTest, RecordsThatOnlyTheArchiveHasStillCount) {
  ASSERT_NO_FATAL_FAILURE(MoveRecordsToTheArchive());
  SendDeletion(3);
  EXPECT_EQ(AwaitLowWatermark(), 3);
  SendDeletion(1);
  EXPECT_EQ(AwaitLowWatermark(), 3) << "an earlier deletion stays";
}

TEST_F(KafkaLowWatermarkTest, WithoutTheArchiveItIsTheRequestedOffset) {
  ASSERT_NO_FATAL_FAILURE(MoveRecordsToTheArchive());
  world_.store.SetDelay(60 * kSecond);
  SendDeletion(3);
  EXPECT_EQ(AwaitLowWatermark(), 3);
}

TEST_F(KafkaLowWatermarkTest, AHandoverOfACompactedPartitionDoesNotLowerIt) {
  ASSERT_NO_FATAL_FAILURE(
      CreateTopic({.cleanup_policy = broker::kCleanupCompact | broker::kCleanupDelete}));
  ASSERT_NO_FATAL_FAILURE(Produce(20));
  int successes = 0;
  for (int64_t before = 1; before <= 20; ++before) {
    ASSERT_TRUE(RunUntil([&] { return FindLeader() != nullptr; }));
    Machine& leader = *FindLeader();
    SendDeletion(before);
    world_.fabric.RunFor(before * kSecond / 2'000);  // each handover begins at another moment
    const Machine& next = cluster_.machine(&leader == &cluster_.machine(0) ? 1 : 0);
    ASSERT_EQ(ReplicaOn(leader)->replica->Transfer(next.node().id()), absl::OkStatus());

    if (const int64_t low_watermark = AwaitLowWatermark(); low_watermark != -1) {
      EXPECT_EQ(low_watermark, before);
      ++successes;
    }
    world_.fabric.RunFor(kSecond);
  }
  EXPECT_GE(successes, 10);
}

}  // namespace
}  // namespace cairn::sim

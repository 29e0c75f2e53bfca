// A Kafka consumer gets an error that it retries when the node that it asks is at fault.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>

#include "kafka/error_code.h"
#include "sim/clients/kafka_connection.h"
#include "sim/ports/kafka_port.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class KafkaFetchTest : public SimClusterTest {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(CreateTopic());
    group_ = topic()->group(0);
    ASSERT_NO_FATAL_FAILURE(Produce(3));
  }

  bool Serves(Machine& machine) const { return machine.node().LeadershipOf(group_).serves_here; }
  Machine* FindLeader() {
    for (size_t at = 0; at < cluster_.size(); ++at) {
      Machine& machine = cluster_.machine(at);
      if (Serves(machine)) return &machine;
    }
    return nullptr;
  }

  // Without a leader epoch, like older clients and those of a gateway.
  kafka::ErrorCode FetchError(const std::string& address, int64_t offset,
                              kafka::FetchRequest request = {}) {
    const auto connection = std::make_shared<KafkaConnection>(world_, "client");
    connection->Open(*client_network_, address);
    request.topics.push_back({.name = "t", .partitions = {{.offset = offset, .max_bytes = 1000}}});
    std::optional<int16_t> error;
    connection->Send<kafka::FetchResponse>(request, 11,
                                           [&error](const kafka::FetchResponse* response) {
                                             ASSERT_NE(response, nullptr);
                                             error = response->topics.at(0).partitions.at(0).error;
                                           });
    EXPECT_TRUE(RunUntil([&] { return error.has_value(); }));
    return static_cast<kafka::ErrorCode>(error.value_or(-1));
  }

  std::unique_ptr<env::Network> client_network_ = world_.network.AddHost("client", world_.fabric);
  GroupId group_;
};

TEST_F(KafkaFetchTest, OnlyAConfirmedLeaderReportsAnOffsetBeyondItsLog) {
  Machine& leader = *FindLeader();
  EXPECT_EQ(FetchError(leader.address(), 1'000), kafka::ErrorCode::kOffsetOutOfRange);
  for (size_t at = 0; at < cluster_.size(); ++at) {
    const Machine& other = cluster_.machine(at);
    if (&other != &leader) world_.network.CutBoth(leader.host(), other.host());
  }
  ASSERT_TRUE(Serves(leader));
  EXPECT_EQ(FetchError(leader.address(), 1'000), kafka::ErrorCode::kNotLeader);
}

// The hung disk keeps the old leader from storing the new term and the later records.
TEST_F(KafkaFetchTest, AGatewayThatKnowsOfANewLeaderDoesNotReadItsReplacedReplica) {
  Machine& old_leader = *FindLeader();
  const auto replaced = old_leader.node().host().Find(group_);
  old_leader.SetHangs(true);
  const NodeId next = cluster_.machine(&old_leader == &cluster_.machine(0) ? 1 : 0).node().id();
  old_leader.node().host().executors(group_).loop->Post(
      [replaced, next] { EXPECT_TRUE(replaced->replica->Transfer(next).ok()); });
  ASSERT_TRUE(RunUntil([&] { return !Serves(old_leader) && FindLeader() != nullptr; }));

  const auto current = FindLeader()->node().host().Find(group_)->partition;
  int stored = 0;
  for (int i = 0; i < 2; ++i) {
    log::BatchBuilder builder;
    builder.Add(base::StrCat("later-", i), "value", world_.clock.WallMs());
    current->Produce(builder.Take(), std::nullopt, [&](const auto& done) { stored += done.ok(); });
  }
  ASSERT_TRUE(RunUntil([&] { return stored == 2; }));
  ASSERT_LT(replaced->partition->high_watermark() + 1, current->high_watermark());

  const auto last = static_cast<int64_t>(current->high_watermark().value()) - 1;
  EXPECT_EQ(FetchError(base::StrCat(old_leader.host(), ":", kGatewayPort), last,
                       {.max_wait_ms = 500, .min_bytes = 1}),
            kafka::ErrorCode::kNone);
}

TEST_F(KafkaFetchTest, AFailedReadIsAStorageError) {
  // The restart empties the caches.
  for (size_t at = 0; at < cluster_.size(); ++at) cluster_.machine(at).Crash(false);
  for (size_t at = 0; at < cluster_.size(); ++at) cluster_.machine(at).Boot();
  ASSERT_TRUE(RunUntil([&] { return Settled(); }));
  Machine& leader = *FindLeader();
  leader.SetReadErrors(1'000);
  EXPECT_EQ(FetchError(leader.address(), 0), kafka::ErrorCode::kStorageError);
}

TEST_F(KafkaFetchTest, MinBytesDelaysTheEndOfALogButNoBacklog) {
  const kafka::FetchRequest request{.max_wait_ms = 4'000, .min_bytes = 1 << 20};
  const auto last =
      static_cast<int64_t>(
          FindLeader()->node().host().Find(group_)->partition->high_watermark().value()) -
      1;
  for (const int64_t offset : {int64_t{0}, last}) {
    const int64_t began_ns = world_.clock.MonotonicNs();
    EXPECT_EQ(FetchError(FindLeader()->address(), offset, request), kafka::ErrorCode::kNone);
    EXPECT_EQ(world_.clock.MonotonicNs() - began_ns > 2 * kSecond, offset == last);
  }
}

TEST_F(KafkaFetchTest, AGatewayServesAConsumerThatNeverWaitsAtAnyPace) {
  const Machine& gateway = cluster_.machine(Serves(cluster_.machine(0)) ? 1 : 0);
  for (const int64_t pause_ms : {100, 700, 1'500, 8'000, 30'000}) {
    const auto connection = std::make_shared<KafkaConnection>(world_, "client");
    connection->Open(*client_network_, base::StrCat(gateway.host(), ":", kGatewayPort));
    int64_t offset = 0;
    int16_t error = 0;
    const auto fetch = [&](int times) {
      for (int i = 0; i < times && error == 0; ++i) {
        kafka::FetchRequest request;
        request.topics.push_back({.name = "t", .partitions = {{.offset = offset, .max_bytes = 1}}});
        connection->Send<kafka::FetchResponse>(
            request, 11, [&](const kafka::FetchResponse* response) {
              ASSERT_NE(response, nullptr);
              const auto& partition = response->topics.at(0).partitions.at(0);
              error = partition.error;
              if (partition.records && !partition.records->received.empty()) ++offset;
            });
        world_.fabric.RunFor(pause_ms * kMs);
      }
    };
    fetch(6);
    EXPECT_GE(offset, 3) << pause_ms;
    offset = 1'000;
    fetch(3);
    EXPECT_EQ(error, static_cast<int16_t>(kafka::ErrorCode::kOffsetOutOfRange)) << pause_ms;
  }
}

// Only AddressSanitizer notices if the waiting request uses its connection's freed session.
TEST_F(KafkaFetchTest, AGatewayDropsTheWaitingFetchOfAClientThatHasLeft) {
  const Machine& gateway = cluster_.machine(Serves(cluster_.machine(0)) ? 1 : 0);
  const auto end = FindLeader()->node().host().Find(group_)->partition->high_watermark();
  kafka::FetchRequest request{.max_wait_ms = 2'000, .min_bytes = 1};
  request.topics.push_back(
      {.name = "t",
       .partitions = {{.offset = static_cast<int64_t>(end.value()), .max_bytes = 1'000}}});

  for (const bool leaves : {true, false}) {
    bool is_answered = false;
    auto connection = std::make_shared<KafkaConnection>(world_, "client");
    connection->Open(*client_network_, base::StrCat(gateway.host(), ":", kGatewayPort));
    connection->Send<kafka::FetchResponse>(request, 11, [&](const kafka::FetchResponse* response) {
      is_answered = response != nullptr;
    });
    world_.fabric.RunFor(kSecond);
    if (leaves) connection.reset();
    world_.fabric.RunFor(3 * kSecond);
    EXPECT_EQ(is_answered, !leaves);
  }
}

}  // namespace
}  // namespace cairn::sim

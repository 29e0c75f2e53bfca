// A healthy cluster on noisy machines does nothing about the noise (docs/adr/0096). All nodes have
// the same jittery disks and links, CPU throttling and bursts of writes, and nothing fails.
// CAIRN_CALM_SEEDS sets the number of seeds.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "broker/leader_racks.h"
#include "cluster/node/health_check.h"
#include "sim/clients/kafka_connection.h"
#include "sim/scenarios/disks/live_load_testing.h"

namespace cairn::sim {
namespace {

uint64_t CalmSeeds() {
  const char* const text = std::getenv("CAIRN_CALM_SEEDS");
  return text == nullptr ? 2 : std::strtoull(text, nullptr, 10);
}

class CalmTest : public LiveLoadTest, public testing::WithParamInterface<uint64_t> {
 protected:
  static constexpr int32_t kIdlePartitions = 12;
  static constexpr int64_t kStallMs = 500;
  static constexpr int64_t kQuotaPeriodMs = 100;
  static constexpr uint64_t kReaderBytesPerSecond = 200 << 20;

  CalmTest() : LiveLoadTest(GetParam()), dice_(GetParam()) { looks_ = false; }

  void SetUp() override {
    for (size_t at = 0; at < cluster_.size(); ++at) {
      cluster_.machine(at).SetRack("rack-" + std::to_string(at));
    }
    ASSERT_NO_FATAL_FAILURE(LiveLoadTest::SetUp());
    broker::TopicSettingsChange in_two_racks;
    in_two_racks.kept[std::string(broker::kLeaderRacksConfig)] = "rack-0, rack-1";
    ASSERT_NO_FATAL_FAILURE(Create("idle", kIdlePartitions, in_two_racks));
    ASSERT_NO_FATAL_FAILURE(StartProducers());
    for (size_t at = 0; at < cluster_.size(); ++at) {
      cluster_.machine(at).SetDiskLatency(3 * kMs);
      cluster_.machine(at).SetDiskStalls({.one_in = 500, .duration_ns = kStallMs * kMs});
      Throttle(at, 0);
      Read(at);
      connections_.push_back(std::make_shared<KafkaConnection>(world_, "client"));
      connections_.back()->Open(*client_network_, cluster_.machine(at).address());
    }
    VaryLinksAndLoad();
  }

  int64_t Draw(int64_t below) {
    return static_cast<int64_t>(dice_.Below(static_cast<uint64_t>(below)));
  }

  // About every five seconds, the node uses up its CPU quota in up to 30 periods in a row.
  void Throttle(size_t at, int64_t periods) {
    if (periods == 0 && Draw(50) == 0) periods = Draw(30);
    if (periods > 0 && throttles_) {
      cluster_.machine(at).Pause();
      world_.After(Draw(kQuotaPeriodMs * 9 / 10), [this, at] { cluster_.machine(at).Resume(); });
    }
    world_.After(kQuotaPeriodMs,
                 [this, at, periods] { Throttle(at, std::max<int64_t>(periods - 1, 0)); });
  }

  void VaryLinksAndLoad() {
    for (size_t from = 0; from < cluster_.size(); ++from) {
      for (size_t to = 0; to < cluster_.size(); ++to) {
        // Now and then a packet is retransmitted.
        const int64_t delay_ns = Draw(100) == 0 ? 200 * kMs : Draw(5 * kMs);
        world_.network.SetDelay(cluster_.machine(from).host(), cluster_.machine(to).host(),
                                delay_ns);
      }
    }
    produce_every_ms_ = Draw(20) == 0 ? 1 : 10;
    world_.After(Draw(200), [this] { VaryLinksAndLoad(); });
  }

  // Bulk work that pays the budget, and delays no commit.
  void Read(size_t at) {
    constexpr int64_t kStepMs = 10;
    constexpr uint64_t kStepBytes = kReaderBytesPerSecond * kStepMs / 1'000;
    const int64_t pause_ns =
        CountersOf(at).bulk_budget->Charge(kStepBytes, world_.clock.MonotonicNs());
    read_bytes_[at] += kStepBytes;
    world_.After(std::max(kStepMs, pause_ns / kMs), [this, at] { Read(at); });
  }

  uint64_t Elections() {
    uint64_t elections = 0;
    for (size_t at = 0; at < cluster_.size(); ++at) elections += CountersOf(at).elections.value();
    return elections;
  }

  std::vector<uint64_t> HandoversByMachine() {
    std::vector<uint64_t> handovers(cluster_.size());
    for (size_t at = 0; at < cluster_.size(); ++at) {
      handovers[at] = CountersOf(at).slow_disk_handovers.value();
    }
    return handovers;
  }

  // In about one run of a hundred, two stalls hit one write. That looks like a disk that hangs.
  void ExpectDoubleStallsOnNodesThatHandedOver(const std::vector<uint64_t>& before) {
    world_.fabric.RunFor(kSecond);
    const std::vector<uint64_t> after = HandoversByMachine();
    for (size_t at = 0; at < cluster_.size(); ++at) {
      if (after[at] == before[at]) continue;
      EXPECT_GT(CountersOf(at).disks.Own(NowMs()).recent_ms, kStallMs * 3 / 2);
    }
  }

  std::vector<int> IdleLeadersByMachine() {
    const cluster::Topic idle = Find("idle");
    std::vector<int> leaders(cluster_.size());
    for (size_t at = 0; at < cluster_.size(); ++at) {
      for (size_t i = 0; i < idle.partitions.size() && cluster_.machine(at).up(); ++i) {
        const auto hosted = cluster_.machine(at).node().host().Find(idle.group(i));
        if (hosted != nullptr && hosted->replica != nullptr && hosted->serves()) ++leaders[at];
      }
    }
    return leaders;
  }

  void CheckNodesAndConnections() {
    for (size_t at = 0; at < cluster_.size(); ++at) {
      for (const auto& replica : cluster_.machine(at).Replicas()) ASSERT_FALSE(replica->closed());
      ASSERT_FALSE(connections_[at]->broken());
      connections_[at]->Send<kafka::MetadataResponse>(kafka::MetadataRequest(), 4, [](auto) {});

      const cluster::NodeHealth health = cluster_.machine(at).node().health().Health();
      for (const absl::Status& status : {health.replicas, health.disk, health.logs}) {
        ASSERT_TRUE(status.ok()) << status;
      }
    }
  }

  // The nodes learn of each other's stalls. A leader may hand over and return meanwhile.
  void WarmUp() {
    const uint64_t before = Elections();
    for (int second = 0; second < 45; ++second) {
      ASSERT_NO_FATAL_FAILURE(CheckNodesAndConnections());
      world_.fabric.RunFor(kSecond);
    }
    EXPECT_LE(Elections() - before, 3u * kLivePartitions);
  }

  env::SimRandom dice_;
  bool throttles_ = true;
  std::vector<uint64_t> read_bytes_ = std::vector<uint64_t>(3);
  std::unique_ptr<env::Network> client_network_ = world_.network.AddHost("client", world_.fabric);
  std::vector<std::shared_ptr<KafkaConnection>> connections_;
};

TEST_P(CalmTest, NoiseOnAllNodesCausesNoElectionAlarmOrThrottling) {
  ASSERT_NO_FATAL_FAILURE(WarmUp());
  const uint64_t elections = Elections();
  const std::vector<uint64_t> handovers = HandoversByMachine();
  const int64_t began_ms = NowMs();
  std::ranges::fill(read_bytes_, 0);

  while (NowMs() - began_ms < 90'000) {
    if (HandoversByMachine() != handovers)
      return ExpectDoubleStallsOnNodesThatHandedOver(handovers);
    ASSERT_NO_FATAL_FAILURE(CheckNodesAndConnections());
    for (size_t at = 0; at < cluster_.size(); ++at) {
      const absl::Status ready = cluster_.machine(at).node().health().Readiness();
      ASSERT_TRUE(ready.ok()) << ready;
    }
    ASSERT_EQ(WhatIsSaidBy(static_cast<size_t>(Draw(3))), "said:\n") << NowMs() - began_ms;
    world_.fabric.RunFor(kSecond / 2);
  }

  EXPECT_EQ(Elections(), elections);
  EXPECT_EQ(IdleLeadersByMachine(), std::vector({kIdlePartitions / 2, kIdlePartitions / 2, 0}));
  for (const uint64_t bytes : read_bytes_) EXPECT_GT(bytes / 90, kReaderBytesPerSecond / 4);
}

TEST_P(CalmTest, ADiskThatHangsAmidTheNoiseStillLosesItsLeaders) {
  ASSERT_NO_FATAL_FAILURE(WarmUp());
  ASSERT_GT(LivePartitionsLedBy(1), 0);
  // The others' stalls would add to the waits that are measured.
  for (size_t at = 0; at < cluster_.size(); ++at) cluster_.machine(at).SetDiskStalls({});
  throttles_ = false;
  world_.fabric.RunFor(3 * kSecond);

  cluster_.machine(1).SetHangs(true);
  EXPECT_LT(Measure(5 * kSecond).longest_ms, 2'000);
  EXPECT_EQ(LivePartitionsLedBy(1), 0);
}

INSTANTIATE_TEST_SUITE_P(Seeds, CalmTest, testing::Range<uint64_t>(1, 1 + CalmSeeds()));

}  // namespace
}  // namespace cairn::sim

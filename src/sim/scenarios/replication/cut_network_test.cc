// Nodes that do not reach each other, while clients reach all of them.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "cluster/node/health_check.h"
#include "sim/clients/kafka_connection.h"
#include "sim/ports/kafka_port.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class CutNetworkTest : public SimClusterTest {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(CreateTopic());
    for (size_t i = 0; i < cluster_.size(); ++i) {
      ASSERT_TRUE(RunUntil([&] { return HealthOf(i).leaders.ok() && HealthOf(i).replicas.ok(); }));
    }
  }
  cluster::NodeHealth HealthOf(size_t machine) {
    return cluster_.machine(machine).node().health().Health();
  }
  const std::string& HostOf(size_t machine) { return cluster_.machine(machine).host(); }
  void CutOff(size_t machine) {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (i != machine) world_.network.CutBoth(HostOf(machine), HostOf(i));
    }
  }
  std::shared_ptr<broker::Partition> PartitionOn(size_t machine) {
    return *cluster_.machine(machine).node().FindPartition("t", PartitionId(0));
  }
  size_t Leader() {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      const auto hosted = cluster_.machine(i).node().host().Find(topic()->group(0));
      if (hosted != nullptr && hosted->replica->serves()) return i;
    }
    return cluster_.size();
  }
};

TEST_F(CutNetworkTest, AReaderAtTheTailLeavesAReplicaThatHearsNoLeader) {
  ASSERT_TRUE(RunUntil([&] { return Leader() < cluster_.size(); }));
  const size_t lonely = (Leader() + 1) % cluster_.size();
  const auto partition = PartitionOn(lonely);
  std::optional<absl::Status> ended;
  partition->AwaitRecords(partition->high_watermark(),
                          [&](const absl::Status& why) { ended = why; });
  CutOff(lonely);
  ASSERT_TRUE(RunUntil([&] { return ended.has_value(); }));
  EXPECT_TRUE(absl::IsUnavailable(*ended)) << *ended;
  // The next reader is sent on, too, but later, because there may be no other replica to go to.
  ended.reset();
  const int64_t asked_ms = world_.now_ms();
  partition->AwaitRecords(partition->high_watermark(),
                          [&](const absl::Status& why) { ended = why; });
  ASSERT_TRUE(RunUntil([&] { return ended.has_value(); }));
  EXPECT_TRUE(absl::IsUnavailable(*ended)) << *ended;
  EXPECT_GT(world_.now_ms() - asked_ms, 3'000);
  world_.network.HealAll();
  ASSERT_TRUE(RunUntil([&] { return Settled(); }));
  ended.reset();
  partition->AwaitRecords(partition->high_watermark(),
                          [&](const absl::Status& why) { ended = why; });
  world_.fabric.RunFor(10 * kSecond);
  EXPECT_FALSE(ended.has_value()) << *ended;
  ASSERT_NO_FATAL_FAILURE(Produce(1));
  ASSERT_TRUE(RunUntil([&] { return ended.has_value(); }));
  EXPECT_TRUE(ended->ok()) << *ended;
}

// Otherwise the second of two appends of a replaced coordinator could fit after the first append of
// its successor.
TEST_F(CutNetworkTest, ACoordinatorAppendsOnlyWhereItsNodeLeads) {
  const size_t follower = (Leader() + 1) % cluster_.size();
  for (const auto reads : {cluster::ReadsFrom::kHere, cluster::ReadsFrom::kAnyReplica}) {
    const auto partition =
        *cluster_.machine(follower).node().FindPartition("t", PartitionId(0), reads);
    log::BatchBuilder builder;
    builder.Add(std::nullopt, "record", world_.clock.WallMs());
    std::optional<absl::Status> answered;
    partition->Produce(builder.Take(), std::nullopt,
                       [&](const auto& result) { answered = result.status(); });
    ASSERT_TRUE(RunUntil([&] { return answered.has_value(); }));
    EXPECT_EQ(answered->ok(), reads != cluster::ReadsFrom::kHere) << *answered;
  }
}

TEST_F(CutNetworkTest, AGatewayThatIsCutOffClosesItsConnections) {
  const auto network = world_.network.AddHost("client", world_.fabric);
  const auto connect = [&](size_t machine) {
    auto connection = std::make_shared<KafkaConnection>(world_, "client");
    connection->Open(*network, base::StrCat(HostOf(machine), ":", kGatewayPort));
    return connection;
  };
  const auto gets_metadata = [&](KafkaConnection& connection) {
    connection.Send<kafka::MetadataResponse>(kafka::MetadataRequest(), 4, [](auto) {});
    world_.fabric.RunFor(kSecond);
    return !connection.broken();
  };
  const auto lonely = connect(0);
  const auto healthy = connect(1);
  // Some clients have separate connections that never ask for metadata.
  const auto of_group = connect(0);
  ASSERT_TRUE(gets_metadata(*lonely) && gets_metadata(*healthy));

  CutOff(0);
  world_.fabric.RunFor(10 * kSecond);
  of_group->Send<kafka::HeartbeatResponse>(kafka::HeartbeatRequest(), 0, [](auto) {});
  EXPECT_FALSE(gets_metadata(*lonely));
  EXPECT_TRUE(of_group->broken());
  EXPECT_TRUE(gets_metadata(*healthy));
  EXPECT_TRUE(gets_metadata(*connect(0)));
}

TEST_F(CutNetworkTest, ANodeThatReachesNoLeaderSendsClientsElsewhere) {
  const size_t lonely = Leader();
  ASSERT_LT(lonely, cluster_.size());
  CutOff(lonely);
  EXPECT_TRUE(RunUntil([&] { return !HealthOf(lonely).reaches_leaders; }));
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (i == lonely) continue;
    EXPECT_TRUE(RunUntil([&] { return HealthOf(i).reaches_leaders; })) << i;
  }
  world_.network.HealAll();
  EXPECT_TRUE(RunUntil([&] { return HealthOf(lonely).reaches_leaders; }));
}

// The controller hears both nodes, and no other node has a problem.
TEST_F(CutNetworkTest, WhyNamesNodesThatDoNotReachEachOther) {
  size_t controller = cluster_.size();
  ASSERT_TRUE(RunUntil([&] {
    for (size_t i = 0; i < cluster_.size(); ++i) {
      if (cluster_.machine(i).node().controller_replica()->serves()) controller = i;
    }
    return controller < cluster_.size();
  }));
  const std::string& a = HostOf((controller + 1) % 3);
  const std::string& b = HostOf((controller + 2) % 3);
  for (const bool both : {true, false}) {
    world_.network.Cut(a, b);
    if (both) world_.network.Cut(b, a);
    EXPECT_TRUE(RunUntil([&] { return Says(controller, "cannot reach each other"); }))
        << WhatIsSaidBy(controller);
    world_.network.HealAll();
    EXPECT_TRUE(RunUntil([&] { return WhatIsSaidBy(controller) == "said:\n"; }))
        << WhatIsSaidBy(controller);
  }
}

class SplitClusterTest : public SimClusterTest {
 protected:
  SplitClusterTest() : SimClusterTest(1, 5) {}
};

// Some partition has its majority in the other part of the network. The node stays ready.
TEST_F(SplitClusterTest, TheLargerPartStaysReady) {
  cluster_.machine(0).node().CreateTopic("u", 10, 3, {}, [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] {
    return cluster_.Metadata()->metadata.FindTopic("u") != nullptr &&
           cluster_.Unsettled(true).empty();
  }));
  const auto health = [&](size_t machine) {
    return cluster_.machine(machine).node().health().Health();
  };
  for (size_t i = 0; i < cluster_.size(); ++i) {
    ASSERT_TRUE(RunUntil([&] { return health(i).reaches_leaders; })) << i;
  }
  for (const size_t few : {0, 1}) {
    for (const size_t many : {2, 3, 4}) {
      world_.network.CutBoth(cluster_.machine(few).host(), cluster_.machine(many).host());
    }
  }
  EXPECT_TRUE(RunUntil([&] {
    return !health(2).leaders.ok() || !health(3).leaders.ok() || !health(4).leaders.ok();
  }));
  world_.fabric.RunFor(10 * kSecond);
  for (const size_t many : {2, 3, 4}) EXPECT_TRUE(health(many).reaches_leaders) << many;
}

TEST_F(SplitClusterTest, ANodeWithoutAReplicaServesReads) {
  ASSERT_NO_FATAL_FAILURE(CreateTopic());
  size_t without = 0;
  while (cluster_.machine(without).node().host().Find(topic()->group(0)) != nullptr) ++without;
  const auto partition = *cluster_.machine(without).node().FindPartition("t", PartitionId(0));
  for (int i = 0; i < 3; ++i) {
    log::BatchBuilder builder;
    builder.Add(std::to_string(i), "value", world_.clock.WallMs());
    std::optional<absl::Status> stored;
    partition->Produce(builder.Take(), std::nullopt,
                       [&](const auto& result) { stored = result.status(); });
    ASSERT_TRUE(RunUntil([&] { return stored.has_value(); }));
    ASSERT_TRUE(stored->ok()) << *stored;
  }
  std::optional<absl::Status> known;
  partition->AwaitPlace(broker::LogPlace::End(), broker::EndIs::kProven,
                        [&](absl::Status status) { known = std::move(status); });
  ASSERT_TRUE(RunUntil([&] { return known.has_value(); }));
  ASSERT_TRUE(known->ok()) << *known;
  const Offset end = partition->high_watermark();
  EXPECT_EQ(end, Offset(3));
  uint64_t read = 0;
  for (Offset at; at < end;) {
    const auto fetched = partition->ReadNow(at, 1, broker::ReadSource::kDisk);
    ASSERT_TRUE(fetched.ok()) << fetched.status();
    if (fetched->entries.empty()) {
      std::optional<absl::Status> ready;
      partition->AwaitRecords(at, [&](absl::Status status) { ready = std::move(status); });
      ASSERT_TRUE(RunUntil([&] { return ready.has_value(); }));
      ASSERT_TRUE(ready->ok()) << *ready;
      continue;
    }
    ASSERT_EQ(fetched->entries.front().header.base_offset, at);
    at = fetched->entries.front().header.end_offset();
    ++read;
  }
  EXPECT_EQ(read, 3u);
}

}  // namespace
}  // namespace cairn::sim

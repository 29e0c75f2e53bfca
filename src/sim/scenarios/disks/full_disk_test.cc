// Whoever asks any node hears whose disk is full, also when too few have room to go on.
#include <gtest/gtest.h>

#include <string>

#include "log/records.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class FullDiskTest : public SimClusterTest {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    cluster_.machine(0).node().CreateTopic("t", 1, 3, {}, [](const auto&) {});
    ASSERT_TRUE(RunUntil([&] {
      return cluster_.Metadata()->metadata.FindTopic("t") != nullptr &&
             cluster_.Unsettled(true).empty();
    }));
  }

  // A record to whoever leads, whatever becomes of it.
  void Produce() {
    const cluster::Topic* topic = cluster_.Metadata()->metadata.FindTopic("t");
    for (size_t i = 0; i < 3; ++i) {
      const auto hosted = cluster_.machine(i).node().host().Find(topic->group(0));
      if (hosted == nullptr || hosted->replica == nullptr || !hosted->replica->is_leader())
        continue;
      log::BatchBuilder builder;
      builder.Add(std::to_string(next_key_++), std::string(20'000, 'x'), 0);
      hosted->partition->Produce(builder.Take(), std::nullopt, [](const auto&) {});
    }
  }

  int next_key_ = 0;
};

TEST_F(FullDiskTest, IsToldByEveryNodeUntilThereIsRoom) {
  const auto reported = [&](size_t full) {
    return RunUntil([&] {
      Produce();
      for (size_t asked = 0; asked < 3; ++asked) {
        if (!Says(asked, "its disk is full")) return false;
      }
      return cluster_.machine(full).node().stats().disk_full;
    });
  };
  cluster_.machine(2).SetFreeBytes(10'000);
  EXPECT_TRUE(reported(2));
  EXPECT_FALSE(cluster_.machine(0).node().stats().disk_full);
  cluster_.machine(1).SetFreeBytes(10'000);
  EXPECT_TRUE(reported(1));
  for (const size_t full : {1, 2}) cluster_.machine(full).SetFreeBytes(UINT64_MAX);
  EXPECT_TRUE(RunUntil([&] { return !Says(0, "its disk is full"); }));
  EXPECT_TRUE(RunUntil([&] { return Settled(); })) << cluster_.Unsettled(false);
}

TEST_F(FullDiskTest, IsReportedUntilASoleReplicaHasResumed) {
  cluster_.machine(0).node().CreateTopic("alone", 1, 1, {}, [](const auto&) {});
  ASSERT_TRUE(RunUntil(
      [&] { return cluster_.Metadata()->metadata.FindTopic("alone") != nullptr && Settled(); }));
  const cluster::Topic topic = *cluster_.Metadata()->metadata.FindTopic("alone");
  const size_t number = cluster_.MachineOf(topic.partitions[0].replicas[0]).value();
  Machine& machine = cluster_.machine(number);
  const auto hosted = machine.node().host().Find(topic.group(0));

  machine.SetFreeBytes(10'000);
  log::BatchBuilder builder;
  builder.Add("key", std::string(20'000, 'x'), 0);
  hosted->partition->Produce(builder.Take(), std::nullopt, [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] { return !hosted->serves(); }));

  machine.SetHangs(true);
  machine.SetFreeBytes(UINT64_MAX);
  EXPECT_TRUE(RunUntil([&] { return Says(number, "alone/0 has not resumed yet"); }));

  machine.SetHangs(false);
  EXPECT_TRUE(RunUntil([&] { return hosted->serves() && !Says(number, "has not resumed"); }));
}

}  // namespace
}  // namespace cairn::sim

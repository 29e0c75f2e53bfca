// A node's answers about a partition that it has just begun to lead.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>

#include "log/records.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class NewLeaderTest : public SimClusterTest {
 protected:
  struct Replica {
    std::shared_ptr<const broker::HostedReplica> hosted;
    bool leads() const { return hosted != nullptr && hosted->replica->is_leader(); }
    Term term() const { return hosted->replica->published_term(); }
  };
  Replica ReplicaOn(size_t machine) {
    return {cluster_.machine(machine).node().host().Find(group_)};
  }

  // The replica with the highest term.
  Replica Leader() {
    Replica last;
    for (size_t i = 0; i < cluster_.size(); ++i) {
      const Replica one = ReplicaOn(i);
      if (one.leads() && (!last.leads() || one.term() > last.term())) last = one;
    }
    return last;
  }

  void Produce() {
    log::BatchBuilder builder;
    builder.Add("", "v", world_.clock.WallMs());
    Leader().hosted->partition->Produce(
        builder.Take(), std::nullopt, [this](const absl::StatusOr<broker::ProduceResult>& result) {
          if (result.ok()) acknowledged_ = std::max(acknowledged_, result->base_offset + 1);
          answered_ = true;
        });
  }

  GroupId group_;
  Offset acknowledged_;
  bool answered_ = false;
};

// A new leader does not know yet how much of its log was committed and acknowledged. A reader to
// its end would miss the last records.
TEST_F(NewLeaderTest, KnowsTheEndOrSaysThatItDoesNot) {
  cluster_.machine(0).node().CreateTopic("t", 1, 3, {}, [](const auto&) {});
  const auto topic = [&] { return cluster_.Metadata()->metadata.FindTopic("t"); };
  ASSERT_TRUE(RunUntil([&] { return topic() != nullptr && Settled(); }));
  group_ = topic()->group(0);
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).SetDiskLatency(20 * kMs);
  int unknown = 0;
  for (int round = 0; round < 20; ++round) {
    answered_ = false;
    ASSERT_TRUE(RunUntil([&] { return Leader().leads() && Leader().hosted->replica->serves(); }));
    Produce();
    while (!answered_) world_.fabric.RunFor(kMs / 10);
    const Replica old = Leader();
    old.hosted->loop->Post([old] { old.hosted->replica->Transfer(NodeId()).IgnoreError(); });
    for (int i = 0; i < 2'000; ++i) {
      world_.fabric.RunFor(kMs / 10);
      const Replica leader = Leader();
      if (!leader.leads()) continue;
      if (leader.hosted->partition->Find(broker::LogPlace::End()).ok()) {
        ASSERT_GE(leader.hosted->partition->high_watermark(), acknowledged_);
      } else {
        ++unknown;
      }
    }
  }
  EXPECT_GT(unknown, 0);
}

}  // namespace
}  // namespace cairn::sim

// When replicas come and go, compaction must not bring back a deleted key, or lose the last record
// of a key. Seeds meet these cases by chance (LastValues), these tests step by step.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/peers/peer_calls.h"
#include "cluster/replicas/retention.h"
#include "sim/checks/last_values.h"
#include "sim/checks/planted_faults_testing.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class CompactionTest : public SimClusterTest {
 protected:
  CompactionTest() : SimClusterTest(1, 4) {}

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    broker::TopicSettingsChange settings = TableSettings();
    settings.segment_ms = 500;
    settings.kept["delete.retention.ms"] = "500";
    settings.kept["min.cleanable.dirty.ratio"] = "0";
    cluster_.machine(0).node().CreateTopic("t", 1, 3, settings, [](const auto&) {});
    ASSERT_TRUE(RunUntil([&] { return topic() != nullptr && cluster_.Unsettled(true).empty(); }));
    replicas_ = topic()->partitions[0].replicas;
    ASSERT_EQ(replicas_.size(), 3U);
  }

  // For three minutes at most.
  bool RunLonger(const std::function<bool()>& done) {
    for (int i = 0; i < 9 && !done(); ++i) RunUntil(done);
    return done();
  }

  std::shared_ptr<const broker::HostedReplica> ReplicaOn(size_t machine) {
    if (!cluster_.machine(machine).up()) return nullptr;
    return cluster_.machine(machine).node().host().Find(topic()->group(0));
  }

  void Write(const std::string& key, std::optional<std::string> value) {
    bool stored = false;
    ASSERT_TRUE(RunUntil([&] {
      for (size_t i = 0; i < cluster_.size() && !stored; ++i) {
        const auto hosted = ReplicaOn(i);
        if (hosted == nullptr || hosted->replica == nullptr || !hosted->replica->serves()) continue;
        log::BatchBuilder builder;
        builder.Add(key, value, world_.clock.WallMs());
        hosted->partition->Produce(builder.Take(), std::nullopt, [&](const auto& result) {
          if (!result.ok()) return;
          stored = true;
          model_.Written(0, key, {.offset = result->base_offset, .text = value});
        });
        world_.fabric.RunFor(kSecond / 100);
      }
      return stored;
    }));
  }

  // Writes a spare key until `done`, so that files are closed and compaction goes on.
  bool WriteUntil(const std::function<bool()>& done) {
    for (int i = 0; i < 400 && !done(); ++i) {
      Write("clock", std::to_string(i));
      world_.fabric.RunFor(kSecond / 4);
    }
    return done();
  }

  // The values of a key in the log of a machine, in order.
  std::vector<std::optional<std::string>> Has(size_t machine, const std::string& key) {
    std::vector<std::optional<std::string>> values;
    const auto hosted = ReplicaOn(machine);
    if (hosted == nullptr || hosted->replica == nullptr) return {"not open"};
    const auto log = hosted->replica->log();
    Offset at = log->start_offset();
    while (at < log->end_offset()) {
      const auto batches = log->Read(at, log->end_offset(), 1 << 20);
      if (!batches.ok() || batches->empty()) break;
      for (const log::Entry& batch : *batches) {
        log::RecordsReader reader(batch.body(), 0);
        log::RecordView record;
        while (*reader.Next(record)) {
          if (record.key != key) continue;
          values.push_back(record.value ? std::optional(std::string(*record.value)) : std::nullopt);
        }
        at = batch.header.end_offset();
      }
    }
    return values;
  }

  // The finding of the model of last values about the log of a machine; "": none.
  std::string FindingAbout(size_t machine) {
    const auto log = ReplicaOn(machine)->replica->log();
    const auto batches = log->Read(log->start_offset(), log->end_offset(), 1 << 30);
    if (!batches.ok()) return batches.status().ToString();
    LastValues::Table seen;
    for (const log::Entry& batch : *batches) model_.Apply(batch, Offset(), seen);
    LastValues::Table known = model_.Of(0);
    known.erase("clock");
    model_.Compare("the replica", 0, known, seen);
    return model_world_.finding();
  }

  size_t MachineNumber(NodeId node) { return *cluster_.MachineOf(node); }

  void Give(std::vector<NodeId> replicas) {
    ASSERT_TRUE(RunUntil([&] {
      if (topic()->partitions[0].replicas == replicas) return true;
      const auto number = cluster_.AnyWorking();
      cluster_.machine(*number).node().commands().Run(
          cluster::SetReplicas{topic()->number, PartitionId(0), replicas}, [](const auto&) {});
      return false;
    }));
  }

  using Values = std::vector<std::optional<std::string>>;
  std::vector<NodeId> replicas_;
  World model_world_{1, false};  // for the findings of the model alone
  LastValues model_{model_world_};
};

TEST_F(CompactionTest, EveryReplicaKeepsTheLastValueAlone) {
  for (int i = 0; i < 20; ++i) Write("k", std::to_string(i));
  for (const NodeId node : replicas_) {
    const size_t machine = MachineNumber(node);
    EXPECT_TRUE(WriteUntil([&] { return Has(machine, "k") == Values{"19"}; })) << machine;
  }
}

TEST_F(CompactionTest, ADeletionWaitsForTheReplicaThatIsAway) {
  Write("k", "old");
  const size_t away = MachineNumber(replicas_[2]);
  const size_t here = MachineNumber(replicas_[0]);
  ASSERT_TRUE(RunUntil([&] { return Has(away, "k") == Values{"old"}; }));
  cluster_.machine(away).Crash(false);
  Write("k", std::nullopt);
  ASSERT_TRUE(WriteUntil([&] { return Has(here, "k") == Values{std::nullopt}; }));
  for (int i = 0; i < 20; ++i) {
    Write("clock", "more");
    world_.fabric.RunFor(kSecond / 2);
  }
  EXPECT_EQ(Has(here, "k"), Values{std::nullopt}) << "the replica that is away was forgotten";
  cluster_.machine(away).Boot();
  EXPECT_TRUE(WriteUntil([&] { return Has(away, "k").empty() && Has(here, "k").empty(); }));
}

// A pass that copied uncommitted entries would record a range that Raft then truncates. The next
// start would take the segments in that range for leftovers of the pass, and remove them.
TEST_F(CompactionTest, APassForARepairWaitsUntilItsLastSegmentIsCommitted) {
  cluster_.machine(0).node().AlterTopic("t", {.segment_ms = 3'600'000}, std::nullopt,
                                        [](const auto&) {});
  world_.fabric.RunFor(10 * kSecond);
  Write("k", "old");
  Write("k", "new");
  const size_t number = MachineNumber(cluster_.machine(0).node().LeaderOf(topic()->group(0)));
  Machine& leader = cluster_.machine(number);
  const Offset committed = ReplicaOn(number)->partition->high_watermark();
  for (size_t i = 0; i < cluster_.size(); ++i) {
    if (i != number) world_.network.CutBoth(leader.host(), cluster_.machine(i).host());
  }
  log::BatchBuilder builder;
  for (int i = 0; i < 50; ++i) builder.Add("lost", "v", world_.clock.WallMs());
  ReplicaOn(number)->partition->Produce(builder.Take(), std::nullopt, [](const auto&) {});
  ASSERT_TRUE(
      RunUntil([&] { return ReplicaOn(number)->replica->log()->end_offset() > committed; }));

  // As a replica asks whose damaged log is compacted up to there.
  const auto request_pass = [&] {
    leader.node().CallPeer<cluster::calls::Entries>(
        leader.node().id(),
        {.group = topic()->group(0),
         .from = Index(1),
         .limit = Index(2),
         .max_bytes = 1'000,
         .clean = committed},
        [](const auto&) {}, kSecond);
    world_.fabric.RunFor(5 * kSecond);
  };
  request_pass();
  EXPECT_EQ(Has(number, "k"), (Values{"old", "new"}));

  world_.network.HealAll();
  Write("after", "1");
  ASSERT_TRUE(RunUntil([&] { return Has(number, "after") == Values{"1"}; }));
  request_pass();
  EXPECT_EQ(Has(number, "k"), Values{"new"});
  Write("after", "2");
  ASSERT_TRUE(RunUntil([&] { return Has(number, "after").size() == 2; }));
  leader.Crash(false);
  leader.Boot();
  ASSERT_TRUE(RunUntil([&] { return Settled(); }));
  EXPECT_EQ(leader.repairs(), 0U);
  EXPECT_EQ(Has(number, "after"), (Values{"1", "2"}));
  EXPECT_EQ(Has(number, "lost"), Values{});
}

// The parameter says whether the rule about empty logs is on. Off, it is a planted fault.
class OldLogTest : public CompactionTest, public testing::WithParamInterface<bool> {
 protected:
  OldLogTest() {
    if (!GetParam()) PlantInCompaction<OldLog>(world_);
  }
};
INSTANTIATE_TEST_SUITE_P(Rule, OldLogTest, testing::Bool());

// The node's old log has a record whose deletion is gone from all members since.
TEST_P(OldLogTest, ANodeThatIsTakenAgainHasToBeginWithAnEmptyLog) {
  Write("k", "old");
  const NodeId returns = replicas_[2];
  const size_t machine = MachineNumber(returns);
  const NodeId stands_in(10 - replicas_[0].value() - replicas_[1].value() - replicas_[2].value());
  const size_t here = MachineNumber(replicas_[0]);
  ASSERT_TRUE(RunUntil([&] { return Has(machine, "k") == Values{"old"}; }));
  cluster_.machine(machine).Crash(false);
  Give({replicas_[0], replicas_[1], stands_in});
  Write("k", std::nullopt);
  ASSERT_TRUE(WriteUntil([&] { return Has(here, "k").empty(); }));
  Give(replicas_);
  cluster_.machine(machine).Boot();
  ASSERT_TRUE(RunLonger([&] { return cluster_.Unsettled(true).empty(); }))
      << cluster_.Unsettled(true);
  const std::string finding = FindingAbout(machine);
  EXPECT_EQ(!finding.contains("k is \"old\""), GetParam()) << finding;
  EXPECT_EQ(Has(machine, "k").empty(), GetParam());
  EXPECT_FALSE(Has(machine, "clock").empty());
}

// Only the leader can confirm that the old log may go, and it is not among the wanted replicas.
TEST_F(CompactionTest, ANodeWithAnOldLogReplacesTheLeader) {
  Write("k", "old");
  const NodeId returns = replicas_[2];
  const size_t machine = MachineNumber(returns);
  const NodeId stands_in(10 - replicas_[0].value() - replicas_[1].value() - replicas_[2].value());
  ASSERT_TRUE(RunUntil([&] { return Has(machine, "k") == Values{"old"}; }));
  cluster_.machine(machine).Crash(false);
  Give({replicas_[0], replicas_[1], stands_in});
  const auto leader = ReplicaOn(MachineNumber(replicas_[0]))->replica;
  ASSERT_TRUE(RunLonger([&] { return !leader->Status().configuration.Contains(returns); }));
  Give({replicas_[1], stands_in, returns});
  ASSERT_TRUE(leader->is_leader());
  cluster_.machine(machine).Boot();
  EXPECT_TRUE(RunLonger([&] { return cluster_.Unsettled(true).empty(); }))
      << cluster_.Unsettled(true);
}

class LoneCompactionTest : public SimClusterTest {
 protected:
  LoneCompactionTest() : SimClusterTest(1, 1) {}

  // A compacted topic without passes, until StartCompaction.
  static broker::TopicSettingsChange Paused(broker::TopicSettingsChange settings) {
    settings.cleanup_policy = broker::kCleanupCompact;
    settings.kept["min.compaction.lag.ms"] = "3600000";
    return settings;
  }
  void StartCompaction() {
    broker::TopicSettingsChange change;
    change.kept["min.compaction.lag.ms"] = "0";
    cluster_.machine(0).node().AlterTopic("t", change, std::nullopt, [](const auto&) {});
  }
};

// The fault: the loop heard of a finished retention while the writer adopted a compacted file. It
// took the half-done step for a failure of the disk, and closed the replica.
TEST_F(LoneCompactionTest, APassBesideRetentionLeavesTheReplicaOpen) {
  broker::TopicSettingsChange settings = TableSettings();
  settings.segment_ms = 100;
  ASSERT_NO_FATAL_FAILURE(CreateTopic(settings));
  Machine& machine = cluster_.machine(0);
  machine.SetOverlaps(true);
  const auto hosted = machine.node().host().Find(topic()->group(0));
  const cluster::CompactionCounters& counters = machine.node().compaction();
  int refused = 0;
  for (int i = 0; i < 400'000 && counters.passes < 100 && !world_.failed(); ++i) {
    if (i % 100 == 0) {
      log::BatchBuilder builder;
      builder.Add("k", std::to_string(i), world_.clock.WallMs());
      hosted->partition->Produce(builder.Take(), std::nullopt,
                                 [&](const auto& result) { refused += result.ok() ? 0 : 1; });
    }
    machine.node().retention().RunPass();
    world_.fabric.RunFor(kMs / 2);
  }
  machine.SetOverlaps(false);
  world_.fabric.RunFor(kSecond);
  EXPECT_GE(counters.passes, 100U);
  EXPECT_EQ(refused, 0);
}

TEST_F(LoneCompactionTest, ItNeedsRoomForItsResultOnlyAndReportsWhenThereIsNone) {
  const std::string words = "too little space for compaction";
  broker::TopicSettingsChange settings = TableSettings();
  settings.segment_bytes = 256 << 20;
  settings.segment_ms = 500;
  ASSERT_NO_FATAL_FAILURE(CreateTopic(settings));
  cluster_.machine(0).SetFreeBytes(100 << 20);
  const cluster::CompactionCounters& counters = cluster_.machine(0).node().compaction();
  ASSERT_TRUE(RunUntil([&] {
    Produce(1);
    return counters.passes > 0;
  }));
  Produce(20);
  world_.fabric.RunFor(kSecond);
  Produce(1);  // closes the segment
  cluster_.machine(0).SetFreeBytes(100 << 10);
  EXPECT_FALSE(Says(0, words)) << "others may make room soon";
  world_.fabric.RunFor(400 * kSecond);
  EXPECT_TRUE(Says(0, words)) << WhatIsSaidBy(0);
  const uint64_t passes = counters.passes;
  cluster_.machine(0).SetFreeBytes(UINT64_MAX);
  EXPECT_TRUE(RunUntil([&] { return counters.passes > passes && counters.waiting_ms == 0; }));
  EXPECT_TRUE(RunUntil([&] { return !Says(0, words); }));
}

TEST_F(LoneCompactionTest, AFailedPassGivesItsDiskSpaceBackAndIsRepeatedSoonAfterSpaceReturns) {
  ASSERT_NO_FATAL_FAILURE(CreateTopic(Paused({.segment_bytes = 8 << 20, .segment_ms = 3'600'000})));
  Machine& machine = cluster_.machine(0);
  const auto hosted = machine.node().host().Find(topic()->group(0));
  log::BatchBuilder superseded;
  superseded.Add("0", "old", world_.clock.WallMs());
  hosted->partition->Produce(superseded.Take(), std::nullopt, [](const auto&) {});
  ASSERT_NO_FATAL_FAILURE(Produce(440));
  ASSERT_EQ(hosted->replica->log()->sealed_segments().size(), 1U);
  // Enough for writes, but not for a copy of the segment.
  machine.SetFreeBytes(6 << 20);
  StartCompaction();
  const cluster::CompactionCounters& counters = machine.node().compaction();
  ASSERT_TRUE(RunUntil([&] { return counters.written_bytes > 0; }));
  EXPECT_EQ(counters.passes, 0U);
  EXPECT_GT(machine.node().FreeDiskBytes().value_or(0), uint64_t{5} << 20);
  Produce(1);
  machine.SetFreeBytes(UINT64_MAX);
  world_.fabric.RunFor(25 * kSecond);  // simulated
  EXPECT_GT(counters.passes, 0U);
}

TEST_F(LoneCompactionTest, SmallPartitionsAreCompactedOneDirectlyAfterAnother) {
  constexpr size_t kPartitions = 40;
  cluster::Node& node = cluster_.machine(0).node();
  node.CreateTopic("t", kPartitions, 1, Paused({.segment_ms = 100}), [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] { return topic() != nullptr && cluster_.Unsettled(true).empty(); }));
  for (int round = 0; round < 3; ++round) {
    for (size_t i = 0; i < kPartitions; ++i) {
      log::BatchBuilder builder;
      builder.Add(base::StrCat("k", round / 2), "v", world_.clock.WallMs());
      node.host()
          .Find(topic()->group(i))
          ->partition->Produce(builder.Take(), std::nullopt, [](const auto&) {});
    }
    world_.fabric.RunFor(kSecond);
  }
  StartCompaction();
  ASSERT_TRUE(RunUntil([&] { return node.compaction().passes > 0; }));
  world_.fabric.RunFor(3 * kSecond);  // simulated
  EXPECT_EQ(node.compaction().removed_records, kPartitions);
}

TEST_F(LoneCompactionTest, ItRunsWhileAFullDiskRejectsWrites) {
  ASSERT_NO_FATAL_FAILURE(CreateTopic({.segment_bytes = broker::kMinTopicSegmentBytes}));
  Produce(20);
  cluster::Node& node = cluster_.machine(0).node();
  cluster_.machine(0).SetFreeBytes(3 << 20);
  log::BatchBuilder builder;
  builder.Add("k", "v", world_.clock.WallMs());
  absl::Status stored;
  node.host()
      .Find(topic()->group(0))
      ->partition->Produce(builder.Take(), std::nullopt,
                           [&](const auto& result) { stored = result.status(); });
  ASSERT_TRUE(RunUntil([&] { return absl::IsResourceExhausted(stored); }));
  node.AlterTopic("t", {.cleanup_policy = broker::kCleanupCompact}, std::nullopt,
                  [](const auto&) {});
  EXPECT_TRUE(RunUntil([&] { return node.compaction().passes > 0; }));
  cluster_.machine(0).SetFreeBytes(UINT64_MAX);
  Produce(1);
}

}  // namespace
}  // namespace cairn::sim

// Replicas that have lost acknowledged entries with their journal.
#include <gtest/gtest.h>

#include <optional>
#include <utility>
#include <vector>

#include "cluster/loss/loss_acceptance.h"
#include "env/files.h"
#include "log/loss_gap.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

// The parameter is the seed, and chooses the machine of each role.
class LostJournalTest : public SimClusterTest, public testing::WithParamInterface<uint64_t> {
 protected:
  LostJournalTest() : SimClusterTest(GetParam()) {}

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(CreateTopic());
    group_ = topic()->group(0);
    ASSERT_NO_FATAL_FAILURE(Produce(1));
    world_.fabric.RunFor(5 * kSecond);
  }

  size_t NumberOf(const Machine& machine) { return *cluster_.MachineOf(machine.node().id()); }
  std::shared_ptr<consensus::RaftReplica> ReplicaOn(const Machine& machine) {
    const auto hosted = machine.up() ? machine.node().host().Find(group_) : nullptr;
    return hosted == nullptr ? nullptr : hosted->replica;
  }
  Machine* Leader() {
    for (Machine* const machine : {&a_, &b_, &c_}) {
      if (const auto replica = ReplicaOn(*machine); replica != nullptr && replica->serves())
        return machine;
    }
    return nullptr;
  }
  // Small enough for the journal.
  void Acknowledge(int records) {
    ASSERT_TRUE(RunUntil([&] { return Leader() != nullptr; }));
    for (int i = 0; i < records; ++i) {
      log::BatchBuilder builder;
      builder.Add(base::StrCat("small-", i), "value", world_.clock.WallMs());
      const auto stored = std::make_shared<bool>(false);  // the answer may come late
      Leader()->node().host().Find(group_)->partition->Produce(
          builder.Take(), std::nullopt, [stored](const auto& result) { *stored = result.ok(); });
      ASSERT_TRUE(RunUntil([&] { return *stored; }));
    }
    end_ = ReplicaOn(*Leader())->log()->end_offset();
  }
  static void LoseJournal(Machine& machine,
                          const env::CrashChoice& choice = env::CrashChoice::DropAll()) {
    Disk disk = machine.CopyDisk();
    disk.fs->Crash(choice);
    ASSERT_TRUE(env::RemoveTree(*disk.fs, "/data/journal").ok());
    machine.Insert(std::move(disk));
  }
  std::vector<cluster::LossDecision> Accept(Machine& asked,
                                            cluster::LossAcceptance::Request request = {}) {
    std::optional<std::vector<cluster::LossDecision>> decisions;
    asked.node().loss_acceptance().Accept(std::move(request), [&](auto answer) {
      ASSERT_TRUE(answer.ok()) << answer.status();
      decisions = *std::move(answer);
    });
    EXPECT_TRUE(RunUntil([&] { return decisions.has_value(); }));
    return decisions.value_or(std::vector<cluster::LossDecision>());
  }
  void ExpectNoLeader() {
    EXPECT_FALSE(RunUntil([&] { return Leader() != nullptr; }));
  }
  void ExpectAllRecords(const Machine& machine) {
    const auto kept = ReplicaOn(machine)->log();
    EXPECT_EQ(kept->end_offset(), has_gap_ ? log::OffsetAfterLossGap(end_) : end_);
    const auto last = kept->Read(end_ - 1, end_, 1);
    EXPECT_TRUE(last.ok() && last->size() == 1) << last.status();
  }
  void ExpectHealed() {
    ASSERT_TRUE(RunUntil([&] { return Settled() && WhatIsSaidBy(0) == "said:\n"; }))
        << WhatIsSaidBy(0);
    for (const Machine* const machine : {&a_, &b_, &c_}) {
      ExpectAllRecords(*machine);
      EXPECT_FALSE(ReplicaOn(*machine)->awaits_lost_entries());
    }
  }

  bool has_gap_ = false;
  Machine& a_ = cluster_.machine(GetParam() % 3);
  Machine& b_ = cluster_.machine((GetParam() + 1) % 3);
  Machine& c_ = cluster_.machine((GetParam() + 2) % 3);
  GroupId group_;
  Offset end_;
};

TEST_P(LostJournalTest, ANodeHealsUnderItsOldLeaderAndVotesAgain) {
  ASSERT_NO_FATAL_FAILURE(Acknowledge(20));
  LoseJournal(b_);
  b_.Boot();
  ASSERT_NO_FATAL_FAILURE(ExpectHealed());
  a_.Crash(false);
  b_.Crash(false);
  b_.Boot();
  EXPECT_TRUE(RunUntil([&] { return Leader() != nullptr; }));
}

TEST_P(LostJournalTest, ItElectsNoStaleReplicaAlsoAfterARestart) {
  c_.Crash(false);
  ASSERT_NO_FATAL_FAILURE(Acknowledge(20));
  a_.Crash(false);
  LoseJournal(b_);
  c_.Boot();
  for (int start = 0; start < 2; ++start) {
    b_.Crash(false);
    b_.Boot();
    ExpectNoLeader();
  }
  EXPECT_LT(ReplicaOn(b_)->log()->end_offset(), end_);
  EXPECT_TRUE(Says(NumberOf(c_), "accept-loss")) << WhatIsSaidBy(NumberOf(c_));
  EXPECT_EQ(Accept(c_, {.topic = "t"}).at(0).awaited.size(), 1U);
  ExpectNoLeader();
  a_.Boot();
  ExpectHealed();
}

TEST_P(LostJournalTest, AnAcceptedLossContinuesFromTheMostUpToDateLog) {
  c_.Crash(false);
  ASSERT_NO_FATAL_FAILURE(Acknowledge(20));
  LoseJournal(a_, env::CrashChoice::KeepAll());
  LoseJournal(b_);
  for (Machine* const machine : {&a_, &b_, &c_}) machine->Boot();
  ExpectNoLeader();
  const auto planned = Accept(b_, {.topic = "t", .dry_run = true});
  ASSERT_EQ(planned.size(), 1U);
  EXPECT_EQ(planned[0].source, a_.node().id());
  EXPECT_EQ(planned[0].end.end_offset, end_);
  ExpectNoLeader();
  a_.Pause();
  for (const Machine* const shorter : {&b_, &c_})
    ReplicaOn(*shorter)->AcceptLoss(planned[0].end.last);
  world_.fabric.RunFor(10 * kSecond);
  EXPECT_FALSE(ReplicaOn(b_)->is_leader() || ReplicaOn(c_)->is_leader());
  a_.Resume();
  ExpectNoLeader();
  Accept(b_);
  has_gap_ = true;
  ExpectHealed();
  EXPECT_TRUE(Accept(b_).empty());
}

TEST_P(LostJournalTest, ALostNodeIsLeftOutOnRequest) {
  ASSERT_NO_FATAL_FAILURE(Acknowledge(20));
  const NodeId lost = c_.node().id();
  c_.Crash(false);
  LoseJournal(b_);
  world_.fabric.RunFor(5 * kSecond);
  b_.Boot();
  ExpectNoLeader();
  Accept(b_, {.without = {lost}});
  ASSERT_TRUE(RunUntil([&] { return Leader() != nullptr; }));
  has_gap_ = true;
  ExpectAllRecords(*Leader());
}

INSTANTIATE_TEST_SUITE_P(Seeds, LostJournalTest, testing::Range<uint64_t>(1, 7));

}  // namespace
}  // namespace cairn::sim

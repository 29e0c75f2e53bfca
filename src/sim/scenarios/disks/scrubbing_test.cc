// Corruption in records that nobody reads is found while other copies exist (docs/adr/0086).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "sim/scenarios/membership/change_testing.h"

namespace cairn::sim {
namespace {

class ScrubbingTest : public ChangeSimTest {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(ChangeSimTest::SetUp());
    world_.on_note = [this](std::string_view note) {
      if (note.starts_with("m1: scrubbing has completed a pass")) ++passes_;
    };
  }
  void TearDown() override {
    world_.on_note = nullptr;
    ChangeSimTest::TearDown();
  }

  void SetInterval(int64_t seconds) {
    ASSERT_OK(Run(cluster::ChangeSettings{.scrub_interval_ms = seconds * 1000}));
  }
  bool IsRepairedWithin(size_t number, int seconds) {
    return Within(seconds, [&] { return !At(number).RotRemains(); });
  }

  int passes_ = 0;  // of machine 1
};

TEST_F(ScrubbingTest, RepairsCorruptionThatNobodyReads) {
  ASSERT_NO_FATAL_FAILURE(CreateFilled({0, 1, 2}));
  Corrupt(1);
  ASSERT_FALSE(IsRepairedWithin(1, 60));
  SetInterval(60);
  EXPECT_TRUE(IsRepairedWithin(1, 90));
}

TEST_F(ScrubbingTest, WaitsForAReplicaThatIsDown) {
  ASSERT_NO_FATAL_FAILURE(CreateFilled({0, 1}));
  // A replacement for the node would read the corrupt entry, too.
  ASSERT_OK(Run(cluster::ChangeSettings{.grace_ms = 600'000}));
  Corrupt(0);
  At(1).Crash(false);
  Pass(5);
  SetInterval(10);
  Pass(25);

  At(1).Boot();
  EXPECT_TRUE(IsRepairedWithin(0, 60)) << WhatIsSaidBy(0);
  EXPECT_TRUE(Within(30, [&] { return AcceptsWrite(); })) << WhatIsSaidBy(0);
}

TEST_F(ScrubbingTest, AReplicaThatHasRestartedSuppliesARepairWithoutALeader) {
  ASSERT_NO_FATAL_FAILURE(CreateFilled({0, 1}));
  ASSERT_OK(Run(cluster::ChangeSettings{.grace_ms = 600'000}));
  Pass(2);
  Corrupt(0);
  At(1).Crash(false);
  const auto log = At(0).node().host().Find(topic()->group(0))->log();
  for (Index next = log->first_index(); !log->damaged() && next < log->end_index();) {
    next = log->Verify(next, 1 << 20).value().next;
  }
  ASSERT_TRUE(log->damaged());
  Pass(5);

  At(1).Boot();
  EXPECT_TRUE(IsRepairedWithin(0, 60)) << WhatIsSaidBy(0);
  EXPECT_TRUE(Within(30, [&] { return AcceptsWrite(); })) << WhatIsSaidBy(0);
}

TEST_F(ScrubbingTest, AnOldBatchThatIsCorruptOnAllReplicasStopsNoWrites) {
  ASSERT_NO_FATAL_FAILURE(CreateFilled({0, 1, 2}));
  for (size_t number = 0; number < 3; ++number) {
    ASSERT_TRUE(At(number).Rot(Machine::Rotting::kFirstBatch, "/t~"));
  }
  SetInterval(10);
  ASSERT_TRUE(Within(60, [&] { return Says(0, "not repaired yet"); })) << WhatIsSaidBy(0);
  Pass(30);
  EXPECT_TRUE(AcceptsWrite()) << WhatIsSaidBy(0);
  EXPECT_THAT(WhatIsSaidBy(0), testing::HasSubstr("is damaged"));
}

TEST_F(ScrubbingTest, ABatchThatIsCorruptOnAllReplicasSurvivesRestartsAndCanBeDeleted) {
  ASSERT_NO_FATAL_FAILURE(CreateFilled({0, 1, 2}));
  for (size_t number = 0; number < 3; ++number) {
    ASSERT_TRUE(At(number).Rot(Machine::Rotting::kFirstBatch, "/t~"));
  }
  SetInterval(10);
  ASSERT_TRUE(Within(60, [&] { return Says(0, "not repaired yet"); })) << WhatIsSaidBy(0);
  for (size_t number = 0; number < 3; ++number) At(number).Crash(false);
  for (size_t number = 0; number < 3; ++number) At(number).Boot();
  Pass(30);
  EXPECT_TRUE(AcceptsWrite()) << WhatIsSaidBy(0);

  ASSERT_OK(Run(cluster::DeleteRecords{{{topic()->number, PartitionId(0), Offset(1)}}}));
  EXPECT_TRUE(Within(120, [&] { return WhatIsSaidBy(0) == "said:\n"; })) << WhatIsSaidBy(0);
  EXPECT_TRUE(AcceptsWrite()) << WhatIsSaidBy(0);
}

TEST_F(ScrubbingTest, MakesOnePassInEachInterval) {
  ASSERT_NO_FATAL_FAILURE(CreateFilled({0, 1, 2}));
  SetInterval(30);
  Pass(300);
  EXPECT_NEAR(passes_, 10, 1);
}

TEST_F(ScrubbingTest, CompletesItsPassOnANodeThatKeepsRestarting) {
  ASSERT_NO_FATAL_FAILURE(CreateFilled({0, 1, 2}));
  Create("others", std::vector(20, Machines{0, 1, 2}));
  SetInterval(100);
  for (int restart = 0; restart < 6; ++restart) {
    Pass(45);
    At(1).Crash(false);
    At(1).Boot();
  }
  EXPECT_GT(passes_, 0);
}

TEST_F(ScrubbingTest, AnUnreadableLogIsReportedUntilItCanBeReadAndStopsNoPass) {
  ASSERT_NO_FATAL_FAILURE(CreateFilled({0, 1, 2}));
  At(1).SetLastingFault({{env::SimOp::kRead, "/t~"}});
  SetInterval(20);
  EXPECT_TRUE(Within(120, [&] { return Says(0, "background duty \"scrubbing\""); }));
  EXPECT_GT(passes_, 1);

  SetInterval(1'000'000);
  At(1).SetLastingFault(std::nullopt);
  EXPECT_TRUE(Within(20, [&] { return WhatIsSaidBy(0) == "said:\n"; })) << WhatIsSaidBy(0);
}

TEST_F(ScrubbingTest, TheLastReplicaIsRepairedBeforeTheOthersAreDeleted) {
  ASSERT_NO_FATAL_FAILURE(CreateFilled({0, 1, 2}));
  Corrupt(0);
  Reassign({0});
  ASSERT_TRUE(Within(30, [&] { return Voters().size() == 2 || Voters().size() == 1; }));
  EXPECT_FALSE(At(0).RotRemains());
  EXPECT_TRUE(GetsVoters({0}));
}

TEST_F(ScrubbingTest, AReplicaThatCannotBeReadKeepsTheOthers) {
  ASSERT_NO_FATAL_FAILURE(CreateFilled({0, 1, 2}));
  At(1).SetLastingFault({{env::SimOp::kRead, "00000000000000000000.store"}});
  Reassign({0, 1});
  EXPECT_TRUE(Within(90, [&] { return Says(0, "partition t/0 on node 2"); })) << WhatIsSaidBy(0);
  EXPECT_THAT(WhatIsSaidBy(0), testing::HasSubstr("the replicas that remain are being verified"));
  EXPECT_EQ(Voters(), (Machines{0, 1, 2}));

  At(1).SetLastingFault(std::nullopt);
  EXPECT_TRUE(GetsVoters({0, 1}));
}

TEST_F(ScrubbingTest, AMoveReadsNoReplicaButTheLeaders) {
  ASSERT_NO_FATAL_FAILURE(CreateFilled({0, 1}));
  At(1).SetLastingFault({{env::SimOp::kRead, "/0/00000000000000000000.store"}});
  Reassign({2, 1});
  EXPECT_TRUE(GetsVoters({1, 2})) << WhatIsSaidBy(0);
}

TEST_F(ScrubbingTest, ARepairAsksTheReplicaThatIsLeaving) {
  ASSERT_NO_FATAL_FAILURE(CreateFilled({0, 1}));
  Corrupt(0);
  SetState(1, cluster::NodeState::kDraining);
  EXPECT_TRUE(IsRepairedWithin(0, 30)) << WhatIsSaidBy(0);
  EXPECT_TRUE(GetsVoters({0, 2}, 30)) << WhatIsSaidBy(0);
  EXPECT_TRUE(AcceptsWrite());
}

}  // namespace
}  // namespace cairn::sim

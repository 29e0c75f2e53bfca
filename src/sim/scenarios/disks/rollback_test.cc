// Disks and directories that are restored from snapshots (docs/adr/0087).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/status_testing.h"
#include "cluster/loss/loss_acceptance.h"
#include "consensus/raft/raft_replica.h"
#include "log/loss_gap.h"
#include "log/records.h"
#include "sim/operators/rollbacks.h"
#include "sim/scenarios/disks/rollback_testing.h"

namespace cairn::sim {
namespace {

using testing::HasSubstr;

TEST_F(RollbackTest, AFormerSoleReplicaErasesNothingAndIsRebuilt) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({0}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const Disk snapshot = At(0).CopyDisk();
  ASSERT_NO_FATAL_FAILURE(SetFactor(3));
  ASSERT_NO_FATAL_FAILURE(Write("second"));

  for (int restore = 0; restore < 2; ++restore) {
    Restore(0, snapshot);
    At(0).Boot();
    ExpectHealedWith({"first", "second"});
  }
  At(1).Crash(false);
  Write("third");
}

TEST_F(RollbackTest, ARestoredNodeElectsNoStaleReplicaAlsoAfterFurtherStarts) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({0, 1, 2}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const Disk snapshot = At(1).CopyDisk();
  ASSERT_NO_FATAL_FAILURE(Write("second"));
  At(2).Crash(false);
  ASSERT_NO_FATAL_FAILURE(Write("third"));
  At(0).Crash(false);

  Restore(1, snapshot);
  At(2).Boot();
  for (int start = 0; start < 2; ++start) {
    At(1).Crash(false);
    At(1).Boot();
    EXPECT_FALSE(Within(20, [&] { return Leader().has_value(); }));
    EXPECT_FALSE(At(1).node().health().Readiness().ok());
    EXPECT_THAT(WhatIsSaidBy(1), HasSubstr("went back in time"));
  }
  At(0).Boot();
  ExpectHealedWith({"first", "second", "third"});
}

TEST_F(RollbackTest, APartitionThatTheSnapshotDoesNotKnowIsNotFoundedAgain) {
  const Disk snapshot = At(0).CopyDisk();
  ASSERT_NO_FATAL_FAILURE(CreateOn({0}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  Restore(0, snapshot);
  At(0).Boot();
  EXPECT_FALSE(Within(30, [&] { return Leader().has_value(); }));
  EXPECT_THAT(WhatIsSaidBy(1), HasSubstr("partition t/0"));
}

TEST_F(RollbackTest, APartitionWithTwoReplicasThatIsCreatedDuringTheRestoreElectsALeader) {
  const Disk snapshot = At(1).CopyDisk();
  cluster_.OrderAndWait(cluster::ChangeSettings{.grace_ms = 700'000});
  Pass(4);
  Restore(1, snapshot);
  ASSERT_OK(Run(cluster::CreateTopic{
      .name = "t", .replication_factor = 2, .partitions = {{ids_[0], ids_[1]}}}));
  Pass(2);
  group_ = topic()->group(0);

  At(1).Boot();
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  ExpectHealedWith({"first"});
}

TEST_F(RollbackTest, APartitionWithTwoReplicasThatWasUsedAfterTheSnapshotStaysOffline) {
  const Disk snapshot = At(1).CopyDisk();
  ASSERT_NO_FATAL_FAILURE(CreateOn({1, 0}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  Restore(1, snapshot);
  At(1).Boot();
  EXPECT_FALSE(Within(30, [&] { return On(1) != nullptr && !On(1)->replica->went_back(); }));
  EXPECT_EQ(ValuesOn(0), Values{"first"});
}

TEST_F(RollbackTest, TheOnlyReplicaContinuesWithAGapOnRequest) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({1}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const Disk snapshot = At(1).CopyDisk();
  ASSERT_NO_FATAL_FAILURE(Write("second"));
  Restore(1, snapshot);
  At(1).Boot();
  Pass(15);
  EXPECT_FALSE(Leader().has_value());
  EXPECT_THAT(WhatIsSaidBy(0), testing::AllOf(HasSubstr("t/0"), HasSubstr("accept-loss")));

  ASSERT_EQ(Accept(0).size(), 1U);
  ASSERT_NO_FATAL_FAILURE(Write("third"));
  ExpectHealedWith({"first", "third"});
  EXPECT_GT(On(1)->log()->end_offset(), log::OffsetAfterLossGap(Offset(1)));
}

TEST_F(RollbackTest, TheOnlyReplicaContinuesAlthoughItsLogNamesFormerVoters) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({1, 0, 2}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const Disk snapshot = At(1).CopyDisk();
  ASSERT_NO_FATAL_FAILURE(SetFactor(1));
  ASSERT_EQ(topic()->partitions[0].replicas, std::vector{ids_[1]});
  ASSERT_NO_FATAL_FAILURE(Write("second"));
  Restore(1, snapshot);
  At(1).Boot();
  Pass(15);

  ASSERT_EQ(Accept(0).size(), 1U);
  ASSERT_NO_FATAL_FAILURE(Write("third"));
  ExpectHealedWith({"first", "third"});
}

TEST_F(RollbackTest, OfTwoReplicasTheIntactOneIsChosen) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({1}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const Disk snapshot = At(1).CopyDisk();
  ASSERT_NO_FATAL_FAILURE(SetFactor(2));
  ASSERT_NO_FATAL_FAILURE(Write("second"));
  Restore(1, snapshot);
  At(1).Boot();
  Pass(15);

  const Decisions decisions = Accept(0);
  ASSERT_EQ(decisions.size(), 1U);
  EXPECT_EQ(decisions[0].rebuilt, std::vector{ids_[1]});
  ExpectHealedWith({"first", "second"});
}

TEST_F(RollbackTest, AllNodesContinueFromSnapshotsOfDifferentTimes) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({0, 1, 2}));
  std::vector<Disk> snapshots;
  for (const char* const value : {"first", "second", "third"}) {
    ASSERT_NO_FATAL_FAILURE(Write(value));
    snapshots.push_back(At(snapshots.size()).CopyDisk());
  }
  ASSERT_NO_FATAL_FAILURE(Write("other"));
  for (size_t number = 0; number < 3; ++number) Restore(number, snapshots[number]);
  for (size_t number = 0; number < 3; ++number) At(number).Boot();
  Pass(15);
  for (size_t number = 0; number < 3; ++number) {
    EXPECT_THAT(WhatIsSaidBy(number), HasSubstr("accept-loss")) << number;
  }

  const Decisions of_controller = Accept(0);
  ASSERT_EQ(of_controller.size(), 1U);
  EXPECT_TRUE(of_controller[0].precedes_partitions);
  Pass(5);
  const Decisions of_partitions = Accept(0);
  const auto of_topic =
      std::ranges::find(of_partitions, group_, [](const auto& one) { return one.end.group; });
  ASSERT_NE(of_topic, of_partitions.end());
  EXPECT_EQ(of_topic->source, ids_[2]);
  ExpectHealedWith({"first", "second", "third"});
}

TEST_F(RollbackTest, SnapshotsOfOneMomentAndPowerCutsAreNoRollback) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({0, 1, 2}));
  ASSERT_TRUE(TryWrite(*Leader(), "first"));
  std::vector<Disk> snapshots;
  snapshots.reserve(3);
  for (size_t number = 0; number < 3; ++number) snapshots.push_back(At(number).CopyDisk());
  ASSERT_NO_FATAL_FAILURE(Write("second"));
  for (size_t number = 0; number < 3; ++number) Restore(number, snapshots[number]);
  for (size_t number = 0; number < 3; ++number) At(number).Boot();
  ExpectHealedWith({"first"});
  EXPECT_EQ(world_.coverage.TimesReached("rollback-found"), 0U);
}

TEST_F(RollbackTest, ADeletedDefaultTopicStaysDeletedAfterAPowerCut) {
  Pass(5);
  for (size_t number = 0; number < 3; ++number) At(number).Crash(false);
  for (size_t number = 0; number < 3; ++number) At(number).Boot();
  Pass(10);
  EXPECT_EQ(At(0).node().metadata()->metadata.FindTopic("default"), nullptr);
}

TEST_F(RollbackTest, AnIdleClusterStoresNoCheckpoint) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({0, 1, 2}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const auto history = [this] {
    return consensus::StableStore(*At(0).CopyStore(), world_.fabric).LoadHistory().value();
  };
  Pass(70);  // the feature level is committed
  const consensus::DiskHistory before = history();
  Pass(60);
  EXPECT_EQ(history(), before);
}

TEST_F(RollbackTest, AnOldDirectoryOfACompactedTopicIsRebuilt) {
  broker::TopicSettings settings;
  settings.cleanup_policy = broker::kCleanupCompact;
  ASSERT_NO_FATAL_FAILURE(CreateOn({0, 1, 2}, settings));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const Disk snapshot = At(2).CopyDisk();
  ASSERT_NO_FATAL_FAILURE(Write("second"));
  At(2).Crash(false);
  At(2).Boot();  // empties the journal
  Pass(5);

  ASSERT_NO_FATAL_FAILURE(RestoreDirectory(2, snapshot));
  At(2).Boot();
  ExpectHealedWith({"first", "second"});
  const auto stored = consensus::StableStore(*At(2).CopyStore(), world_.fabric).Load(group_);
  EXPECT_NE(stored.value().departure.index, Index()) << "the old log was kept";
}

TEST_F(RollbackTest, AnOldDirectoryOfAReplicaThatLeftAndReturnedIsRebuilt) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({0, 1, 2}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const std::array snapshots = {At(0).CopyDisk(), At(1).CopyDisk(), At(2).CopyDisk()};
  ASSERT_NO_FATAL_FAILURE(SetFactor(2));
  size_t moved = 0;
  while (std::ranges::contains(topic()->partitions[0].replicas, ids_[moved])) ++moved;
  ASSERT_TRUE(Within(30, [&] { return On(moved) == nullptr; }));
  ASSERT_NO_FATAL_FAILURE(Write("second"));
  cluster_.OrderAndWait(
      cluster::DeleteRecords{.places = {{topic()->number, PartitionId(0), Offset(2)}}});
  Pass(15);
  ASSERT_NO_FATAL_FAILURE(SetFactor(3));
  ASSERT_NO_FATAL_FAILURE(Write("third"));
  ASSERT_GT(On(moved)->log()->first_index(), Index(3)) << "it has not begun with a snapshot";
  At(moved).Crash(false);
  At(moved).Boot();  // empties the journal
  Pass(5);

  ASSERT_NO_FATAL_FAILURE(RestoreDirectory(moved, snapshots.at(moved)));
  At(moved).Boot();
  ExpectHealedWith({"third"});
}

TEST_F(RollbackTest, AnOldDirectoryDoesNotVoteUntilItHasCaughtUp) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({0, 1, 2}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const Disk snapshot = At(1).CopyDisk();
  At(2).Crash(false);
  ASSERT_NO_FATAL_FAILURE(Write("second"));
  At(1).Crash(false);
  At(1).Boot();  // empties the journal
  Pass(5);

  At(0).Crash(false);
  ASSERT_NO_FATAL_FAILURE(RestoreDirectory(1, snapshot));
  At(1).Boot();
  At(2).Boot();
  EXPECT_FALSE(Within(20, [&] { return Leader().has_value(); }));
  At(0).Boot();
  ExpectHealedWith({"first", "second"});
}

// Machine 0 leads its own history, which ends with "other". The others have "second" in its place.
class TwoHistoriesTest : public RollbackTest {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(RollbackTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(CreateOn({0}));
    // A node opens a partition without a controller only if its metadata snapshot has it.
    for (int i = 0; i < 20; ++i) cluster_.OrderAndWait(cluster::ChangeSettings());
    ASSERT_NO_FATAL_FAILURE(Write("first"));
    const Disk snapshot = At(0).CopyDisk();
    ASSERT_NO_FATAL_FAILURE(SetFactor(3));
    ASSERT_NO_FATAL_FAILURE(Write("second"));

    Restore(0, snapshot);
    ASSERT_NO_FATAL_FAILURE(HideRollback(0));
    ASSERT_TRUE(Within(10, [&] { return Leader().has_value(); }));
    ASSERT_TRUE(TryWrite(0, "other"));
    At(1).Boot();
    At(2).Boot();
    ASSERT_TRUE(Within(30, [&] { return Says(1, "t/0 has two histories"); })) << WhatIsSaidBy(1);
  }
};

TEST_F(TwoHistoriesTest, BothAreKeptAcrossRestarts) {
  for (size_t number = 0; number < 3; ++number) {
    At(number).Crash(false);
    At(number).Boot();
    Pass(15);
  }
  EXPECT_THAT(WhatIsSaidBy(1), HasSubstr("accept-loss t --keep NODE"));
  EXPECT_EQ(ValuesOn(0), (Values{"first", "other"}));
  EXPECT_EQ(ValuesOn(1), (Values{"first", "second"}));
  EXPECT_EQ(ValuesOn(2), (Values{"first", "second"}));
}

TEST_F(TwoHistoriesTest, TheOperatorKeepsThatOfTheMajority) {
  EXPECT_EQ(Accept(0, {.keep = ids_[1]}).at(0).rebuilt, std::vector{ids_[0]});
  ExpectHealedWith({"first", "second"});
}

TEST_F(TwoHistoriesTest, TheOperatorKeepsThatOfTheRestoredNode) {
  EXPECT_EQ(Accept(1, {.keep = ids_[0]}).at(0).rebuilt, (std::vector{ids_[1], ids_[2]}));
  ExpectHealedWith({"first", "other"});
}

// Machines 0 and 1 are restored together, and run without machine 2, which has later records. Each
// side creates a topic, and both get the same number.
class RestoredMajorityTest : public RollbackTest {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(RollbackTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(CreateOn({0, 1, 2}));
    ASSERT_NO_FATAL_FAILURE(Write("first"));
    const std::array snapshots = {At(0).CopyDisk(), At(1).CopyDisk()};
    Create("intact", {{0, 1, 2}});
    ASSERT_NO_FATAL_FAILURE(Write("second"));

    At(2).Crash(false);
    At(2).NoteCopyRuns();  // its history may be given up
    for (size_t number = 0; number < 2; ++number) Restore(number, snapshots[number]);
    for (size_t number = 0; number < 2; ++number) At(number).Boot();
    ASSERT_NO_FATAL_FAILURE(Write("other"));
    cluster::CreateTopic create{.name = "restored", .partitions = {ids_}};
    create.replication_factor = 3;
    cluster_.OrderAndWait(create);
    ASSERT_NO_FATAL_FAILURE(Write("third"));
    At(2).Boot();
    Pass(15);
  }
  void KeepHistoryOf(size_t number) {
    for (int round = 0; round < 2; ++round) {
      Accept(number, {.keep = ids_[number]});
      Pass(15);
    }
  }
  bool AllHaveTopic(const std::string& name) {
    return std::ranges::all_of(cluster_.InService(), [&](size_t number) {
      return At(number).node().metadata()->metadata.FindTopic(name) != nullptr;
    });
  }
};

TEST_F(RestoredMajorityTest, NothingIsGivenUpWithoutAChoice) {
  const Decisions decisions = Accept(2);
  ASSERT_EQ(decisions.size(), 1U);
  EXPECT_TRUE(decisions[0].has_two_histories);
  Pass(15);
  EXPECT_EQ(At(2).node().LeaderOf(cluster::kControllerGroup), NodeId());
}

TEST_F(RestoredMajorityTest, TheOperatorKeepsTheIntactNodesHistory) {
  KeepHistoryOf(2);
  ExpectHealedWith({"first", "second"});
  EXPECT_TRUE(AllHaveTopic("intact"));
}

TEST_F(RestoredMajorityTest, TheOperatorKeepsTheRestoredNodesHistory) {
  KeepHistoryOf(0);
  ExpectHealedWith({"first", "other", "third"});
  EXPECT_TRUE(AllHaveTopic("restored"));
}

TEST_F(RollbackTest, ASnapshotThatStartsWithinTheCommittedRecordsIsIgnored) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({0, 1, 2}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const auto replica = On(1)->replica;
  const consensus::ReplicaStatus status = replica->Status();
  const Term term = status.term + 5;
  replica->Receive(ids_[2],
                   consensus::InstallSnapshot{term, status.last_index + 50, term, Index(1),
                                              status.configuration.Encode(), Offset(), ""});
  Pass(1);
  EXPECT_TRUE(replica->conflict().has_value());
  EXPECT_EQ(ValuesOn(1), Values{"first"});
}

TEST_F(RollbackTest, EntriesAtOtherOffsetsAreAConflictAndNoDiskFault) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({0, 1, 2}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const auto replica = On(1)->replica;
  const consensus::ReplicaStatus status = replica->Status();
  const Term term = status.term + 5;
  const log::Entry entry = log::MakeControlEntry(log::EntryKind::kBarrier, "",
                                                 status.last_index + 1, term, Offset(250), 0);
  replica->Receive(ids_[2],
                   consensus::AppendEntries{
                       term, status.last_index, status.last_term, status.commit_index, 1, {entry}});
  Pass(1);
  EXPECT_TRUE(replica->conflict().has_value());
  EXPECT_FALSE(replica->closed());
}

TEST_F(RollbackTest, TwoHistoriesInOneTermAreReportedAcrossRestarts) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({0, 1, 2}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  for (size_t number = 0; number < 3; ++number) At(number).Crash(false);
  const Disk snapshot = At(0).CopyDisk();
  for (const auto& [partner, value] : {std::pair(1U, "second"), std::pair(2U, "other")}) {
    Restore(0, snapshot);
    At(0).Boot();
    At(partner).NoteCopyRuns();  // its history may be given up
    At(partner).Boot();
    ASSERT_NO_FATAL_FAILURE(Write(value));
    if (partner == 1) At(partner).Crash(false);
  }

  At(1).Boot();
  ASSERT_TRUE(Within(60, [&] { return Says(2, "different committed entries"); }))
      << WhatIsSaidBy(2);

  // Also after a restart, when the node with the other history comes late.
  for (size_t number = 0; number < 3; ++number) At(number).Crash(false);
  At(0).Boot();
  At(2).Boot();
  Pass(60);
  At(1).Boot();
  for (size_t number = 0; number < 3; ++number) {
    ASSERT_TRUE(Within(60, [&] { return Says(number, "different committed entries"); }))
        << WhatIsSaidBy(number);
  }
  for (int round = 0; round < 2; ++round) {
    Accept(1, {.keep = ids_[1]});
    Pass(15);
  }
  ExpectHealedWith({"first", "second"});
}

// Only machine 0 votes in the controller's group.
class TwoNodeRollbackTest : public RollbackTest {
 protected:
  TwoNodeRollbackTest() : RollbackTest(2) {}
};

TEST_F(TwoNodeRollbackTest, TheStandbysNewerMetadataContinues) {
  const Disk snapshot = At(0).CopyDisk();
  ASSERT_NO_FATAL_FAILURE(CreateOn({0, 1}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  Restore(0, snapshot);
  At(0).Boot();
  Pass(15);

  EXPECT_EQ(Accept(1).at(0).source, ids_[1]);
  Pass(10);
  Accept(1);
  ASSERT_NO_FATAL_FAILURE(Write("second"));
  ExpectHealedWith({"first", "second"});
}

// One machine is a standby of the controller's group.
class FourNodeRollbackTest : public RollbackTest {
 protected:
  FourNodeRollbackTest() : RollbackTest(4) {}
};

TEST_F(FourNodeRollbackTest, TheNewestSnapshotMayBeAStandbys) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({1, 2, 3}));
  ASSERT_FALSE(At(0).node().controller_replica()->Status().configuration.IsVoter(ids_[3]));
  std::vector<Disk> snapshots;
  for (size_t number = 0; number < 4; ++number) {
    cluster_.OrderAndWait(cluster::ChangeSettings());
    if (number == 3) Write("first");
    Pass(4);
    snapshots.push_back(At(number).CopyDisk());
  }
  for (size_t number = 0; number < 4; ++number) Restore(number, snapshots[number]);
  for (size_t number = 0; number < 4; ++number) At(number).Boot();
  Pass(15);

  EXPECT_EQ(Accept(3).at(0).source, ids_[3]);
  Pass(10);
  Accept(3);
  ExpectHealedWith({"first"});
}

class GrownClusterRollbackTest : public RollbackTest {
 protected:
  GrownClusterRollbackTest() : RollbackTest(1) {}
};

TEST_F(GrownClusterRollbackTest, ASingleNodeStartsFromItsOwnSnapshot) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({0}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const Disk snapshot = At(0).CopyDisk();
  ASSERT_NO_FATAL_FAILURE(Write("second"));
  Restore(0, snapshot);
  At(0).Boot();
  ASSERT_NO_FATAL_FAILURE(Write("third"));
  ExpectHealedWith({"first", "third"});
}

TEST_F(GrownClusterRollbackTest, ARestoredSingleNodeIssuesNoProducerIdAgain) {
  std::set<int64_t> issued;
  const auto allocate = [&] {
    absl::StatusOr<int64_t> id;
    ASSERT_TRUE(Within(30, [&] {
      if (!At(0).up()) return false;
      id = Await<int64_t>([&](const auto& done) { At(0).node().AllocateProducerId(done); });
      return id.ok();
    })) << id.status();
    EXPECT_TRUE(issued.insert(*id).second) << *id;
  };
  allocate();
  Pass(4);
  const Disk snapshot = At(0).CopyDisk();
  for (int future = 0; future < 3; ++future) {
    Restore(0, snapshot);
    At(0).Boot();
    allocate();
  }
}

TEST_F(GrownClusterRollbackTest, ASnapshotFromWhenTheNodeWasAloneIsRebuilt) {
  ASSERT_NO_FATAL_FAILURE(CreateOn({0}));
  ASSERT_NO_FATAL_FAILURE(Write("first"));
  const Disk snapshot = At(0).CopyDisk();
  for (int i = 0; i < 2; ++i) cluster_.Add({At(0).address()}).Boot();
  ExpectInPlace();
  ASSERT_NO_FATAL_FAILURE(SetFactor(3));
  ASSERT_NO_FATAL_FAILURE(Write("second"));

  Restore(0, snapshot);
  At(0).Boot();
  ExpectHealedWith({"first", "second"});
}

}  // namespace
}  // namespace cairn::sim

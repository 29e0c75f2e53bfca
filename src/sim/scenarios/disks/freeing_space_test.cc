// Old records leave the disk promptly, with little work, and also when it is full.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

#include "cluster/replicas/retention.h"
#include "consensus/raft/disk_reserve.h"
#include "sim/scenarios/disks/topics_testing.h"

namespace cairn::sim {
namespace {

class FreeingSpaceTest : public TopicsTest {
 protected:
  void SetAllFree(uint64_t bytes) {
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).SetFreeBytes(bytes);
  }
  uint64_t FreeBytes(size_t machine) { return *cluster_.machine(machine).node().FreeDiskBytes(); }
  bool AllStoreLessThan(int64_t bytes) {
    return std::ranges::all_of(cluster_.InService(),
                               [&](size_t i) { return StoredBytes(i, "t") < bytes; });
  }
  const log::Log& FirstLog() {
    return *cluster_.machine(0).node().host().Find(Find("t").group(0))->log();
  }
};

// A roll of all logs would need more than there is.
TEST_F(FreeingSpaceTest, ManyLogsExpireWithRoomForTheFilesOfAFew) {
  constexpr int32_t kPartitions = 24;
  ASSERT_NO_FATAL_FAILURE(Create("t", kPartitions, {.segment_ms = 3'600'000}));
  ASSERT_NO_FATAL_FAILURE(Fill("t", 2));
  SetAllFree(30'000);
  Alter("t", {.retention_ms = 1'000});
  EXPECT_TRUE(RunLonger([&] { return AllStoreLessThan(kPartitions * kRecordBytes); }));
}

TEST_F(FreeingSpaceTest, AFullDiskGetsNoNewSegmentsReplicasOrSnapshots) {
  ASSERT_NO_FATAL_FAILURE(Create("t", 8, {.segment_ms = 10'000}));
  ASSERT_NO_FATAL_FAILURE(Fill("t", 1));
  world_.fabric.RunFor(3 * kSecond);
  const int64_t stored_bytes = StoredBytes(0, "t");
  SetAllFree(consensus::kLastReservedBytes);
  cluster_.machine(0).node().CreateTopic("new", 8, 3, {}, [](const auto&) {});
  world_.fabric.RunFor(60 * kSecond);
  EXPECT_LT(StoredBytes(0, "t") - stored_bytes, 1'000);  // new leaders may add entries
  EXPECT_EQ(StoredBytes(0, "new"), 0);
  EXPECT_TRUE(Says(0, "its disk is full")) << WhatIsSaidBy(0);

  SetAllFree(UINT64_MAX);
  EXPECT_TRUE(RunLonger([&] { return FirstLog().segment_count() == 2 && Settled(); }));
  EXPECT_GT(StoredBytes(0, "new"), 0);
}

TEST_F(FreeingSpaceTest, ALargeWriteLeavesTheFloorAndIsReportedAsAFullDisk) {
  constexpr int64_t kLargeBytes = 4'300'000;
  ASSERT_NO_FATAL_FAILURE(
      Create("t", 1, {.max_record_bytes = 2 * kLargeBytes, .max_batch_bytes = 2 * kLargeBytes}));
  world_.fabric.RunFor(15 * kSecond);  // the preferred leader takes over
  SetAllFree(kLargeBytes + 200'000);
  log::BatchBuilder builder;
  builder.Add(std::nullopt, std::string(kLargeBytes, 'x'), world_.clock.WallMs());
  cluster_.machine(0)
      .node()
      .OpenPartition(Find("t").group(0))
      ->Produce(builder.Take(), std::nullopt, [](const auto&) {});
  EXPECT_TRUE(RunUntil([&] { return Says(0, "its disk is full"); })) << WhatIsSaidBy(0);
  for (size_t i = 0; i < cluster_.size(); ++i) {
    EXPECT_GT(FreeBytes(i), consensus::kLastReservedBytes) << i;
  }
}

// The followers have no room for the leader's last batch, so its next term commits nothing.
TEST_F(FreeingSpaceTest, RecordsExpireAfterARestartThatLeavesThePartitionWithoutACommit) {
  constexpr int64_t kTailBytes = 900'000;
  constexpr uint64_t kFreeBytes = 1'500'000;
  constexpr int kRecords = 150;
  ASSERT_NO_FATAL_FAILURE(Create("t", 1, {.segment_bytes = 200'000}));
  ASSERT_NO_FATAL_FAILURE(Fill("t", kRecords));
  world_.fabric.RunFor(15 * kSecond);  // the preferred leader takes over, and producers are saved
  const GroupId group = Find("t").group(0);
  const size_t leader = *cluster_.MachineOf(cluster_.machine(0).node().LeaderOf(group));
  const std::array<Machine*, 2> followers = {&cluster_.machine((leader + 1) % 3),
                                             &cluster_.machine((leader + 2) % 3)};
  for (Machine* follower : followers) follower->SetFreeBytes(kFreeBytes);
  log::BatchBuilder builder;
  builder.Add(std::nullopt, std::string(kTailBytes, 'x'), world_.clock.WallMs());
  cluster_.machine(leader).node().OpenPartition(group)->Produce(builder.Take(), std::nullopt,
                                                                [](const auto&) {});
  ASSERT_TRUE(
      RunUntil([&] { return StoredBytes(leader, "t") > kRecords * kRecordBytes + kTailBytes; }));
  world_.fabric.RunFor(kSecond / 5);

  for (size_t at = 0; at < cluster_.size(); ++at) cluster_.machine(at).Crash(false);
  // One follower at a time, so that the longest log wins.
  cluster_.machine(leader).Boot();
  for (Machine* follower : followers) {
    follower->Boot();
    follower->SetFreeBytes(kFreeBytes);
    world_.fabric.RunFor(10 * kSecond);
  }
  ASSERT_EQ(cluster_.machine(leader).node().OpenPartition(group)->high_watermark(), Offset(0));

  Alter("t", {.retention_ms = 1'000});
  EXPECT_TRUE(RunLonger([&] { return AllStoreLessThan(kRecordBytes); }));
  EXPECT_TRUE(RunLonger([&] { return TryProduce(group); }));
}

// A restarted leader deletes records that only its producer snapshot proves to be committed. One
// follower is down, and the other lacks these records and has no space for them.
class DeletionWithoutACommitTest : public FreeingSpaceTest {
 protected:
  void SetUp() override {
    constexpr int kRecords = 150;
    constexpr int64_t kSegmentBytes = 200'000;
    ASSERT_NO_FATAL_FAILURE(FreeingSpaceTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(Create("t", 1, {.segment_bytes = kSegmentBytes}));
    world_.fabric.RunFor(15 * kSecond);  // the preferred leader takes over
    group_ = Find("t").group(0);
    const size_t at = *cluster_.MachineOf(cluster_.machine(0).node().LeaderOf(group_));
    leader_ = &cluster_.machine(at);
    Machine& lagging = cluster_.machine((at + 1) % 3);
    absent_ = &cluster_.machine((at + 2) % 3);

    lagging.SetFreeBytes(consensus::kLastReservedBytes);
    ASSERT_NO_FATAL_FAILURE(Fill("t", kRecords));
    world_.fabric.RunFor(15 * kSecond);  // producers are saved
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).Crash(false);
    for (Machine* machine : {leader_, &lagging}) {
      machine->Boot();
      machine->SetFreeBytes(consensus::kLastReservedBytes);
    }
    world_.fabric.RunFor(10 * kSecond);
    // The new replicas are the first to find the disks full.
    leader_->node().CreateTopic("new", 1, 2, {}, [](const auto&) {});
    world_.fabric.RunFor(5 * kSecond);
    ASSERT_EQ(leader_->node().OpenPartition(group_)->high_watermark(), Offset(0));

    DeleteRecords("t", Offset(kRecords - 1));
    ASSERT_TRUE(RunLonger([&] { return StoredBytes(at, "t") < 2 * kSegmentBytes; }));
  }

  GroupId group_;
  Machine* leader_ = nullptr;
  Machine* absent_ = nullptr;
};

TEST_F(DeletionWithoutACommitTest, TheLaggingFollowerCatchesUpAfterTheNextCommit) {
  SetAllFree(UINT64_MAX);
  world_.fabric.RunFor(30 * kSecond);  // retention finishes its work on the log
  absent_->Boot();
  EXPECT_TRUE(RunLonger([&] { return Settled(); })) << WhatIsSaidBy(0);
}

TEST_F(DeletionWithoutACommitTest, WritesResumeWithoutTheAbsentFollower) {
  SetAllFree(UINT64_MAX);
  EXPECT_TRUE(RunLonger([&] { return leader_->node().host().Find(group_)->serves(); }));
  absent_->Boot();
  EXPECT_TRUE(RunLonger([&] { return TryProduce(group_); }));
}

// A leader is cut off with its first entry, which follows the deleted records in their segment.
TEST_F(FreeingSpaceTest, ADeletionKeepsAnEntryThatAnotherLeaderMayReplace) {
  constexpr int kRecords = 10;
  ASSERT_NO_FATAL_FAILURE(Create("t", 1));
  world_.fabric.RunFor(15 * kSecond);  // the preferred leader takes over
  const GroupId group = Find("t").group(0);
  for (const size_t at : cluster_.InService()) {
    cluster_.machine(at).SetLastingFault({{env::SimOp::kRename, "producers.snapshot"}});
  }
  ASSERT_NO_FATAL_FAILURE(Fill("t", kRecords));
  DeleteRecords("t", Offset(kRecords));
  world_.fabric.RunFor(kSecond);

  const size_t old = *cluster_.MachineOf(cluster_.machine(0).node().LeaderOf(group));
  cluster_.machine(old).Crash(false);
  const auto leads = [&](size_t at) {
    return cluster_.machine(at).node().host().Find(group)->replica->is_leader();
  };
  size_t cut = (old + 1) % 3;
  size_t other = (old + 2) % 3;
  for (int step = 0; step < 1'000'000 && !leads(cut); ++step) {
    world_.fabric.RunFor(kSecond / 50'000);
    if (leads(other)) std::swap(cut, other);
  }
  ASSERT_TRUE(leads(cut));
  cluster_.machine(other).Crash(false);
  cluster_.machine(cut).SetLastingFault(std::nullopt);
  world_.fabric.RunFor(20 * kSecond);

  for (const size_t at : {old, other}) {
    world_.network.CutBoth(cluster_.machine(cut).host(), cluster_.machine(at).host());
    cluster_.machine(at).Boot();
  }
  world_.fabric.RunFor(20 * kSecond);
  world_.network.HealAll();
  EXPECT_TRUE(RunLonger([&] { return StoredBytes(cut, "t") < kRecordBytes; }));
  ASSERT_NO_FATAL_FAILURE(Fill("t", 1));
  const auto partition = cluster_.machine(cut).node().OpenPartition(group);
  EXPECT_TRUE(RunLonger([&] { return partition->high_watermark() > Offset(kRecords); }))
      << WhatIsSaidBy(0);
}

// The periodic pass comes only after 10 MB.
TEST_F(FreeingSpaceTest, ALogKeepsItsSizeLimitBetweenPasses) {
  constexpr int64_t kLimitBytes = 1 << 20;
  ASSERT_NO_FATAL_FAILURE(Create("t", 1, {.retention_bytes = kLimitBytes}));
  uint64_t peak_bytes = 0;
  for (int record = 0; record < 400; ++record) {
    ASSERT_NO_FATAL_FAILURE(Fill("t", 1));
    peak_bytes = std::max(peak_bytes, FirstLog().size_bytes());
  }
  EXPECT_GE(FirstLog().size_bytes(), uint64_t{kLimitBytes});
  EXPECT_LT(peak_bytes, uint64_t{kLimitBytes} * 3 / 2);
}

TEST_F(FreeingSpaceTest, FrequentDeletionsShareTheirWork) {
  constexpr int kDeletions = 100;
  ASSERT_NO_FATAL_FAILURE(Create("t", 1));
  ASSERT_NO_FATAL_FAILURE(Fill("t", kDeletions));
  const int64_t began_ms = world_.now_ms();
  int64_t trims = 0;
  Offset start;
  for (uint64_t offset = 1; offset <= kDeletions; ++offset) {
    DeleteRecords("t", Offset(offset));
    if (FirstLog().start_offset() != start) ++trims;
    start = FirstLog().start_offset();
  }
  EXPECT_LE(trims, 2 + (world_.now_ms() - began_ms) / 1'000);
  EXPECT_LT(trims, kDeletions / 2);
  EXPECT_TRUE(RunUntil([&] { return FirstLog().start_offset() == Offset(kDeletions); }));
}

TEST_F(FreeingSpaceTest, RecordsStayUntilASnapshotHasTheirProducers) {
  ASSERT_NO_FATAL_FAILURE(Create("t", 1));
  cluster_.machine(0).SetLastingFault({{env::SimOp::kRename, "producers.snapshot"}});
  ASSERT_NO_FATAL_FAILURE(Fill("t", 10));
  DeleteRecords("t", Offset(10));
  EXPECT_TRUE(RunUntil([&] { return Says(0, "duty \"retention\""); })) << WhatIsSaidBy(0);
  EXPECT_EQ(FirstLog().start_offset(), Offset(0));

  cluster_.machine(0).SetLastingFault(std::nullopt);
  EXPECT_TRUE(RunUntil([&] { return FirstLog().start_offset() == Offset(10); }));
}

TEST_F(FreeingSpaceTest, ALongerRetentionCancelsAFailingRemoval) {
  ASSERT_NO_FATAL_FAILURE(Create("t", 1));
  ASSERT_NO_FATAL_FAILURE(Fill("t", 20));
  cluster_.machine(0).SetLastingFault({{env::SimOp::kRename, "0/log-start"}});
  Alter("t", {.retention_ms = 1'000});
  ASSERT_TRUE(RunUntil([&] { return Says(0, "duty \"retention\""); })) << WhatIsSaidBy(0);

  Alter("t", {.retention_ms = -1});
  world_.fabric.RunFor(kSecond);
  cluster_.machine(0).SetLastingFault(std::nullopt);
  EXPECT_TRUE(RunUntil([&] { return !Says(0, "duty"); })) << WhatIsSaidBy(0);
  EXPECT_EQ(FirstLog().start_offset(), Offset(0));
}

TEST_F(FreeingSpaceTest, ANearlyFullDiskGetsPassesMoreOften) {
  Machine& machine = cluster_.machine(0);
  const auto longest_pause_ms = [&] {
    world_.fabric.RunFor(10 * kSecond);
    int64_t longest_ms = 0;
    for (int look = 0; look < 100; ++look) {
      world_.fabric.RunFor(kSecond / 10);
      const auto rows = machine.node().duties()->Rows();
      const auto& row = rows[static_cast<size_t>(telemetry::Duty::kRetention)];
      longest_ms = std::max(longest_ms, row.success_age_ms.value_or(0));
    }
    return longest_ms;
  };
  EXPECT_GT(longest_pause_ms(), 2 * cluster::kLowSpacePassMs);
  machine.SetDiskSize(1'000'000'000);
  machine.SetOtherBytes(960'000'000);
  EXPECT_LE(longest_pause_ms(), cluster::kLowSpacePassMs);
}

class FreeingArchivedSpaceTest : public FreeingSpaceTest {
 protected:
  void SetUp() override {
    world_.archives = true;
    FreeingSpaceTest::SetUp();
  }
};

TEST_F(FreeingArchivedSpaceTest, AFullSoleReplicaUploadsItsRecordsAndThenDropsThem) {
  cluster_.machine(0).node().CreateTopic("t", 1, 1, {.local_retention_bytes = kRecordBytes},
                                         [](const auto&) {});
  ASSERT_TRUE(RunUntil([&] { return topic() != nullptr && cluster_.Unsettled(true).empty(); }));
  world_.store.SetFailure(env::SimObjectStore::Request::kPut, absl::InternalError("simulated"));
  ASSERT_NO_FATAL_FAILURE(Fill("t", 30));
  SetAllFree(consensus::kLastReservedBytes);
  ASSERT_FALSE(TryProduce(Find("t").group(0)));
  world_.fabric.RunFor(5 * kSecond);

  world_.store.SetFailure(env::SimObjectStore::Request::kPut, absl::OkStatus());
  EXPECT_TRUE(RunLonger([&] { return AllStoreLessThan(15 * kRecordBytes); })) << WhatIsSaidBy(0);
}

}  // namespace
}  // namespace cairn::sim

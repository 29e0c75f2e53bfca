// Full disks stop writes. Readers and consumer groups continue, however many disks are full.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>

#include "base/error_info.h"
#include "groups/groups_topic.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

using kafka::ErrorCode;

// As when the node's own writes have filled the disk.
constexpr uint64_t kOnlyTheReserve = consensus::kReservedFreeBytes - 100'000;

class FullDisksFixture : public SimClusterTest {
 protected:
  static constexpr int kRecords = 5;

  explicit FullDisksFixture(size_t machines = 3) : SimClusterTest(1, machines) {}

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    // Only the leader serves the readers of a compacted topic.
    ASSERT_NO_FATAL_FAILURE(CreateTopic({.cleanup_policy = broker::kCleanupCompact}));
    world_.fabric.RunFor(15 * kSecond);  // the preferred leader takes over
    ASSERT_NO_FATAL_FAILURE(Produce(kRecords));
    world_.fabric.RunFor(kSecond);
  }

  size_t Leader() {
    return *cluster_.MachineOf(cluster_.machine(0).node().LeaderOf(topic()->group(0)));
  }
  void SetAllFree(uint64_t bytes) {
    for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).SetFreeBytes(bytes);
  }

  // Waits for the result that `call` passes to its callback.
  template <typename Result, typename Call>
  std::optional<Result> ResultOf(Call call) {
    const auto result = std::make_shared<std::optional<Result>>();  // it may come too late
    call([result](Result given) { *result = std::move(given); });
    RunUntil([&] { return result->has_value(); });
    return *result;
  }

  std::shared_ptr<broker::Partition> PartitionOn(size_t machine) {
    return *cluster_.machine(machine).node().FindPartition("t", PartitionId(0));
  }
  void ExpectWriteRejected() {
    log::BatchBuilder builder;
    builder.Add("rejected", std::string(40'000, 'x'), world_.clock.WallMs());
    const auto partition = PartitionOn(Leader());
    const auto result = ResultOf<absl::StatusOr<broker::ProduceResult>>(
        [&](const auto& done) { partition->Produce(builder.Take(), std::nullopt, done); });
    ASSERT_TRUE(result.has_value()) << "the producer is kept waiting";
    EXPECT_EQ(base::GetErrorInfo(result->status()).value_or(base::ErrorInfo()).reason,
              base::reason::kDiskFull)
        << result->status();
  }
  // Linearizably, through one node.
  bool ReadsAll(size_t machine) {
    const auto partition = PartitionOn(machine);
    const auto proven = ResultOf<absl::Status>([&](const auto& done) {
      partition->AwaitPlace(broker::LogPlace::End(), broker::EndIs::kProven, done);
    });
    if (!proven || !proven->ok()) return false;
    return RunUntil([&] {
      const auto read = partition->ReadNow(Offset(), 1 << 20, broker::ReadSource::kDisk);
      if (read.ok() && read->entries.size() >= kRecords) return true;
      partition->AwaitRecords(Offset(), [](const absl::Status&) {});
      return false;
    });
  }
  void ExpectRecovery() {
    SetAllFree(UINT64_MAX);
    ASSERT_TRUE(RunUntil([&] { return Settled(); })) << cluster_.Unsettled(false);
    Produce(1);
  }
};

// The parameters: the full disks as bits, counted from the leader's; their free bytes.
class FullMajorityTest : public FullDisksFixture,
                         public testing::WithParamInterface<std::tuple<unsigned, uint64_t>> {
 protected:
  void Fill() {
    const size_t leader = Leader();
    for (size_t i = 0; i < 3; ++i) {
      if ((std::get<0>(GetParam()) >> i & 1U) == 0) continue;
      cluster_.machine((leader + i) % 3).SetFreeBytes(std::get<1>(GetParam()));
    }
  }
  void ExpectReadsForAMinute() {
    for (int round = 0; round < 4; ++round) {
      world_.fabric.RunFor(15 * kSecond);
      for (size_t i = 0; i < 3; ++i) ASSERT_TRUE(ReadsAll(i)) << "round " << round << ", m" << i;
      ExpectWriteRejected();
    }
  }
};
INSTANTIATE_TEST_SUITE_P(Disks, FullMajorityTest,
                         testing::Combine(testing::Values(0b110U, 0b011U, 0b111U),
                                          testing::Values(uint64_t{0}, kOnlyTheReserve)));

TEST_P(FullMajorityTest, ReadsContinueAfterARejectedWrite) {
  Fill();
  ExpectWriteRejected();
  ExpectReadsForAMinute();
  ExpectRecovery();
}

TEST_P(FullMajorityTest, ReadsOfAnIdlePartitionContinue) {
  Fill();
  ExpectReadsForAMinute();
  ExpectRecovery();
}

class FullReplicasTest : public FullDisksFixture {};

TEST_F(FullReplicasTest, WritesContinueWhileOnlyTheLeaderIsFull) {
  const size_t full = Leader();
  cluster_.machine(full).SetFreeBytes(0);
  ASSERT_NO_FATAL_FAILURE(Produce(3));
  EXPECT_TRUE(RunUntil([&] { return Leader() != full; }));
  ExpectRecovery();
}

TEST_F(FullReplicasTest, ReadsContinueWhenTheDisksFillOneAfterAnother) {
  const size_t first = Leader();
  cluster_.machine(first).SetFreeBytes(0);
  ASSERT_NO_FATAL_FAILURE(Produce(3));
  world_.fabric.RunFor(10 * kSecond);
  for (size_t i = 1; i < 3; ++i) {
    cluster_.machine((first + i) % 3).SetFreeBytes(0);
    ExpectWriteRejected();
    world_.fabric.RunFor(20 * kSecond);
    for (size_t machine = 0; machine < 3; ++machine) EXPECT_TRUE(ReadsAll(machine)) << machine;
  }
  ExpectRecovery();
}

TEST_F(FullReplicasTest, ANewLeaderBeginsItsTermInTheReserve) {
  SetAllFree(kOnlyTheReserve);
  ExpectWriteRejected();
  const size_t lost = Leader();
  cluster_.machine(lost).Crash(false);
  world_.fabric.RunFor(kSecond);
  cluster_.machine(lost).Boot();
  cluster_.machine(lost).SetFreeBytes(kOnlyTheReserve);
  for (size_t i = 0; i < 3; ++i) EXPECT_TRUE(RunUntil([&] { return ReadsAll(i); })) << i;
  ExpectRecovery();
}

TEST_F(FullReplicasTest, ANewLeaderWithoutAnySpaceServesALogThatIsAllCommitted) {
  SetAllFree(0);
  const size_t lost = Leader();
  cluster_.machine(lost).Crash(false);
  EXPECT_TRUE(RunUntil([&] { return ReadsAll((lost + 1) % 3); }));
  cluster_.machine(lost).Boot();
  ExpectRecovery();
}

// The parameter is the number of nodes.
class GroupsOnFullDisksTest : public FullDisksFixture, public testing::WithParamInterface<size_t> {
 protected:
  GroupsOnFullDisksTest() : FullDisksFixture(GetParam()) {}

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(FullDisksFixture::SetUp());
    cluster_.machine(0).node().CreateTopic(std::string(broker::kGroupsTopic.name),
                                           broker::kGroupsTopic.partitions, 0,
                                           groups::GroupsTopicSettings(), [](const auto&) {});
    world_.fabric.RunFor(20 * kSecond);
  }

  // Runs `call` on the coordinator, again while that changes. `call` passes on an error code.
  template <typename Call>
  ErrorCode Ask(Call call) {
    ErrorCode error = ErrorCode::kNotCoordinator;
    for (size_t i = 0; i < 12 && error == ErrorCode::kNotCoordinator; ++i) {
      error =
          ResultOf<ErrorCode>([&](const auto& done) {
            cluster_.machine(i % cluster_.size())
                .groups()
                .With(group_, [call, done](groups::Coordinator* coordinator, ErrorCode refusal) {
                  coordinator == nullptr ? done(refusal) : call(*coordinator, done);
                });
          }).value_or(ErrorCode::kCoordinatorNotAvailable);
    }
    return error;
  }
  ErrorCode Join() {
    return Ask([this](groups::Coordinator& coordinator, const auto& done) {
      groups::ConsumerBeat beat;
      beat.who = {.member = "member", .instance = "", .generation = groups::kJoins};
      beat.rebalance_ms = 60'000;
      beat.topics = {{"t"}};
      coordinator.Beat(group_, beat, [this, done](const groups::ConsumerAnswer& answer) {
        if (answer.error == ErrorCode::kNone) member_.generation = answer.epoch;
        done(answer.error);
      });
    });
  }
  ErrorCode Heartbeat() {
    return Ask([this](groups::Coordinator& coordinator, const auto& done) {
      groups::ConsumerBeat beat;
      beat.who = member_;
      coordinator.Beat(group_, beat,
                       [done](const groups::ConsumerAnswer& answer) { done(answer.error); });
    });
  }
  ErrorCode Commit(int64_t offset) {
    return Ask([this, offset](groups::Coordinator& coordinator, const auto& done) {
      groups::CommittedOffset committed;
      committed.topic = "t";
      committed.offset = offset;
      coordinator.Commit(group_, member_, {committed}, done);
    });
  }
  int64_t Committed() {
    committed_ = -1;
    Ask([this](groups::Coordinator& coordinator, const auto& done) {
      coordinator.ReadOffsets(group_, [this, done](const auto* entry, ErrorCode error) {
        if (entry != nullptr) committed_ = entry->offsets.at({"t", 0}).offset;
        done(error);
      });
    });
    return committed_;
  }

  const std::string group_ = "g";
  groups::MemberRef member_{.member = "member", .instance = ""};
  int64_t committed_ = -1;
};
INSTANTIATE_TEST_SUITE_P(Nodes, GroupsOnFullDisksTest, testing::Values(1, 3));

TEST_P(GroupsOnFullDisksTest, MembersJoinAndCommitInTheReserve) {
  SetAllFree(kOnlyTheReserve);
  ExpectWriteRejected();
  world_.fabric.RunFor(10 * kSecond);
  EXPECT_EQ(Join(), ErrorCode::kNone);
  EXPECT_EQ(Commit(3), ErrorCode::kNone);
  EXPECT_EQ(Committed(), 3);
}

TEST_P(GroupsOnFullDisksTest, WithoutTheReserveMembersStayAndOffsetsAreReadable) {
  ASSERT_EQ(Join(), ErrorCode::kNone);
  ASSERT_EQ(Commit(3), ErrorCode::kNone);
  SetAllFree(0);
  for (int round = 0; round < 12; ++round) {
    EXPECT_EQ(Commit(4), ErrorCode::kCoordinatorLoading);
    EXPECT_EQ(Heartbeat(), ErrorCode::kNone);
    EXPECT_EQ(Committed(), 3);
    world_.fabric.RunFor(5 * kSecond);
  }
  EXPECT_EQ(Join(), ErrorCode::kCoordinatorLoading);
  SetAllFree(UINT64_MAX);
  EXPECT_TRUE(RunUntil([&] { return Commit(5) == ErrorCode::kNone; }));
  EXPECT_EQ(Committed(), 5);
}

}  // namespace
}  // namespace cairn::sim

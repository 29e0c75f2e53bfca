// Nodes that have missed a change of the metadata delete nothing by the old settings, and follow
// the change if a peer can tell them of it (docs/adr/0062).
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "archive/object_names.h"
#include "broker/internal_topic.h"
#include "cluster/plan/settings/share_settings.h"
#include "env/posix.h"
#include "groups/groups_topic.h"
#include "groups/share/call_with_retries.h"
#include "groups/share/share_calls.h"
#include "operations/catalog.h"
#include "sim/checks/last_values.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

// Nodes 1 to 3 vote for the controller. Node 4 has the only replica of "t".
class MetadataGateTest : public SimClusterTest {
 protected:
  MetadataGateTest() : SimClusterTest(1, 4) {
    world_.archives = true;
    cluster_.machine(1).SetVersion("0.6.0");
  }

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(SimClusterTest::SetUp());
    cluster_.OrderAndWait(cluster::ChangeSettings{.grace_ms = 3'600'000, .balance_paused = true});
    ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
    number_ = cluster_.MachineOf(NodeId(4)).value();
  }

  Machine& holder() { return cluster_.machine(number_); }
  std::shared_ptr<const broker::HostedReplica> hosted() {
    return holder().node().host().Find(group_);
  }
  Offset disk_start() { return hosted()->log()->start_offset(); }
  void Pass(int seconds) { world_.fabric.RunFor(seconds * kSecond); }

  void Place(const std::string& name, const broker::TopicSettingsChange& settings,
             size_t partitions = 1) {
    cluster::CreateTopic create{.name = name, .replication_factor = 1};
    create.settings = broker::Apply({.segment_bytes = 64 << 10}, settings);
    create.partitions.assign(partitions, {NodeId(4)});
    cluster_.OrderAndWait(create);
    Pass(2);
    group_ = topic()->group(0);
  }
  void Change(const cluster::Command& command) {
    const auto result = std::make_shared<absl::Status>(absl::UnknownError("no answer"));
    cluster_.machine(0).node().commands().Run(
        command, cluster::CommitOptions(),
        [result](const auto& answer) { *result = answer.status(); });
    EXPECT_TRUE(RunUntil([&] { return result->ok(); })) << *result;
  }
  void Alter(const broker::TopicSettingsChange& settings) {
    Change(cluster::AlterTopic{.name = "t", .settings = settings});
  }
  void ForceSnapshot() {
    for (int i = 0; i < 16; ++i) Change(cluster::ChangeSettings());
    Pass(1);
  }
  // The other nodes still confirm its clock, but relay no barrier while one runs release 0.6.
  void CutOff() {
    const auto controller = cluster_.MachineOf(holder().node().LeaderOf(cluster::kControllerGroup));
    world_.network.CutBoth(holder().host(), cluster_.machine(controller.value()).host());
  }
  void Reconnect() {
    world_.network.HealAll();
    EXPECT_TRUE(RunUntil([&] { return Settled() && holder().node().gate().waiting_ms() == 0; }));
    Pass(15);
  }
  bool HasFirstObject() {
    const std::string folder = archive::ChainFolder(
        holder().node().cluster_id(), base::StrCat("t~", topic()->number.value()), PartitionId(0));
    return world_.store.Objects().contains(archive::ObjectName(folder, Offset()));
  }

  // Whether a worker at `machine` gets one of the first ten jobs of "t" from the queue "q".
  bool GetsJob(Machine& machine) {
    const groups::ShareExchangeCall call{
        .group = "q",
        .node = machine.node().id(),
        .run = 1,
        .ticket = ++ticket_,
        .partitions = {{"t", topic()->id, 0}},
        .steps = {{.worker = "w", .max_records = 1, .sources = {{0, 10}}}}};
    const auto has_job = std::make_shared<std::optional<bool>>();
    groups::CallWithRetries(machine.groups(), call, [has_job](const auto& answer) {
      ASSERT_TRUE(answer.ok()) << answer.status();
      *has_job = !answer->steps.at(0).grants.empty();
    });
    EXPECT_TRUE(RunUntil([&] { return has_job->has_value(); }));
    return has_job->value_or(false);
  }

  // Pauses "q" while node 4 is cut off, and then makes that node its coordinator.
  void MoveCoordinatorPastPause() {
    Place("t", {});
    Produce(10);
    const NodeId controller = holder().node().LeaderOf(cluster::kControllerGroup);
    const NodeId first(controller == NodeId(1) ? 3 : 1);
    Machine& coordinator = cluster_.machine(cluster_.MachineOf(first).value());
    cluster::CreateTopic create{.name = std::string(broker::kGroupsTopic.name),
                                .replication_factor = 2};
    create.settings = broker::Apply({}, groups::GroupsTopicSettings());
    create.partitions.assign(broker::kGroupsTopic.partitions, {first, NodeId(4)});
    cluster_.OrderAndWait(create);
    ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
    bool has_job = false;
    ASSERT_TRUE(RunUntil([&] { return has_job = has_job || GetsJob(coordinator); }));

    CutOff();
    Change(cluster::ConfigureGroup{"q", {{std::string(cluster::kQueuePaused.name), "true"}}});
    const GroupId group = cluster_.Metadata()
                              ->metadata.FindTopic(create.name)
                              ->group(static_cast<size_t>(broker::kGroupsTopic.PartitionOf("q")));
    const auto led = coordinator.node().host().Find(group);
    led->loop->Post([led] { EXPECT_TRUE(led->replica->Transfer(NodeId(4)).ok()); });
    ASSERT_TRUE(RunUntil([&] { return holder().node().LeadershipOf(group).serves_here; }));
  }

  int64_t ticket_ = 0;
  size_t number_ = 0;
  GroupId group_;
};

TEST_F(MetadataGateTest, ALiftedRetentionRemovesNothingFromDiskOrArchive) {
  Place("t", {.retention_ms = 10'000});
  CutOff();
  Alter({.retention_ms = -1});
  for (int i = 0; i < 3; ++i) {
    Produce(5);
    Pass(40);
  }
  EXPECT_GT(holder().node().gate().waiting_ms(), 60'000);
  Reconnect();
  EXPECT_EQ(disk_start(), Offset());
  EXPECT_TRUE(HasFirstObject());
  Alter({.retention_ms = 10'000});
  Pass(90);
  EXPECT_GT(disk_start(), Offset());
  EXPECT_FALSE(HasFirstObject());
}

class RelayedBarrierTest : public MetadataGateTest {
 protected:
  RelayedBarrierTest() { cluster_.machine(1).SetVersion("0.7.0"); }
};

TEST_F(RelayedBarrierTest, ALiftedRetentionRemovesNothingAndNothingWaits) {
  Place("t", {.retention_ms = 10'000});
  CutOff();
  Alter({.retention_ms = -1});
  for (int i = 0; i < 3; ++i) {
    Produce(5);
    Pass(40);
  }
  EXPECT_LT(holder().node().gate().waiting_ms(), 5'000);
  EXPECT_EQ(disk_start(), Offset());
  EXPECT_TRUE(HasFirstObject());
}

TEST_F(RelayedBarrierTest, AQueueStaysPausedAtANewCoordinatorThatHasMissedThePause) {
  ASSERT_NO_FATAL_FAILURE(MoveCoordinatorPastPause());
  EXPECT_FALSE(GetsJob(holder()));

  Change(cluster::ConfigureGroup{"q", {{std::string(cluster::kQueuePaused.name), std::nullopt}}});
  Reconnect();
  EXPECT_TRUE(GetsJob(holder()));
}

TEST_F(MetadataGateTest, ANewCoordinatorDeliversNothingUntilABarrierSucceeds) {
  ASSERT_NO_FATAL_FAILURE(MoveCoordinatorPastPause());
  EXPECT_FALSE(GetsJob(holder()));
  ASSERT_TRUE(RunUntil([&] { return holder().node().gate().waiting_ms() > 5'000; }));
  EXPECT_FALSE(GetsJob(holder()));

  Change(cluster::ConfigureGroup{"q", {{std::string(cluster::kQueuePaused.name), std::nullopt}}});
  Reconnect();
  EXPECT_TRUE(GetsJob(holder()));
}

TEST_F(RelayedBarrierTest, TheSettingsOfATopicReachItsReplica) {
  Place("t", TableSettings());
  ASSERT_TRUE(hosted()->partition->is_compacted());
  CutOff();
  Alter({.cleanup_policy = broker::kCleanupDelete});
  EXPECT_TRUE(RunUntil([&] { return !hosted()->partition->is_compacted(); }));
  EXPECT_LT(holder().node().own_metadata()->applied, holder().node().metadata()->applied);

  // The replica passes through the older settings again.
  Alter(TableSettings());
  ASSERT_TRUE(RunUntil([&] { return hosted()->partition->is_compacted(); }));
  Reconnect();
  EXPECT_TRUE(hosted()->partition->is_compacted());
  EXPECT_FALSE(holder().node().gate().misses_changes());
}

class WithdrawalTest : public RelayedBarrierTest {
 protected:
  WithdrawalTest() { world_.uses_acls = world_.has_passwords = true; }

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(RelayedBarrierTest::SetUp());
    constexpr auto kHash = security::ScramHash::kSha256;
    const auto records = security::NewRecords("password", env::SystemRandom());
    Change(cluster::ChangeAcls{.add = {rule_}});
    Change(cluster::SetUser{.name = "alice", .passwords = {{kHash, records.at(kHash)}}});
    ASSERT_TRUE(KnowsAlice());
    ASSERT_TRUE(AllowsAlice());
  }

  bool KnowsAlice() { return holder().users()->users.contains("alice"); }
  bool AllowsAlice() {
    return holder().access().May({.subject = "alice"}, operations::kConsume.permission,
                                 {.name = "t"});
  }
  // Runs the command, and expects `holds` at the moment of a successful answer.
  absl::Status Withdraw(const cluster::Command& command, const std::function<bool()>& holds) {
    const auto result = std::make_shared<std::optional<absl::Status>>();
    cluster_.machine(0).node().commands().Run(command, cluster::CommitOptions(),
                                              [result, holds](const auto& answer) {
                                                EXPECT_TRUE(!answer.ok() || holds());
                                                *result = answer.status();
                                              });
    EXPECT_TRUE(RunUntil([&] { return result->has_value(); }));
    return result->value_or(absl::UnknownError("no answer"));
  }
  absl::Status DeleteAlice() {
    return Withdraw(cluster::DeleteUser{.name = "alice"},
                    [this] { return !holder().up() || !KnowsAlice(); });
  }

  const security::AclRule rule_{
      .resource = security::AclResource::kTopic, .name = "t", .principal = "User:alice"};
};

TEST_F(WithdrawalTest, IsInEffectBehindABrokenLinkWhenTheCommandReturns) {
  CutOff();
  EXPECT_EQ(Withdraw(cluster::ChangeAcls{.remove = {rule_}}, [&] { return !AllowsAlice(); }),
            absl::OkStatus());
  EXPECT_EQ(DeleteAlice(), absl::OkStatus());

  // The replica passes through the older rules again.
  world_.network.HealAll();
  EXPECT_TRUE(RunUntil([&] {
    EXPECT_FALSE(AllowsAlice() || KnowsAlice());
    return !holder().node().gate().misses_changes();
  }));
}

TEST_F(WithdrawalTest, IsInEffectOnANodeWhoseDiskHangs) {
  holder().SetHangs(true);
  EXPECT_EQ(DeleteAlice(), absl::OkStatus());
  holder().SetHangs(false);
}

TEST_F(WithdrawalTest, DoesNotWaitForADeadNode) {
  holder().Crash(/*silent=*/true);
  EXPECT_EQ(DeleteAlice(), absl::OkStatus());
}

TEST_F(WithdrawalTest, FailsIfARunningNodeDoesNotConfirmIt) {
  holder().SetControllerLoopHangs(true);
  const absl::Status deleted = DeleteAlice();
  EXPECT_TRUE(absl::IsFailedPrecondition(deleted)) << deleted;
  EXPECT_TRUE(std::string(deleted.message()).contains("node 4")) << deleted;

  holder().SetControllerLoopHangs(false);
  EXPECT_TRUE(RunUntil([&] { return !KnowsAlice(); }));
}

TEST_F(WithdrawalTest, FailsIfAnEarlierReleaseIsBehindABrokenLink) {
  holder().Crash(/*silent=*/false);
  holder().SetVersion("0.8.0");
  holder().Boot();
  Reconnect();
  const auto anything = [] { return true; };
  EXPECT_EQ(Withdraw(cluster::ChangeAcls{.remove = {rule_}}, anything), absl::OkStatus());

  CutOff();
  ASSERT_TRUE(RunUntil([&] { return holder().node().gate().misses_changes(); }));
  Pass(1);
  const absl::Status deleted = Withdraw(cluster::DeleteUser{.name = "alice"}, anything);
  EXPECT_TRUE(absl::IsFailedPrecondition(deleted)) << deleted;
}

TEST_F(MetadataGateTest, ALiftedLocalRetentionTrimsNothing) {
  Place("t", {.local_retention_bytes = 1});
  Produce(10);
  Pass(20);
  const Offset before = disk_start();
  ASSERT_GT(before, Offset());
  CutOff();
  Alter({.local_retention_bytes = -1});
  Produce(10);
  Pass(20);
  Reconnect();
  EXPECT_EQ(disk_start(), before);
}

TEST_F(MetadataGateTest, ATopicThatIsNoLongerCompactedGetsNoPass) {
  Place("t", TableSettings());
  CutOff();
  Alter({.cleanup_policy = broker::kCleanupDelete});
  Produce(10);
  Pass(30);
  EXPECT_GT(holder().node().gate().waiting_ms(), 0);
  Reconnect();
  EXPECT_EQ(holder().node().compaction().passes, 0U);
}

TEST_F(MetadataGateTest, OffsetsOfATopicThatWasCreatedAgainDoNotExpire) {
  Place("t", {});
  Place(std::string(broker::kGroupsTopic.name), groups::GroupsTopicSettings(),
        broker::kGroupsTopic.partitions);
  CutOff();
  Change(cluster::DeleteTopic{"t"});
  Change(cluster::CreateTopic{.name = "t", .replication_factor = 1, .partitions = {{NodeId(1)}}});
  groups::Coordinator* coordinator = nullptr;
  holder().groups().With("g",
                         [&](groups::Coordinator* found, auto /*error*/) { coordinator = found; });
  ASSERT_TRUE(RunUntil([&] { return coordinator != nullptr; }));
  groups::CommittedOffset offset;
  offset.topic = "t";
  offset.topic_id = topic()->id;
  offset.offset = 7;
  // Without a controller, only a member's commit is stored.
  coordinator->Commit("g", {}, {offset},
                      [](auto error) { EXPECT_EQ(error, kafka::ErrorCode::kCoordinatorLoading); });
  Pass(2);
  groups::MemberRef member{.member = "m", .generation = groups::kJoins};
  coordinator->Beat("g", {.who = member}, [&member](const groups::ConsumerAnswer& answer) {
    member.generation = answer.epoch;
  });
  ASSERT_TRUE(RunUntil([&member] { return member.generation != groups::kJoins; }));
  coordinator->Commit("g", member, {offset},
                      [](auto error) { EXPECT_EQ(error, kafka::ErrorCode::kNone); });
  Pass(620);
  EXPECT_GT(holder().node().gate().waiting_ms(), 0);
  Reconnect();
  ASSERT_NE(coordinator->table().Find("g"), nullptr);
  EXPECT_EQ(coordinator->table().Find("g")->offsets.size(), 1U);
}

TEST_F(MetadataGateTest, ARestartedNodeServesOnlyTheTopicsThatItsSnapshotDescribesCorrectly) {
  Place("t", {});
  Place("unchanged", {});
  Produce(3);
  ForceSnapshot();
  Change(cluster::DeleteRecords{{{topic()->number, PartitionId(0), Offset(2)}}});
  Pass(1);
  CutOff();
  holder().Crash(false);
  holder().Boot();
  Pass(10);
  ASSERT_FALSE(holder().node().gate().caught_up());
  EXPECT_TRUE(holder().node().FindPartition("unchanged", PartitionId(0)).ok());
  EXPECT_TRUE(absl::IsUnavailable(holder().node().FindPartition("t", PartitionId(0)).status()));
  EXPECT_EQ(hosted(), nullptr);
  EXPECT_TRUE(Says(number_, "has not caught up")) << WhatIsSaidBy(number_);
  Reconnect();
  EXPECT_EQ(hosted()->partition->log_start(), Offset(2));
}

TEST_F(MetadataGateTest, RetentionWaitsForAControllerAndWhySaysSo) {
  Place("t", {.retention_bytes = 1});
  const size_t second = cluster_.MachineOf(NodeId(2)).value();
  Produce(10);
  const Offset before = disk_start();
  for (const size_t voter : {size_t{0}, second}) cluster_.machine(voter).Crash(false);
  Pass(20);
  EXPECT_EQ(disk_start(), before);
  EXPECT_TRUE(Says(number_, "retention and compaction wait")) << WhatIsSaidBy(number_);
  cluster_.machine(second).Boot();
  EXPECT_TRUE(RunUntil([&] { return disk_start() > before; }));
}

// The parameter says whether the controller's log still has its beginning.
class FrozenMetadataTest : public MetadataGateTest, public testing::WithParamInterface<bool> {
 protected:
  void FillDisk() {
    for (int i = 0; i < 8 && !GetParam(); ++i) ForceSnapshot();
    holder().SetFreeBytes(0);
    for (int i = 0; i < 100 && !holder().node().gate().frozen(); ++i)
      Change(cluster::ChangeSettings());
    ASSERT_TRUE(RunUntil([&] { return Says(0, "its metadata is frozen"); })) << WhatIsSaidBy(0);
  }
  absl::Status Read(Offset from) {
    const auto partition = holder().node().FindPartition("t", PartitionId(0));
    if (!partition.ok()) return partition.status();
    return (*partition)->ReadNow(from, 1, broker::ReadSource::kDisk).status();
  }
};
INSTANTIATE_TEST_SUITE_P(Logs, FrozenMetadataTest, testing::Bool());

TEST_P(FrozenMetadataTest, AShorterRetentionFreesADiskThatCannotStoreIt) {
  Place("t", {});
  Produce(10);
  ASSERT_NO_FATAL_FAILURE(FillDisk());
  holder().SetFreeBytes(256 << 10);  // less than a closed replica waits for
  Alter({.retention_bytes = 1});
  EXPECT_TRUE(RunUntil([&] { return disk_start() > Offset(); }));
  EXPECT_TRUE(holder().node().gate().frozen());
}

TEST_P(FrozenMetadataTest, DeletedRecordsAreNotServedOnceTheCommandHasReturned) {
  Place("t", {});
  Produce(10);
  ASSERT_NO_FATAL_FAILURE(FillDisk());
  Change(cluster::DeleteRecords{{{topic()->number, PartitionId(0), Offset(8)}}});
  EXPECT_TRUE(absl::IsOutOfRange(Read(Offset(7))));
  EXPECT_EQ(Read(Offset(8)), absl::OkStatus());

  holder().SetFreeBytes(256 << 10);
  EXPECT_TRUE(RunUntil([&] { return disk_start() == Offset(8); }));
  EXPECT_TRUE(holder().node().gate().frozen());
}

TEST_P(FrozenMetadataTest, ADeletedTopicIsNotServedEvenIfItsNameIsUsedAgain) {
  Place("t", {});
  Produce(10);
  ASSERT_NO_FATAL_FAILURE(FillDisk());
  ASSERT_EQ(Read(Offset()), absl::OkStatus());
  Change(cluster::DeleteTopic{"t"});
  EXPECT_TRUE(RunUntil([&] { return absl::IsNotFound(Read(Offset())); }));

  Change(cluster::CreateTopic{.name = "t", .replication_factor = 1, .partitions = {{NodeId(1)}}});
  ASSERT_TRUE(RunUntil([&] { return holder().node().DescribeTopic("t").ok(); }));
  EXPECT_EQ(holder().node().DescribeTopic("t")->id, topic()->id);
  EXPECT_EQ(holder().node().FindPartition("t", PartitionId(0)).value()->high_watermark(), Offset());
}

}  // namespace
}  // namespace cairn::sim

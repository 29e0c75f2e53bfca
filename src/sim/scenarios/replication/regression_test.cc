// Faults of replication that random runs found, arranged step by step. `tests/faults/run
// replication` reverts each fix, and requires its test to fail.
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cluster/plan/command.h"
#include "sim/clients/kafka_batches.h"
#include "sim/clients/kafka_connection.h"
#include "sim/ports/kafka_port.h"
#include "sim/scenarios/balancing/balance_testing.h"

namespace cairn::sim {
namespace {

class RegressionTest : public BalanceSimTest {
 protected:
  // Creates the topic, and assigns the roles.
  void CreatePartition(int32_t factor) {
    ASSERT_NO_FATAL_FAILURE(Create(1, factor));
    group_ = topic()->group(0);
    const int32_t first = topic()->partitions[0].replicas[0].value();
    leader_ = &On(first);
    follower_ = &On(first % 3 + 1);
    third_ = &On((first + 1) % 3 + 1);
    Produce(2);
    ASSERT_TRUE(RunUntil([&] { return InPlace() && Raft(leader_).serves(); }));
  }

  bool IsOpen(const Machine* machine) const {
    const auto hosted = machine->node().host().Find(group_);
    return hosted != nullptr && hosted->replica != nullptr;
  }
  consensus::RaftReplica& Raft(const Machine* machine) const {
    return *machine->node().host().Find(group_)->replica;
  }
  Offset HighWatermark(const Machine* machine) const {
    return machine->node().host().Find(group_)->partition->high_watermark();
  }
  // Stops within microseconds of the event.
  bool StepUntil(const std::function<bool()>& done) {
    for (int i = 0; i < 2'000'000 && !done(); ++i) world_.fabric.RunFor(kMs / 100);
    return done();
  }
  void Isolate(const Machine* machine) {
    for (const Machine* const other : {leader_, follower_, third_}) {
      if (other == machine) continue;
      world_.network.CutBoth(machine->host(), other->host());
      world_.network.ResetConnections(machine->host(), other->host());
    }
  }

  log::Batch OneRecord(const std::string& key) {
    log::BatchBuilder builder;
    builder.Add(key, "", world_.clock.WallMs());
    return builder.Take();
  }
  void Propose(const std::string& key) {
    leader_->node().host().Find(group_)->partition->Produce(OneRecord(key), std::nullopt,
                                                            [](const auto&) {});
  }

  // Isolates the leader, and lets it store a record. Returns the message with which a later leader
  // replaces that record, and says that the replacement is committed.
  consensus::AppendEntries StoreAlone() {
    const consensus::ReplicaStatus before = Raft(leader_).Status();
    Isolate(leader_);
    Propose("never committed");
    world_.fabric.RunFor(10 * kMs);
    EXPECT_EQ(Raft(leader_).log()->end_offset(), before.high_watermark + 1);
    const Index index = before.last_index + 1;
    return {.term = before.term + 1,
            .prev_index = before.last_index,
            .prev_term = before.term,
            .commit = index,
            .count = 1,
            .entries = {log::MakeBatchEntry(OneRecord("replacement"), index, before.term + 1,
                                            before.high_watermark)}};
  }

  // Isolates the follower until the others have deleted the entries that it needs, in a later term.
  void LeaveFollowerBehind() {
    Isolate(follower_);
    ASSERT_TRUE(Raft(leader_).Transfer(third_->node().id()).ok());
    ASSERT_TRUE(RunUntil([&] { return Raft(third_).serves(); }));
    Produce(40);
    ASSERT_TRUE(Within(30, [&] {
      leader_->node().AlterTopic("t", {.retention_bytes = 128 << 10}, std::nullopt,
                                 [](const auto&) {});
      const Offset end = Raft(follower_).log()->end_offset();
      return Raft(leader_).log()->start_offset() > end && Raft(third_).log()->start_offset() > end;
    }));
    world_.network.HealAll();
    ASSERT_TRUE(StepUntil(
        [&] { return follower_->node().host().counters().raft.snapshots_received.value() > 0; }));
  }

  void MoveTo(const Machine* machine) {
    third_->node().commands().Run(
        cluster::SetReplicas{topic()->number, PartitionId(0), {machine->node().id()}},
        [](const auto&) {});
  }

  GroupId group_;
  Machine* leader_ = nullptr;
  Machine* follower_ = nullptr;
  Machine* third_ = nullptr;
};

TEST_F(RegressionTest, AFailedTruncationExposesNoUncommittedRecord) {
  ASSERT_NO_FATAL_FAILURE(CreatePartition(3));
  const consensus::AppendEntries replacement = StoreAlone();
  leader_->SetIoErrors(1'000);
  Raft(leader_).Receive(follower_->node().id(), replacement);
  ASSERT_TRUE(RunUntil([&] { return Raft(leader_).closed(); }));
  leader_->SetIoErrors(0);
  ASSERT_TRUE(RunUntil([&] { return !Raft(leader_).closed(); }));
  ASSERT_EQ(Raft(leader_).log()->TermAt(replacement.commit).value_or(Term()),
            replacement.prev_term);
  EXPECT_LT(Raft(leader_).committed_here(), replacement.commit);
}

TEST_F(RegressionTest, ALeaderWithAFailedDiskExposesNoReplacedRecord) {
  ASSERT_NO_FATAL_FAILURE(CreatePartition(3));
  const Offset committed = HighWatermark(leader_);
  const consensus::AppendEntries replacement = StoreAlone();
  leader_->SetIoErrors(1'000);
  Propose("never stored");
  ASSERT_TRUE(StepUntil([&] { return !Raft(leader_).Status().open; }));
  ASSERT_TRUE(Raft(leader_).is_leader())
      << "it still receives messages, to hand over its leadership";
  Raft(leader_).Receive(follower_->node().id(), replacement);
  ASSERT_TRUE(RunUntil([&] { return Raft(leader_).closed(); }));
  EXPECT_EQ(HighWatermark(leader_), committed);
}

TEST_F(RegressionTest, ASnapshotMovesTheHighWatermarkOnlyWhenItIsDurable) {
  ASSERT_NO_FATAL_FAILURE(CreatePartition(3));
  const Offset before = HighWatermark(follower_);
  ASSERT_NO_FATAL_FAILURE(LeaveFollowerBehind());
  ASSERT_EQ(Raft(follower_).log()->end_offset(), before);
  EXPECT_EQ(HighWatermark(follower_), before);
  EXPECT_TRUE(RunUntil([&] { return Settled(); }));
}

TEST_F(RegressionTest, ASnapshotThatIsNotStoredKeepsTheConfigurationOfTheOldLog) {
  ASSERT_NO_FATAL_FAILURE(CreatePartition(3));
  ASSERT_NO_FATAL_FAILURE(LeaveFollowerBehind());
  follower_->SetIoErrors(1'000);
  ASSERT_TRUE(RunUntil([&] { return Raft(follower_).closed(); }));
  follower_->SetIoErrors(0);
  EXPECT_TRUE(RunUntil([&] { return Settled(); })) << cluster_.Unsettled(false);
}

// The leader's snapshot has the producers up to its high watermark, so it is ahead of the new log.
TEST_F(RegressionTest, AReplicaThatRestartsWhileItCatchesUpKeepsItsProducers) {
  ASSERT_NO_FATAL_FAILURE(CreatePartition(3));
  const auto send = [&](const Machine* machine, int64_t producer, int32_t sequence) {
    log::Batch batch = OneRecord("batch");
    batch.producer_id = producer;
    batch.producer_epoch = 0;
    batch.base_sequence = sequence;
    batch.from_kafka = batch.may_begin_anywhere = batch.is_newer_than_topic = true;
    return Await([&](const auto& done) {
      machine->node().host().Find(group_)->partition->Produce(batch, std::nullopt, done);
    });
  };
  ASSERT_TRUE(send(leader_, 1, 0).ok());
  ASSERT_NO_FATAL_FAILURE(LeaveFollowerBehind());
  world_.network.SetLinkSpeed(follower_->host(), 64 << 10);
  ASSERT_TRUE(StepUntil([&] { return Raft(follower_).log()->start_offset() > Offset(); }));
  ASSERT_LT(Raft(follower_).log()->end_offset(), HighWatermark(third_));
  follower_->Crash(false);
  world_.network.SetLinkSpeed(follower_->host(), 64 << 20);
  follower_->Boot();
  ASSERT_TRUE(RunUntil([&] { return Settled(); }));
  const Offset end = HighWatermark(follower_);
  const Machine* const leading = Raft(third_).is_leader() ? third_ : leader_;
  ASSERT_TRUE(Raft(leading).Transfer(follower_->node().id()).ok());
  ASSERT_TRUE(RunUntil([&] { return Raft(follower_).serves(); }));

  EXPECT_TRUE(send(follower_, 1, 0).ok());
  EXPECT_EQ(HighWatermark(follower_), end) << "a retry was stored again";
  EXPECT_EQ(send(follower_, 2, 1).code(), absl::StatusCode::kFailedPrecondition);
}

// The first configuration of the log names this node as the only voter.
TEST_F(RegressionTest, AReturningReplicaDoesNotLeadByAnObsoleteConfiguration) {
  ASSERT_NO_FATAL_FAILURE(CreatePartition(1));
  Produce(40);
  MoveTo(follower_);
  ASSERT_TRUE(RunUntil([&] { return InPlace() && !leader_->node().host().Holds(group_); }));
  world_.network.SetLinkSpeed(leader_->host(), 256 << 10);
  MoveTo(leader_);
  ASSERT_TRUE(
      RunUntil([&] { return IsOpen(leader_) && Raft(leader_).log()->end_offset() > Offset(5); }));
  leader_->Crash(false);
  follower_->Crash(false);
  leader_->Boot();
  ASSERT_TRUE(RunUntil([&] { return IsOpen(leader_) && Raft(leader_).Status().open; }));
  ASSERT_TRUE(Raft(leader_).Status().configuration.IsSoleVoter(leader_->node().id()));
  EXPECT_FALSE(Within(10, [&] { return Raft(leader_).is_leader(); }));
}

// Its metadata may lack commands of the last term, which a plan would overwrite.
TEST_F(RegressionTest, ANewControllerPlansNothingBeforeItsTermIsCommitted) {
  Join("d");
  const auto controller = On(2).node().controller_replica();
  On(4).Crash(false);
  world_.fabric.RunFor(10 * kSecond);
  // With this grace time, the next plan declares the node dead.
  ASSERT_TRUE(Run(cluster::ChangeSettings{{}, 1, {}}).ok());
  ASSERT_TRUE(StepUntil([&] { return On(2).node().metadata()->metadata.settings.grace_ms == 1; }));
  ASSERT_TRUE(On(1).node().controller_replica()->Transfer(NodeId(2)).ok());
  ASSERT_TRUE(StepUntil([&] { return controller->is_leader(); }));
  for (const int32_t node : {1, 3}) On(node).SetHangs(true);
  const Index first_of_term = controller->Status().last_index;
  world_.fabric.RunFor(1'900 * kMs);  // until just before the followers give up their disks
  ASSERT_TRUE(controller->is_leader() && !controller->serves());
  EXPECT_EQ(controller->Status().last_index, first_of_term);
  for (const int32_t node : {1, 3}) On(node).SetHangs(false);
  EXPECT_TRUE(RunUntil(
      [&] { return cluster_.Metadata()->metadata.node_count(cluster::NodeState::kDead) == 1; }));
}

// A node applies ACL rules, and reports topics as unknown, only when it is informed.
TEST_F(RegressionTest, ARestartedNodeIsInformedOnlyWhenItHasCaughtUp) {
  ASSERT_NO_FATAL_FAILURE(CreatePartition(3));
  Machine& restarted = On(3);
  const auto controller = [&] { return restarted.node().controller_replica(); };
  // Its log begins at its snapshot.
  for (int i = 0; i < 200 && controller()->log()->start_offset() == Offset(); ++i) {
    ASSERT_TRUE(Run(cluster::AllocateProducerIds{.count = 1}).ok());
  }
  ASSERT_GT(controller()->log()->start_offset(), Offset());
  restarted.Crash(false);
  Isolate(&restarted);
  // These need several messages.
  for (int command = 0; command < 6; ++command) {
    cluster::ChangeAcls change;
    for (int rule = 0; rule < 100; ++rule) {
      change.add.push_back(
          {.name = std::string(200, 't'), .principal = base::StrCat("User:", command, "-", rule)});
    }
    ASSERT_TRUE(Run(change).ok());
  }
  restarted.Boot();
  EXPECT_FALSE(Within(2, [&] { return restarted.node().gate().caught_up(); }));
  world_.network.SetLinkSpeed(restarted.host(), 256 << 10);
  world_.network.HealAll();
  ASSERT_TRUE(StepUntil([&] { return restarted.node().gate().caught_up(); }));
  EXPECT_EQ(restarted.node().metadata()->metadata.acls.rules, 600U);
}

TEST_F(RegressionTest, AControllerWithAReadErrorLetsClientsRetry) {
  const cluster::AllocateProducerIds command{.count = 1};
  On(1).SetReadErrors(1'000);
  bool stuck = false;
  world_.on_note = [&stuck](std::string_view note) {
    stuck = stuck || note.starts_with("m0: cluster metadata stuck");
  };
  On(1).node().commands().Run(command, [](const auto&) {});
  EXPECT_TRUE(RunUntil([&] { return stuck; }));
  world_.on_note = nullptr;
  EXPECT_EQ(Run(command).code(), absl::StatusCode::kUnavailable);
  On(1).SetReadErrors(0);
  EXPECT_TRUE(Within(5, [&] { return Run(command).ok(); }));
}

// The node reads the second request before the partition has rejected the first for its timestamp.
TEST_F(RegressionTest, APipelinedBatchDoesNotOvertakeARejectedFirstBatch) {
  ASSERT_NO_FATAL_FAILURE(CreatePartition(3));
  const auto network = world_.network.AddHost("client", world_.fabric);
  const auto connection = std::make_shared<KafkaConnection>(world_, std::string(kInvalidClient));
  connection->Open(*network, leader_->address());
  std::vector<int16_t> errors;
  const auto send = [&](int32_t sequence) {
    log::Batch batch = OneRecord(base::StrCat("batch-", sequence));
    batch.producer_id = 7;
    batch.producer_epoch = 0;
    batch.base_sequence = sequence;
    if (sequence == 0) batch.base_timestamp_ms = batch.max_timestamp_ms = 2 * world_.clock.WallMs();
    const std::string records = EncodeKafkaBatch(batch);
    kafka::ProduceRequest request{.acks = -1, .timeout_ms = 5'000};
    request.topics.push_back({.name = "t", .partitions = {{.records = kafka::Bytes{records}}}});
    connection->Send<kafka::ProduceResponse>(
        request, 9, [&](const kafka::ProduceResponse* response) {
          ASSERT_NE(response, nullptr);
          errors.push_back(response->topics.at(0).partitions.at(0).error);
        });
  };
  send(0);
  send(1);
  ASSERT_TRUE(RunUntil([&] { return errors.size() == 2; }));
  ASSERT_NE(errors[0], 0);
  EXPECT_NE(errors[1], 0);
}

// Its answer would let the next batch be stored first.
TEST_F(RegressionTest, AProduceThatAStartingNodeHoldsDoesNotExpire) {
  ASSERT_NO_FATAL_FAILURE(CreatePartition(3));
  for (size_t i = 0; i < cluster_.size(); ++i) cluster_.machine(i).Crash(true);
  leader_->Boot();
  const auto network = world_.network.AddHost("client", world_.fabric);
  const auto connection = std::make_shared<KafkaConnection>(world_, std::string(kInvalidClient));
  connection->Open(*network, leader_->address());
  const std::string records = EncodeKafkaBatch(OneRecord("batch"));
  kafka::ProduceRequest request{.acks = -1, .timeout_ms = 0};
  request.topics.push_back({.name = "t", .partitions = {{.records = kafka::Bytes{records}}}});
  bool answered = false;
  connection->Send<kafka::ProduceResponse>(
      request, 9, [&](const kafka::ProduceResponse* /*response*/) { answered = true; });
  ASSERT_TRUE(RunUntil([&] { return answered; }));
  EXPECT_FALSE(leader_->node().AwaitsClockJudgement());
}

}  // namespace
}  // namespace cairn::sim

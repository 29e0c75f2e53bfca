// Nodes that are alive but behind: full disks, slow links, and new replicas.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/node/leadership.h"
#include "cluster/node/reports.h"
#include "cluster/plan/health/stop_check.h"
#include "log/records.h"
#include "sim/checks/planted_faults_testing.h"
#include "sim/checks/replication_check.h"
#include "sim/clients/kafka_connection.h"
#include "sim/sim_cluster_testing.h"

namespace cairn::sim {
namespace {

class ReplicationTest : public SimClusterTest {
 protected:
  static constexpr uint64_t kRecordBytes = 20'000;

  explicit ReplicationTest(size_t machines = 3) : SimClusterTest(1, machines) {}

  cluster::Node& NodeOn(size_t machine) { return cluster_.machine(machine).node(); }
  GroupId GroupOf(const std::string& name, size_t partition = 0) {
    const auto view = cluster_.Metadata();
    return view->metadata.FindTopic(name)->group(partition);
  }
  bool RunUpTo(int64_t seconds, const std::function<bool()>& done) {
    world_.RunUntil(seconds * 1000, [&] { return done() ? "" : "not yet"; });
    return done();
  }
  bool Placed() { return cluster_.Unsettled(true).empty(); }
  void Create(const std::string& name, int32_t partitions = 1,
              const broker::TopicSettingsChange& settings = {}) {
    bool created = false;
    NodeOn(0).CreateTopic(name, partitions, 0, settings, [&](const auto&) { created = true; });
    ASSERT_TRUE(RunUntil([&] { return created && Placed(); }));
  }
  // The machine that leads the group; size() if none does.
  size_t LeaderOf(GroupId group) {
    size_t at = 0;
    while (at < cluster_.size() &&
           !(cluster_.machine(at).up() && NodeOn(at).LeadershipOf(group).serves_here)) {
      ++at;
    }
    return at;
  }

  // One attempt to store a record. Returns when it is answered.
  bool Write(GroupId group, size_t bytes = kRecordBytes) {
    const size_t leader = LeaderOf(group);
    if (leader == cluster_.size()) return false;
    log::BatchBuilder builder;
    builder.Add(std::to_string(next_record_++), std::string(bytes, 'x'), world_.clock.WallMs());
    const auto outcome = std::make_shared<std::optional<bool>>();
    NodeOn(leader).host().Find(group)->partition->Produce(
        builder.Take(), std::nullopt, [outcome](const auto& result) { *outcome = result.ok(); });
    RunUntil([&] { return outcome->has_value(); });
    return outcome->value_or(false);
  }
  void Fill(GroupId group, int records) {
    for (int i = 0; i < records; ++i) {
      bool stored = false;
      ASSERT_TRUE(RunUntil([&] { return stored = stored || Write(group); }));
    }
  }
  uint64_t SentBytes() {
    uint64_t bytes = 0;
    for (size_t at = 0; at < cluster_.size(); ++at) {
      if (cluster_.machine(at).up()) bytes += NodeOn(at).peer_counters().bytes_sent;
    }
    return bytes;
  }
  const consensus::RaftCounters& CountersOf(size_t machine) {
    return NodeOn(machine).host().counters().raft;
  }
  void Join() { cluster_.Add({cluster_.machine(0).address()}).Boot(); }
  bool MayStop(size_t machine) {
    std::optional<absl::StatusOr<cluster::ClusterReport>> report;
    NodeOn(machine).reports().Report([&](auto answer) { report = std::move(answer); });
    if (!RunUntil([&] { return report.has_value(); }) || !report->ok()) return false;
    const auto view = cluster_.Metadata();
    return CheckStop(VotingGroups(view->metadata, **report), NodeOn(machine).id()).reasons.empty();
  }

 private:
  int next_record_ = 0;
};

class FullNodeTest : public ReplicationTest {
 protected:
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(ReplicationTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(Create("t", 3));
    world_.fabric.RunFor(15 * kSecond);  // until the preferred leaders lead
    full_ = LeaderOf(GroupOf("t"));
    Machine& machine = cluster_.machine(full_);
    machine.SetDiskSize(machine.used_bytes() + (1 << 20));
    ASSERT_NO_FATAL_FAILURE(Fill(GroupOf("t"), 50));
    ASSERT_TRUE(RunUntil([&] { return Says(full_, "its disk is full"); }));
  }

  size_t full_ = 0;
};

TEST_F(FullNodeTest, NoRecordIsRejectedAndItLeadsAgainWhenThereIsRoom) {
  for (int i = 0; i < 300; ++i) {
    ASSERT_TRUE(Write(GroupOf("t"), 10)) << "record " << i;
    world_.fabric.RunFor(kSecond / 10);
  }
  cluster_.machine(full_).SetDiskSize(UINT64_MAX);
  EXPECT_TRUE(RunUntil([&] { return LeaderOf(GroupOf("t")) == full_; }));
}

TEST_F(FullNodeTest, ItGetsHeartbeatsOnly) {
  world_.fabric.RunFor(3 * kSecond);
  const uint64_t before = SentBytes();
  world_.fabric.RunFor(10 * kSecond);
  EXPECT_LT(SentBytes() - before, 10 * 20'000U);
}

TEST_F(FullNodeTest, AnOperatorCannotMakeItTheLeader) {
  std::optional<absl::StatusOr<NodeId>> leader;
  NodeOn(0).leadership().Transfer("t", PartitionId(0), NodeOn(full_).id(),
                                  [&](auto answer) { leader = std::move(answer); });
  do {
    ASSERT_TRUE(Write(GroupOf("t"), 10));
  } while (!leader);
  EXPECT_THAT(leader->status().message(), testing::HasSubstr("is not in sync"));
}

// A node returns over a slow link, and lacks few entries but many bytes.
class ReturningNodeTest : public ReplicationTest {
 protected:
  void ReturnBehind() {
    ASSERT_NO_FATAL_FAILURE(Create("t"));
    group_ = GroupOf("t");
    // Neither the leader nor the controller, whose reports the slow link would delay.
    while (behind_ == LeaderOf(group_) || NodeOn(behind_).controller_replica()->is_leader()) {
      ++behind_;
    }
    Machine& machine = cluster_.machine(behind_);
    machine.Crash(false);
    ASSERT_NO_FATAL_FAILURE(Fill(group_, 150));
    world_.network.SetLinkSpeed(machine.host(), 100'000);
    machine.Boot();
    check_.Start();
    world_.fabric.RunFor(15 * kSecond);
  }

  // The in-sync replicas of the topic, as a Kafka client gets them from a machine.
  std::vector<int32_t> InSyncList(size_t asked) {
    const auto connection = std::make_shared<KafkaConnection>(world_, "client");
    connection->Open(*client_network_, cluster_.machine(asked).address());
    std::optional<std::vector<int32_t>> in_sync;
    connection->Send<kafka::MetadataResponse>(
        kafka::MetadataRequest{.topics = {{{.name = "t"}}}, .auto_create = false}, 12,
        [&in_sync](const kafka::MetadataResponse* response) {
          ASSERT_NE(response, nullptr);
          const auto& partition = response->topics.at(0).partitions.at(0);
          EXPECT_EQ(partition.replicas.size(), 3U);
          in_sync.emplace(partition.in_sync.begin(), partition.in_sync.end());
        });
    EXPECT_TRUE(RunUntil([&] { return in_sync.has_value(); }));
    return in_sync.value_or(std::vector<int32_t>());
  }

  std::unique_ptr<env::Network> client_network_ = world_.network.AddHost("client", world_.fabric);
  GroupId group_;
  size_t behind_ = 0;
  ReplicationCheck check_{cluster_};
};

TEST_F(ReturningNodeTest, IsOutOfSyncUntilItsDiskHasTheRecords) {
  ASSERT_NO_FATAL_FAILURE(ReturnBehind());
  const size_t leader = LeaderOf(group_);
  const size_t third = 3 - leader - behind_;
  EXPECT_GT(check_.lagging_seen(), 0U);
  EXPECT_FALSE(MayStop(third));
  EXPECT_THAT(WhatIsSaidBy(leader), testing::ContainsRegex("entries behind \\(about . MiB\\)"));
  EXPECT_THAT(InSyncList(third), testing::UnorderedElementsAre(NodeOn(leader).id().value(),
                                                               NodeOn(third).id().value()));
  EXPECT_TRUE(RunUpTo(60, [&] { return Placed() && MayStop(third); }));
  EXPECT_TRUE(RunUntil([&] { return InSyncList(third).size() == 3; }));
}

class LagByEntriesTest : public ReturningNodeTest {
 protected:
  LagByEntriesTest() { PlantInReplication<LagByEntries>(world_); }
  void TearDown() override {}
};

TEST_F(LagByEntriesTest, ThePlantedFaultIsFound) {
  ASSERT_NO_FATAL_FAILURE(ReturnBehind());
  EXPECT_THAT(world_.finding(), testing::HasSubstr("has lacked records"));
}

class GrowingClusterTest : public ReplicationTest {
 protected:
  static constexpr int kRecords = 200;

  GrowingClusterTest() : ReplicationTest(1) {}
  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(ReplicationTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(Create("big"));
    ASSERT_NO_FATAL_FAILURE(Create("live"));
    ASSERT_NO_FATAL_FAILURE(Fill(GroupOf("big"), kRecords));
  }
  bool HasCopy(size_t machine) {
    const auto hosted = NodeOn(machine).host().Find(GroupOf("big"));
    return hosted != nullptr && hosted->replica != nullptr &&
           hosted->replica->log()->end_offset() >= Offset(kRecords);
  }
};

TEST_F(GrowingClusterTest, ACopyIsSentOnceToASlowDisk) {
  Join();
  cluster_.machine(1).SetDiskLatency(100 * kMs);
  ASSERT_TRUE(RunUpTo(120, [&] { return HasCopy(1); }));
  EXPECT_LT(NodeOn(0).peer_counters().bytes_sent, kRecords * kRecordBytes * 12 / 10);
}

TEST_F(GrowingClusterTest, CopiesOverASlowLinkDoNotPauseAnotherTopic) {
  world_.network.SetLinkSpeed(cluster_.machine(0).host(), 400'000);
  Join();
  Join();
  int64_t stored_ms = world_.now_ms();
  int64_t longest_ms = 0;
  EXPECT_TRUE(RunUpTo(120, [&] {
    if (Write(GroupOf("live"), 10)) {
      longest_ms = std::max(longest_ms, world_.now_ms() - stored_ms);
      stored_ms = world_.now_ms();
    }
    return HasCopy(1) && HasCopy(2);
  }));
  EXPECT_LT(std::max(longest_ms, world_.now_ms() - stored_ms), 1'250);
}

TEST_F(GrowingClusterTest, ACopyObeysTheRateThatAnOperatorHasSet) {
  cluster::ChangeSettings change;
  change.copy_rate_mib = 1;
  NodeOn(0).commands().Run(change, [](const auto&) {});
  Join();
  ASSERT_TRUE(RunUntil([&] { return NodeOn(1).host().Find(GroupOf("big")) != nullptr; }));
  world_.fabric.RunFor(3 * kSecond);
  EXPECT_FALSE(HasCopy(1));
  EXPECT_TRUE(RunUpTo(3, [&] { return HasCopy(1); }));
}

// A machine is replaced by an empty one. History compares every entry of the new replicas.
class ReplacementTest : public ReplicationTest {
 protected:
  static constexpr int kRecords = 120;  // in each of two partitions
  static constexpr uint64_t kBytes = uint64_t{2} * kRecords * kRecordBytes;
  static constexpr size_t kNew = 2;

  ReplacementTest() { world_.archives = true; }

  void FillAndLoseMachine(const broker::TopicSettingsChange& settings = {}, int objects = 4) {
    ASSERT_NO_FATAL_FAILURE(Create("t", 2, settings));
    for (int object = 0; object < objects; ++object) {
      ASSERT_NO_FATAL_FAILURE(Fill(GroupOf("t", 0), kRecords / objects));
      ASSERT_NO_FATAL_FAILURE(Fill(GroupOf("t", 1), kRecords / objects));
      world_.fabric.RunFor(4 * kSecond);  // longer than the archive's delay
    }
    cluster_.machine(kNew).Wipe();
    ASSERT_TRUE(RunUntil([&] { return IsArchived(0) && IsArchived(1); }));
    world_.fabric.RunFor(3 * kSecond);  // until the others have noticed the loss
    sent_before_ = SentEntryBytes();
  }
  bool IsArchived(size_t partition) {
    const GroupId group = GroupOf("t", partition);
    const size_t leader = LeaderOf(group);
    return leader < cluster_.size() &&
           NodeOn(leader).archive_reads()->ArchivedEnd(group) == Offset(kRecords);
  }
  uint64_t SentEntryBytes() {
    return CountersOf(0).sent_entry_bytes.value() + CountersOf(1).sent_entry_bytes.value();
  }
  uint64_t LoadedBytes() { return CountersOf(kNew).loaded_entry_bytes.value(); }
  void ExpectReplaced() {
    if (!cluster_.machine(kNew).up()) cluster_.machine(kNew).Boot();
    EXPECT_TRUE(RunUpTo(90, [&] { return Placed(); })) << cluster_.Unsettled(true);
    cluster_.LookAtAll();
  }
  // Gives partition 0 the objects of partition 1, which have valid checksums.
  void PutForeignObjects() {
    const auto objects = world_.store.Objects();
    for (const auto& [name, content] : objects) {
      if (!name.contains("/topics/t~")) continue;
      if (name.contains("/0/")) world_.store.Delete(name, [](const auto&) {});
    }
    for (const auto& [name, content] : objects) {
      const size_t partition = name.find("/1/");
      if (!name.contains("/topics/t~") || partition == std::string::npos) continue;
      env::SliceBuffer buffer;
      buffer.Append(content);
      world_.store.Put(std::string(name).replace(partition, 3, "/0/"), buffer.Take(),
                       env::PutMode::kCreate, [](const auto&) {});
    }
  }

  uint64_t sent_before_ = 0;
};

TEST_F(ReplacementTest, LoadsFromTheArchive) {
  ASSERT_NO_FATAL_FAILURE(FillAndLoseMachine());
  ExpectReplaced();
  EXPECT_GE(LoadedBytes(), kBytes);
  EXPECT_LT(SentEntryBytes() - sent_before_, kBytes / 10);
}

TEST_F(ReplacementTest, GetsACompactedTopicFromTheLeader) {
  ASSERT_NO_FATAL_FAILURE(FillAndLoseMachine({.cleanup_policy = broker::kCleanupCompact}));
  ExpectReplaced();
  EXPECT_EQ(LoadedBytes(), 0U);
}

TEST_F(ReplacementTest, WithoutTheArchiveGetsTheRecordsFromTheLeader) {
  ASSERT_NO_FATAL_FAILURE(FillAndLoseMachine());
  cluster_.machine(kNew).SetHasArchive(false);
  ExpectReplaced();
  EXPECT_EQ(LoadedBytes(), 0U);
}

TEST_F(ReplacementTest, ContinuesFromTheLeaderWhenTheStoreFails) {
  // These objects are too large to be read ahead.
  ASSERT_NO_FATAL_FAILURE(FillAndLoseMachine({}, /*objects=*/2));
  cluster_.machine(kNew).Boot();
  while (LoadedBytes() == 0 && world_.now_ms() < 120'000) world_.fabric.RunFor(kMs);
  world_.store.SetFailure(absl::UnavailableError("the store is away"));
  ExpectReplaced();
  EXPECT_GT(LoadedBytes(), 0U);
  EXPECT_LT(LoadedBytes(), kBytes);
}

TEST_F(ReplacementTest, StoresNoBitThatFlippedOnTheWay) {
  ASSERT_NO_FATAL_FAILURE(FillAndLoseMachine());
  cluster_.machine(kNew).Boot();
  EXPECT_TRUE(RunUpTo(90, [&] {
    world_.store.FlipNextBit(NodeOn(kNew).host().Find(GroupOf("t")) != nullptr);
    return Placed();
  }));
  cluster_.LookAtAll();
}

TEST_F(ReplacementTest, ContinuesUnderANewLeader) {
  ASSERT_NO_FATAL_FAILURE(FillAndLoseMachine());
  cluster_.machine(kNew).Boot();
  cluster_.machine(kNew).SetDiskLatency(300 * kMs);
  ASSERT_TRUE(RunUpTo(60, [&] { return LoadedBytes() > 0; }));
  Machine& leader = cluster_.machine(LeaderOf(GroupOf("t")));
  leader.Crash(false);
  leader.Boot();
  ExpectReplaced();
  EXPECT_GT(LoadedBytes(), kBytes / 2);
}

TEST_F(ReplacementTest, RejectsTheObjectsOfAnotherLog) {
  ASSERT_NO_FATAL_FAILURE(FillAndLoseMachine());
  PutForeignObjects();
  ExpectReplaced();
  EXPECT_GT(SentEntryBytes() - sent_before_, kBytes / 3);
}

class UncomparedReferenceTest : public ReplacementTest {
 protected:
  UncomparedReferenceTest() { PlantInReplication<UncomparedReference>(world_); }
  void TearDown() override {}
};

TEST_F(UncomparedReferenceTest, ThePlantedFaultIsFound) {
  ASSERT_NO_FATAL_FAILURE(FillAndLoseMachine());
  PutForeignObjects();
  cluster_.machine(kNew).Boot();
  RunUpTo(60, [&] { return world_.failed(); });
  EXPECT_THAT(world_.finding(), testing::HasSubstr("differs"));
}

TEST_F(ReplicationTest, WithoutAMajorityTheLastNodeNamesTheOthers) {
  ASSERT_NO_FATAL_FAILURE(Create("t"));
  ASSERT_TRUE(RunUntil(
      [&] { return NodeOn(2).controller_replica()->Status().configuration.voter_count() == 3; }));
  cluster_.machine(0).Crash(true);
  cluster_.machine(1).Crash(false);
  ASSERT_TRUE(RunUntil([&] { return Says(2, "have stopped"); })) << WhatIsSaidBy(2);
  world_.fabric.RunFor(5 * kSecond);
  EXPECT_THAT(WhatIsSaidBy(2),
              testing::AllOf(testing::HasSubstr("(m0)"), testing::HasSubstr("(m1)"),
                             testing::HasSubstr("cairn cluster recover")));
  cluster_.machine(0).Boot();
  EXPECT_TRUE(RunUntil([&] { return Says(2, "said:"); }));
}

}  // namespace
}  // namespace cairn::sim

// The controller's log and snapshots of a running cluster must stay readable, by older nodes too.
// Lines of stored_bytes_golden.jsonl are never changed; a new sample adds a line at the end.
#include <gtest/gtest.h>

#include <fstream>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "cluster/plan/cluster_testing.h"

namespace cairn::cluster {
namespace {

using StoredSample = std::variant<Command, Metadata>;

// Each optional member is present in one sample, and absent in another.
std::vector<StoredSample> StoredSamples() {
  const broker::SharedMirror mirror({"kafka:9092", "source", "id", {0, 7}, 5});
  const broker::TopicSettings settings{.retention_bytes = 1,
                                       .retention_ms = 2,
                                       .segment_bytes = 70'000,
                                       .segment_ms = 4,
                                       .max_record_bytes = 5,
                                       .max_batch_bytes = 6,
                                       .local_retention_bytes = 7,
                                       .local_retention_ms = 8,
                                       .cleanup_policy = broker::kCleanupNone,
                                       .own = 0x181,
                                       .kept = {{"flush.ms", "9"}},
                                       .was_compacted = true,
                                       .was_trimmed = true,
                                       .mirror = mirror};
  const broker::TopicSettingsChange change{
      .retention_bytes = 11,
      .retention_ms = 12,
      .segment_bytes = 80'000,
      .segment_ms = 14,
      .max_record_bytes = 15,
      .max_batch_bytes = 16,
      .local_retention_bytes = 17,
      .local_retention_ms = 18,
      .cleanup_policy = broker::kCleanupDelete,
      .own = 3,
      .reset = 8,
      .kept = {{"flush.ms", std::nullopt}, {"preallocate", "true"}},
      .mirror = mirror};
  const security::PasswordRecord password{4096, std::string(16, '\xff'), std::string(32, 's'),
                                          std::string(32, 'k'), 7};
  const decltype(SetUser::passwords) passwords = {{security::ScramHash::kSha256, password}};
  const security::AclRule denial{.resource = security::AclResource::kTransactionalId,
                                 .name = "shöp \"1\"",
                                 .prefixed = true,
                                 .principal = "User:shop",
                                 .host = "10.0.0.0/8",
                                 .operation = security::AclOperation::kWrite,
                                 .deny = true};
  const NodeDescription second{"b", "b:8400", "r2", "0.5.0", "10.0.0.2:8401"};
  const std::vector<Command> history = {
      InitCluster{TestUuid(1), TestUuid(2), {"a", "a:8400", "", "0.5.0"}, {}, 3},
      RegisterNode{TestUuid(3), second, NodeId(), 4},
      RegisterNode{TestUuid(4), second, NodeId(2), 5},
      UpdateNode{.node = NodeId(1)},
      UpdateNode{NodeId(3), "c", "c:8400", "r3", "0.5.1", "10.0.0.3:8401"},
      SetNodeState{NodeId(2), NodeState::kDraining, 6},
      RemoveNode{NodeId(2), 7},
      CreateTopic{.name = "plain", .id = TestUuid(5), .partitions = {Ids({1, 3})}},
      CreateTopic{"full",
                  TestUuid(6),
                  2,
                  settings,
                  {Ids({1, 3}), Ids({3, 1})},
                  8,
                  {Offset(0), Offset(20)},
                  "lost/",
                  5'000,
                  {Offset(0), Offset(10)}},
      AlterTopic{.name = "plain"},
      AlterTopic{"full", change, 0},
      AlterTopic{"plain", {}, {}, 1, {Ids({3})}},
      AddPartitions{"plain", 2, {Ids({1, 3}), Ids({3})}},
      DeleteRecords{{{TopicNumber(1), PartitionId(1), Offset(9)}, {TopicNumber(2), {}, {}}}},
      SetReplicas{TopicNumber(1), PartitionId(0), Ids({3})},
      AllocateProducerIds{1'000},
      ChangeSettings{},
      ChangeSettings{.balance_paused = false},
      ChangeSettings{2, 60'000, 5, 7, 70, true},
      SetAccessPolicy{.model = "[matchers]"},
      SetAccessPolicy{"[matchers]", "p, \"a\"\n", 1, 9},
      NameArchive{TestUuid(7)},
      SetUser{"alice", passwords, true, "key", 10},
      SetUser{"bob", passwords},
      SetUser{"carol", passwords},
      DeleteUser{"bob"},
      DeleteUser{"carol", security::ScramHash::kSha256},
      SetFeatureLevel{4},
      Reassign{TopicNumber(2), {{PartitionId(0), Ids({3, 1})}}, false, 11},
      ConfigureNode{NodeId(3)},
      ConfigureNode{NodeId(3), false},
      ConfigureNode{NodeId(1), true, 10, 20},
      ChangeAcls{.add = {denial, {.name = "*", .principal = "User:*"}}},
      ChangeAcls{.remove = {{.name = "gone", .principal = "User:*"}}},
      SetQuota{{.user = "", .client_id = "job"},
               {{QuotaKey::kRequestPercentage, 0.1}, {QuotaKey::kProducerByteRate, std::nullopt}}},
      SetQuota{{.topics = "t"}, {{QuotaKey::kStoredBytes, 5e11}}},
      SetQuota{{.groups = "g"}, {{QuotaKey::kGroupBytes, 9}}},
  };
  std::vector<StoredSample> samples(history.begin(), history.end());
  Metadata metadata;
  samples.emplace_back(metadata);
  for (const Command& command : history) Do(metadata, command);
  samples.emplace_back(metadata);
  // New samples go last.
  samples.emplace_back(Command(DeleteTopic{"plain"}));
  const ConfigureGroup configure{
      "billing",
      {{"consumer.heartbeat.interval.ms", std::nullopt}, {"consumer.session.timeout.ms", "60000"}}};
  samples.emplace_back(Command(configure));
  Metadata configured;
  EXPECT_TRUE(Change(configured.group_settings, configure).ok());
  samples.emplace_back(configured);
  const TopicNumber full(2);
  const std::vector<Command> repairs = {
      Reassign{full, {{PartitionId(1), Ids({1, 3})}}, false, 12, true},
      Unpin{"plain"},
      Unpin{"full", {0}},
      ConfigureNode{.node = NodeId(1), .stays_when_drained = true, .has_first_copies = true},
      LeaseStop{.node = NodeId(3)},
      LeaseStop{.node = NodeId(1), .duration_ms = 13, .others = Ids({3}), .time_ms = 14},
      RecordVoters{{{full, PartitionId(0), Ids({1, 3}), 15, 0},
                    {full, PartitionId(1), Ids({1, 3}), 17, 16, NodeId(3)}}},
      SetNodeState{NodeId(3), NodeState::kDraining, 18},
      RecoverPartitions{Ids({3}), Fence::kLeaving, {{full, PartitionId(1)}}},
      RecoverPartitions{Ids({3}), Fence::kLost, {{full, PartitionId(0), NodeId(1), 19}}},
  };
  samples.insert(samples.end(), repairs.begin(), repairs.end());
  for (const Command& command : repairs) Do(metadata, command);
  samples.emplace_back(metadata);
  samples.emplace_back(Command(RetireRecoveries{}));
  samples.emplace_back(Command(RecordGap{full, PartitionId(1), 20, 21}));
  samples.emplace_back(Command(CreateTopic{.name = "restored",
                                           .id = TestUuid(22),
                                           .partitions = {Ids({1})},
                                           .first_offsets = {Offset(25)},
                                           .gaps = {{PartitionId(0), 23, 24}},
                                           .restored_ends = {Offset(26)}}));
  Metadata identified = TestCluster(1);
  for (const Command& command :
       {Command(SetClusterIdentity{"shop/cairn"}), Command(SetProducerBase{27})}) {
    samples.emplace_back(command);
    Do(identified, command);
  }
  samples.emplace_back(identified);
  samples.emplace_back(Command(RecordArchivedEnds{{{full, PartitionId(1), Offset(28)}}}));
  Metadata secured = TestCluster(1);
  for (const Command& command :
       {Command(ReportSecurity{NodeId(1), 15, protection::kTls}),
        Command(ChangeSettings{.lowered_security = 4, .raised_security = 2})}) {
    samples.emplace_back(command);
    Do(secured, command);
  }
  samples.emplace_back(secured);
  return samples;
}

TEST(StoredBytesTest, CommandsAndSnapshotsMatchTheGoldenFile) {
  std::ifstream golden(CLUSTER_SOURCE_DIRECTORY "/plan/codec/stored_bytes_golden.jsonl");
  std::set<size_t> kinds;
  std::string line;
  for (const StoredSample& sample : StoredSamples()) {
    ASSERT_TRUE(std::getline(golden, line));
    if (const auto* const command = std::get_if<Command>(&sample)) {
      kinds.insert(command->index());
      EXPECT_EQ(Encode(*command), line);
      EXPECT_EQ(DecodeCommand(line), absl::StatusOr<Command>(*command)) << line;
    } else {
      EXPECT_EQ(std::get<Metadata>(sample).Encode(), line);
      EXPECT_EQ(Metadata::Decode(line), absl::StatusOr<Metadata>(std::get<Metadata>(sample)));
    }
  }
  EXPECT_FALSE(std::getline(golden, line));
  EXPECT_EQ(kinds.size(), std::variant_size_v<Command>) << "a command has no sample";
}

}  // namespace
}  // namespace cairn::cluster

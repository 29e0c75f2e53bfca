// On a disk whose bandwidth reads and writes share, bulk work gets what commits leave
// (docs/adr/0081).
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/node/reassignments.h"
#include "cluster/plan/balance/balance_report.h"
#include "consensus/raft/disk_reserve.h"
#include "env/worker_pool.h"
#include "sim/clients/kafka_connection.h"
#include "sim/scenarios/disks/live_load_testing.h"

namespace cairn::sim {
namespace {

class SharedBandwidthTest : public LiveLoadTest {
 protected:
  static constexpr uint64_t kDiskBytesPerSecond = 40'000'000;
  static constexpr size_t kOldRecordBytes = 30'000;
  static constexpr size_t kReadBytes = 256 << 10;
  static constexpr int kReaders = 8;

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(LiveLoadTest::SetUp());
    for (size_t at = 0; at < cluster_.size(); ++at) cluster_.machine(at).SetDiskLatency(3 * kMs);
    ASSERT_NO_FATAL_FAILURE(Create("old", 1, LargeSegments()));
    old_ = Find("old").group(0);
    ASSERT_NO_FATAL_FAILURE(StartProducers());
  }

  void WriteOld(uint64_t bytes, size_t asked = 0) { Write(old_, bytes, asked); }

  // The topic "old" has no keys. Another topic gets each key twice.
  void Write(GroupId group, uint64_t bytes, size_t asked = 0) {
    const auto stored = std::make_shared<uint64_t>(0);
    for (uint64_t sent = 0; sent < bytes; sent += kOldRecordBytes) {
      log::BatchBuilder builder;
      const std::string key = std::to_string(sent / kOldRecordBytes / 2);
      builder.Add(group == old_ ? std::nullopt : std::optional(key),
                  std::string(kOldRecordBytes, 'x'), world_.clock.WallMs());
      LeaderAccordingTo(asked, group)
          ->partition->Produce(builder.Take(), std::nullopt, [stored](const auto& result) {
            *stored += result.ok() ? kOldRecordBytes : 0;
          });
      world_.fabric.RunFor(kMs / 2);
    }
    ASSERT_TRUE(RunUntil([&] { return *stored >= bytes; }));
  }

  // It is not compacted before AllowCompaction.
  void CreateTable(uint64_t bytes) {
    broker::TopicSettingsChange settings;
    settings.segment_bytes = 1 << 20;
    settings.cleanup_policy = broker::kCleanupCompact | broker::kCleanupDelete;
    settings.kept["min.compaction.lag.ms"] = "3600000";
    ASSERT_NO_FATAL_FAILURE(Create("table", 1, settings));
    world_.fabric.RunFor(6 * kSecond);  // The preferred leader takes over.
    Write(Find("table").group(0), bytes);
  }
  void AllowCompaction() {
    broker::TopicSettingsChange settings;
    settings.kept["min.compaction.lag.ms"] = "0";
    Alter("table", settings);
  }

  uint64_t ChargedBytes(size_t machine) {
    return CountersOf(machine).bulk_budget->stats(world_.clock.MonotonicNs()).bytes;
  }
  bool IsBudgetTheLimit(size_t machine) {
    return CountersOf(machine).bulk_budget->IsLimiting(world_.clock.MonotonicNs());
  }

  void LimitDisks(uint64_t bytes_per_second = kDiskBytesPerSecond) {
    world_.fabric.RunFor(kSecond);
    for (size_t at = 0; at < cluster_.size(); ++at) {
      cluster_.machine(at).SetDiskBandwidth(bytes_per_second);
    }
  }

  size_t LeaderOfOld() {
    size_t at = 0;
    while (!cluster_.machine(at).up() || !cluster_.machine(at).node().host().Find(old_)->serves()) {
      ++at;
    }
    return at;
  }
  Offset EndOfOldOn(size_t machine) {
    const auto hosted = cluster_.machine(machine).node().host().Find(old_);
    return hosted == nullptr || hosted->replica == nullptr ? Offset() : hosted->log()->end_offset();
  }

  void StartReaders(size_t machine) {
    broker::ReplicaHost& host = cluster_.machine(machine).node().host();
    workers_.emplace(*host.executors(old_).reader);
    for (int i = 0; i < kReaders; ++i) ReadWithoutEnd(host.Find(old_)->partition);
  }

  // These read the first records again and again. The simulated disk has no cache.
  void ReadWithoutEnd(const std::shared_ptr<broker::Partition>& partition) {
    partition->Read(broker::LogPlace::At(Offset()), kReadBytes, {}, *workers_,
                    [this, partition](const absl::StatusOr<broker::FetchResult>& read) {
                      if (!read.ok()) return;
                      for (const log::Entry& entry : read->entries)
                        read_bytes_ += entry.size_bytes();
                      world_.After(1, [this, partition] { ReadWithoutEnd(partition); });
                    });
  }
  void FetchWithoutEnd(const std::shared_ptr<KafkaConnection>& connection) {
    kafka::FetchRequest request;
    request.topics.push_back({.name = "old", .partitions = {{.max_bytes = kReadBytes}}});
    connection->Send<kafka::FetchResponse>(
        request, 11,
        [this, weak = std::weak_ptr(connection)](const kafka::FetchResponse* response) {
          if (response == nullptr) return;
          const auto& records = response->topics.at(0).partitions.at(0).records;
          if (records) read_bytes_ += records->received.size();
          FetchWithoutEnd(weak.lock());
        });
  }

  void ExpectProducersFirstAndNoStarvation(const Waits& undisturbed) {
    constexpr int kSeconds = 12;
    world_.fabric.RunFor(kSecond);
    read_bytes_ = 0;
    EXPECT_LE(Measure(kSeconds * kSecond).p99_ms, 2 * undisturbed.p99_ms);
    EXPECT_GE(read_bytes_ / kSeconds, kDiskBytesPerSecond * 7 / 10);
  }

  GroupId old_;
  uint64_t read_bytes_ = 0;
  std::optional<env::ExecutorWorkers> workers_;
  std::unique_ptr<env::Network> client_network_ = world_.network.AddHost("client", world_.fabric);
  std::vector<std::shared_ptr<KafkaConnection>> connections_;
};

TEST_F(SharedBandwidthTest, KafkaConsumersOfOldRecordsGetWhatCommitsLeave) {
  ASSERT_NO_FATAL_FAILURE(WriteOld(2'000'000));
  LimitDisks();
  const Waits undisturbed = Measure(3 * kSecond);
  for (int i = 0; i < kReaders; ++i) {
    connections_.push_back(std::make_shared<KafkaConnection>(world_, "client"));
    connections_.back()->Open(*client_network_, cluster_.machine(LeaderOfOld()).address());
    FetchWithoutEnd(connections_.back());
  }
  ExpectProducersFirstAndNoStarvation(undisturbed);
}

TEST_F(SharedBandwidthTest, OtherReadersOfOldRecordsGetWhatCommitsLeave) {
  ASSERT_NO_FATAL_FAILURE(WriteOld(2'000'000));
  LimitDisks();
  const Waits undisturbed = Measure(3 * kSecond);
  StartReaders(LeaderOfOld());
  ExpectProducersFirstAndNoStarvation(undisturbed);
}

TEST_F(SharedBandwidthTest, AFollowerCatchesUpWithinTheBudgetsOfBothEnds) {
  const size_t leader = LeaderOfOld();
  const size_t follower = (leader + 1) % cluster_.size();
  cluster_.machine(follower).Crash(/*silent=*/false);
  world_.fabric.RunFor(3 * kSecond);
  ASSERT_NO_FATAL_FAILURE(WriteOld(40'000'000, leader));
  LimitDisks(kDiskBytesPerSecond / 2);
  const Waits undisturbed = Measure(2 * kSecond);

  cluster_.machine(follower).Boot();
  EXPECT_LE(Measure(4 * kSecond).p99_ms, 2 * undisturbed.p99_ms);
  ASSERT_TRUE(RunUntil([&] { return EndOfOldOn(follower) == EndOfOldOn(leader); }));
  for (const size_t end : {leader, follower}) EXPECT_GT(ChargedBytes(end), 30'000'000u);
}

TEST_F(SharedBandwidthTest, AMoveNamesTheNodeWhoseBudgetLimitsIt) {
  const auto set_replicas = [this](int32_t replicas) {
    cluster::AlterTopic command;
    command.name = "old";
    command.replication_factor = replicas;
    cluster_.OrderAndWait(command);
  };
  set_replicas(1);
  ASSERT_TRUE(RunUntil([&] { return cluster_.Unsettled(true).empty(); }));
  const NodeId holder = Find("old").partitions.at(0).replicas.at(0);
  size_t leader = 0;
  while (cluster_.machine(leader).node().id() != holder) ++leader;
  ASSERT_NO_FATAL_FAILURE(WriteOld(10'000'000, leader));
  LimitDisks();
  // The simulator's small windows keep a copy alone below the budget.
  StartReaders(leader);
  world_.fabric.RunFor(6 * kSecond);
  set_replicas(3);

  const auto limited_by = std::make_shared<std::vector<NodeId>>();
  const auto note_limits = [limited_by](const absl::StatusOr<cluster::BalanceReport>& report) {
    if (!report.ok() || report->moving.empty() || !report->moving.front().limited_by) return;
    *limited_by = *report->moving.front().limited_by;
  };
  EXPECT_TRUE(RunUntil([&] {
    cluster_.machine(leader).node().reassignments().Report({}, note_limits);
    return std::ranges::count(*limited_by, holder) == 1;
  }));
}

TEST_F(SharedBandwidthTest, AFollowerThatTheQuorumNeedsDoesNotWait) {
  const size_t leader = LeaderOfOld();
  const size_t follower = (leader + 1) % cluster_.size();
  cluster_.machine(follower).Crash(/*silent=*/false);
  world_.fabric.RunFor(3 * kSecond);
  ASSERT_NO_FATAL_FAILURE(WriteOld(20'000'000, leader));
  LimitDisks();

  cluster_.machine((leader + 2) % cluster_.size()).Crash(/*silent=*/false);
  world_.fabric.RunFor(3 * kSecond);
  cluster_.machine(follower).Boot();
  ASSERT_TRUE(RunUntil([&] { return EndOfOldOn(follower) == EndOfOldOn(leader); }));
  EXPECT_LT(ChargedBytes(follower), 1'000'000u);
}

TEST_F(SharedBandwidthTest, CompactionGetsWhatCommitsLeave) {
  constexpr int64_t kTableBytes = 40'000'000;
  ASSERT_NO_FATAL_FAILURE(CreateTable(kTableBytes));
  // Slower than compaction's own limit. On a much slower disk, one step would exceed the bound.
  LimitDisks(2 * kDiskBytesPerSecond);
  const Waits undisturbed = Measure(2 * kSecond);

  AllowCompaction();
  ASSERT_TRUE(RunUntil([&] { return IsBudgetTheLimit(0); }));
  // Waits are whole milliseconds, and twice the undisturbed one doubles its rounding error.
  EXPECT_LT(Measure(2 * kSecond).p99_ms, 2 * (undisturbed.p99_ms + 1));
  EXPECT_TRUE(RunLonger([&] { return StoredBytes(0, "table") < kTableBytes * 6 / 10; }));
  EXPECT_GT(ChargedBytes(0), uint64_t{kTableBytes});
}

TEST_F(SharedBandwidthTest, CompactionOnANearlyFullDiskDoesNotWait) {
  constexpr int64_t kTableBytes = 10'000'000;
  ASSERT_NO_FATAL_FAILURE(CreateTable(kTableBytes));
  LimitDisks();
  cluster_.machine(0).SetFreeBytes(3 * consensus::kReservedFreeBytes);

  AllowCompaction();
  for (const size_t machine : {0, 1}) {
    EXPECT_TRUE(RunLonger([&] { return StoredBytes(machine, "table") < kTableBytes * 7 / 10; }));
  }
  EXPECT_LT(ChargedBytes(0), 1'000'000u);
  EXPECT_GT(ChargedBytes(1), uint64_t{kTableBytes});
}

TEST_F(SharedBandwidthTest, ADeletionOnAFullDiskDoesNotWaitBehindReaders) {
  constexpr int64_t kTableBytes = 12'000'000;
  ASSERT_NO_FATAL_FAILURE(WriteOld(2'000'000));
  ASSERT_NO_FATAL_FAILURE(CreateTable(kTableBytes));
  LimitDisks();
  const size_t full = LeaderOfOld();
  StartReaders(full);
  ASSERT_TRUE(RunUntil([&] { return IsBudgetTheLimit(full); }));

  cluster_.machine(full).SetFreeBytes(consensus::kLastReservedBytes);
  DeleteRecords("table", Offset(kTableBytes / kOldRecordBytes));
  world_.fabric.RunFor(2 * kSecond);
  EXPECT_LT(StoredBytes(full, "table"), kTableBytes / 10);
}

class SharedBandwidthArchiveTest : public SharedBandwidthTest {
 protected:
  SharedBandwidthArchiveTest() { world_.archives = true; }

  bool IsOldArchivedBy(size_t machine) {
    const auto archived = cluster_.machine(machine).archive()->archived();
    const auto found = archived->find(old_);
    return found != archived->end() && found->second.end == EndOfOldOn(machine);
  }
};

TEST_F(SharedBandwidthArchiveTest, ABacklogOfUploadsGetsWhatCommitsLeave) {
  constexpr uint64_t kBacklogBytes = 50'000'000;
  using Request = env::SimObjectStore::Request;
  world_.store.SetFailure(Request::kPut, absl::UnavailableError("simulated"));
  ASSERT_NO_FATAL_FAILURE(WriteOld(kBacklogBytes));
  LimitDisks(kDiskBytesPerSecond / 2);
  const Waits undisturbed = Measure(2 * kSecond);
  const size_t leader = LeaderOfOld();
  const uint64_t charged_before = ChargedBytes(leader);

  world_.store.SetFailure(Request::kPut, absl::OkStatus());
  // The budget needs about a second to learn that the disks have become slower.
  ASSERT_TRUE(RunUntil([&] { return ChargedBytes(leader) > charged_before + kBacklogBytes / 2; }));
  ASSERT_FALSE(IsOldArchivedBy(leader));
  EXPECT_LE(Measure(4 * kSecond).p99_ms, 2 * undisturbed.p99_ms);
  EXPECT_TRUE(RunLonger([&] { return IsOldArchivedBy(leader); }));
  EXPECT_GT(ChargedBytes(leader), kBacklogBytes * 3 / 4);
}

}  // namespace
}  // namespace cairn::sim

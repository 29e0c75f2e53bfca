// The read contract, over random histories of a tiered topic: the earliest offset that a node names
// can be read, unless retention has moved since, and the read returns every retained record. The
// same holds for its restores and its tiered mirror, and a compacted topic keeps its last values.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "archive/chain_start.h"
#include "archive/object_check.h"
#include "archive/object_names.h"
#include "base/status_macros.h"
#include "base/status_testing.h"
#include "cluster/loss/loss_acceptance.h"
#include "env/random_uuid.h"
#include "log/loss_gap.h"
#include "log/records.h"
#include "sim/clients/backup_client.h"
#include "sim/clients/loss_writer.h"
#include "sim/operators/restored_topic.h"
#include "sim/scenarios/quorums/quorum_testing.h"

namespace cairn::sim {
namespace {

uint64_t ContractSeeds() {
  const char* const text = std::getenv("CAIRN_CONTRACT_SEEDS");
  return text == nullptr ? 4 : std::strtoull(text, nullptr, 10);
}

constexpr const char* kMirrorTopic = "mirror";
constexpr const char* kCompactedTopic = "table";

// Machines 0 and 1 only forward reads. Machine 2 survives the loss of 3 and 4.
class ReadContractTest : public QuorumSimTest, public testing::WithParamInterface<uint64_t> {
 protected:
  using Records = std::map<Offset, std::string>;  // the keys
  struct Replay {
    Offset start;
    Records records;
    std::map<std::string, std::string> last_values = {};
    Offset end = {};
  };
  // A topic that was restored from "t" without a copy.
  struct Link {
    std::string name;
    Offset first;
    Offset end;
  };

  ReadContractTest() : QuorumSimTest(5, GetParam()) { world_.archives = true; }

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(QuorumSimTest::SetUp());
    cluster::CreateTopic create{.name = "t", .replication_factor = 3};
    create.settings =
        broker::Apply({}, {.retention_ms = -1, .segment_ms = 2'000, .local_retention_ms = 1'000});
    create.partitions = {{ids_[3], ids_[4], ids_[2]}};
    cluster_.OrderAndWait(create);

    // These two lose no quorum, and their leader is the machine that restarts.
    create.partitions = {{ids_[2], ids_[1], ids_[0]}};
    create.name = kMirrorTopic;
    create.settings.mirror =
        broker::SharedMirror({.source_address = "a:1", .source_cluster_id = "a"});
    cluster_.OrderAndWait(create);
    create.name = kCompactedTopic;
    create.settings =
        broker::Apply({}, {.segment_ms = 2'000, .cleanup_policy = broker::kCleanupCompact});
    cluster_.OrderAndWait(create);
    ExpectInPlace();
    group_ = topic()->group(0);
    folder_ = archive::ChainFolder(cluster_.Metadata()->metadata.cluster_id,
                                   base::StrCat("t~", topic()->number.value()), PartitionId(0));
  }

  void Pass(int64_t seconds) { world_.fabric.RunFor(seconds * kSecond); }

  // ---- the steps ----

  void Alter(const broker::TopicSettingsChange& change) {
    EXPECT_OK(Await<broker::TopicInfo>([&](const auto& done) {
      cluster_.machine(0).node().AlterTopic("t", change, std::nullopt, done);
    }));
  }

  void DeleteRecords() {
    const Offset floor = cluster_.history().Floor(group_);
    deleted_before_ =
        std::max(deleted_before_, floor - std::min<uint64_t>(floor.value(), world_.dice.Below(20)));
    cluster_.history().AskedToDelete(group_, deleted_before_);
    cluster_.OrderAndWait(cluster::DeleteRecords{
        .places = {{cluster::TopicOf(group_), PartitionId(0), deleted_before_}}});
    Pass(1);
  }

  void Restart() {
    Machine& machine = cluster_.machine(is_lost_ ? 2 : static_cast<size_t>(world_.Between(2, 4)));
    machine.Crash(false);
    Pass(world_.Between(1, 6));
    machine.Boot();
    Pass(10);
  }

  void Restore() {
    const base::Uuid cluster = cluster_.Metadata()->metadata.cluster_id;
    const std::string name = base::StrCat("again-", links_.size());
    const archive::ArchivedTopic old{
        .number = topic()->number.value(), .name = "t", .id = topic()->id, .partition_count = 1};
    const auto restored = LinkTopic(world_, {.cluster = cluster,
                                             .name = name,
                                             .id = env::RandomUuid(world_.dice),
                                             .old_cluster = cluster,
                                             .old = old});
    ASSERT_OK(restored);
    const broker::ChainCut& cut = restored->cuts.front();
    cluster_.history().Restored(name, {{.group = group_, .end = cut.end.offset}});
    ASSERT_OK(Await<broker::TopicInfo>([&](const auto& done) {
      cluster_.machine(0).node().RestoreTopic(name, restored->past, 3, {.retention_ms = -1}, done);
    }));
    links_.push_back({name, cut.first, cut.end.offset});
    Pass(5);
  }

  // Appends to a topic that has no other writer.
  void Append(const std::string& name, const log::Batch& batch, Offset& end) {
    const auto client =
        std::make_shared<BackupClient>(cluster_, workload_, BackupClient::Options{.topic = name});
    ASSERT_OK(client->Write(end.value())->Append(batch, end.value()));
    end += batch.record_count;
  }

  // Like `cairn mirror`, it keeps the offsets, and fills those without records with empty batches.
  void Mirror() {
    const auto skip_to = [this](Offset end) {
      while (mirror_end_ < end && !HasFailure()) {
        const uint32_t count = log::LossGapEntry(mirror_end_, end, 0).header.record_count;
        Append(kMirrorTopic,
               {.records = {}, .record_count = count, .removed = count, .max_timestamp_ms = 0},
               mirror_end_);
      }
    };
    for (const auto& [offset, key] : Records(seen_.lower_bound(mirror_end_), seen_.end())) {
      skip_to(offset);
      log::BatchBuilder batch;
      batch.Add(key, "value", world_.clock.WallMs());
      Append(kMirrorTopic, batch.Take(), mirror_end_);
      mirrored_[offset] = key;
    }
    skip_to(seen_end_);
  }

  void UpdateTable() {
    for (int64_t left = world_.Between(3, 12); left > 0; --left) {
      const std::string key = base::StrCat("key-", world_.dice.Below(4));
      table_[key] = base::StrCat("value-", table_end_.value());
      log::BatchBuilder batch;
      batch.Add(key, table_[key], world_.clock.WallMs());
      Append(kCompactedTopic, batch.Take(), table_end_);
    }
  }

  // The log then ends with batches that have no records.
  void AcceptLoss(LossWriter& writer) {
    Alter({.retention_bytes = -1});  // the gap alone would exceed the limit before it is archived
    cluster_.machine(2).Crash(false);
    Pass(5);
    writer.Run(world_.Between(1, 10));
    cluster_.machine(3).Retire();
    cluster_.machine(4).Retire();
    cluster_.history().Lost(group_);
    cluster_.machine(2).Boot();
    is_lost_ = true;

    const auto accept = [this](bool dry_run) {
      return Await<std::vector<cluster::LossDecision>>([&](const auto& done) {
        cluster_.machine(0).node().loss_acceptance().Accept(
            {.topic = "", .without = {ids_[3], ids_[4]}, .dry_run = dry_run}, done);
      });
    };
    Pass(15);
    const auto plan = accept(/*dry_run=*/true);
    ASSERT_OK(plan);
    const auto named =
        std::ranges::find_if(*plan, [&](const auto& one) { return one.end.group == group_; });
    ASSERT_TRUE(named != plan->end() && named->continues());
    // A mirror that has lost records stops.
    if (mirror_end_ > named->committed_end()) mirrors_ = false;
    for (const cluster::LossDecision& one : *plan) cluster_.history().Lost(one.end.group);
    ASSERT_OK(accept(/*dry_run=*/false));
    writer.NoteLoss(*named);
    seen_.erase(seen_.lower_bound(named->committed_end()), seen_.end());
    Pass(20);

    const base::OffsetSpans gaps = cluster_.Metadata()->metadata.GapsOf("t", 0);
    ASSERT_EQ(gaps.size(), 1);
    EXPECT_EQ(gaps[0].end, named->next_offset.value());
    EXPECT_LE(gaps[0].first, named->kept_end().value());
  }

  // ---- the model ----

  // Where the archive of "t" begins, by its markers and skips.
  Offset ArchiveStart() const {
    Offset start;
    const std::string markers = archive::StartFolder(folder_);
    for (const auto& [name, content] : world_.store.Objects()) {
      start = std::max(start, archive::ParseObjectName(markers, name).value_or(Offset()));
      if (name.starts_with(folder_))
        start = std::max(start, archive::CheckObject(content)->summary.end.log_start);
    }
    return start;
  }
  // The latest start that retention and deletions have justified.
  Offset LatestStart(const Link* link) const {
    if (link != nullptr) return std::min(std::max(ArchiveStart(), link->first), link->end);
    return std::max(ArchiveStart(), deleted_before_);
  }

  // ---- the checking reader ----

  // Only UNAVAILABLE is retried, as by clients.
  absl::StatusOr<broker::FetchResult> Read(broker::Partition& partition, broker::LogPlace place,
                                           size_t max_bytes) {
    for (int attempt = 0;; ++attempt) {
      auto read = Await<broker::FetchResult>([&](const auto& done) {
        partition.Read(
            place, max_bytes,
            {.end = broker::EndIs::kProven, .gaps = broker::ReadUntil::Gaps::kEmptyBatches},
            workers_, done);
      });
      if (!absl::IsUnavailable(read.status()) || attempt == 20) return read;
      Pass(1);
    }
  }

  absl::StatusOr<Replay> ReplayFromEarliest(size_t machine, const std::string& name) {
    CAIRN_ASSIGN_OR_RETURN(const auto partition,
                           cluster_.machine(machine).node().FindPartition(
                               name, PartitionId(0), broker::Isolation::kCommitted));
    cluster_.machine(machine).Hold(partition);  // a read that does not end still refers to it
    CAIRN_ASSIGN_OR_RETURN(const auto earliest, Read(*partition, broker::LogPlace::Start(), 0));
    Replay replay{.start = earliest.from, .records = {}};
    for (Offset next = replay.start;;) {
      CAIRN_ASSIGN_OR_RETURN(const auto read,
                             Read(*partition, broker::LogPlace::At(next), 1 << 20));
      replay.end = next;
      if (read.entries.empty()) return replay;
      for (const log::Entry& entry : read.entries) {
        if (entry.header.hollow()) continue;
        log::RecordsReader reader(entry.body(), entry.header.base_timestamp_ms);
        log::RecordView record;
        CAIRN_RETURN_IF_ERROR(reader.Next(record).status());
        const std::string key = KeyOf(entry.body());
        replay.records[entry.header.base_offset] = key;
        replay.last_values[key] = record.value.value_or("");
      }
      next = read.entries.back().header.end_offset();
    }
  }

  void Check(size_t machine, const Link* link, const LossWriter& writer) {
    const std::string name = link == nullptr ? "t" : link->name;
    SCOPED_TRACE(base::StrCat(name, " on machine ", machine, " at ", world_.now_ms(), " ms"));
    const Offset start_before = LatestStart(link);
    world_.fabric.RunFor(kSecond / 10);  // a marker takes effect when the store has answered
    const auto replay = ReplayFromEarliest(machine, name);
    if (absl::IsOutOfRange(replay.status()) && LatestStart(link) > start_before) return;
    ASSERT_OK(replay);
    EXPECT_LE(replay->start, LatestStart(link));

    const Offset end = link == nullptr ? Offset(UINT64_MAX) : link->end;
    if (link == nullptr) {
      EXPECT_GE(replay->start, deleted_before_);
      std::set<std::string> keys;
      for (const auto& [offset, key] : replay->records) keys.insert(key);
      writer.Judge(replay->start, keys);
      seen_.insert(replay->records.begin(), replay->records.end());
      seen_end_ = replay->end;
    }
    const Records expected(seen_.lower_bound(std::min(replay->start, end)), seen_.lower_bound(end));
    EXPECT_EQ(replay->records, expected) << "from offset " << replay->start;
    ++replays_;
  }

  void CheckMirrorAndTable(size_t machine) {
    SCOPED_TRACE(base::StrCat("on machine ", machine, " at ", world_.now_ms(), " ms"));
    const auto mirror = ReplayFromEarliest(machine, kMirrorTopic);
    ASSERT_OK(mirror);
    EXPECT_EQ(mirror->records, mirrored_);
    EXPECT_EQ(mirror->end, mirror_end_);

    const auto table = ReplayFromEarliest(machine, kCompactedTopic);
    ASSERT_OK(table);
    EXPECT_EQ(table->last_values, table_);
    was_compacted_ = was_compacted_ || table->records.size() < table_end_.value();
  }

  void CheckSome(const LossWriter& writer) {
    const size_t machines = is_lost_ ? 3 : 5;
    CheckMirrorAndTable(world_.dice.Below(machines));
    Check(world_.dice.Below(machines), nullptr, writer);
    // The others keep what they have cached for several steps.
    for (size_t machine = 0; machine < machines; ++machine) {
      if (world_.Chance(400)) Check(machine, nullptr, writer);
      for (const Link& link : links_) {
        if (world_.Chance(200)) Check(machine, &link, writer);
      }
    }
  }

  env::ExecutorWorkers workers_{world_.fabric};
  GroupId group_;
  std::string folder_;
  Offset deleted_before_;
  bool is_lost_ = false;
  Records seen_;  // by any replay of "t"
  Offset seen_end_;
  std::vector<Link> links_;
  bool mirrors_ = true;
  Records mirrored_;
  Offset mirror_end_;
  std::map<std::string, std::string> table_;
  Offset table_end_;
  bool was_compacted_ = false;
  int replays_ = 0;
};

TEST_P(ReadContractTest, AReplayFromTheEarliestOffsetGetsEveryRetainedRecord) {
  constexpr int64_t kSteps = 30;
  LossWriter writer(cluster_, cluster_.machine(0), group_, /*transactional_ids=*/2);
  const int64_t loss_step = world_.Between(kSteps / 2, kSteps + kSteps / 4);
  for (int64_t step = 0; step < kSteps && !HasFailure() && !world_.failed(); ++step) {
    const int64_t choice = world_.Between(0, 11);
    world_.Note(base::StrCat("step ", step, ": ", choice));
    if (step == loss_step) {
      AcceptLoss(writer);
      CheckSome(writer);
      writer.CommitAll();
    } else if (choice < 5) {
      writer.Run(world_.Between(1, 10));
      writer.EndAll();
    } else if (choice == 5) {
      Pass(world_.Between(20, 70));
    } else if (choice == 6) {
      Alter({.retention_ms = world_.Chance(700) ? 30'000 : -1});
    } else if (choice == 7) {
      Alter({.retention_bytes =
                 !is_lost_ && world_.Chance(700) ? world_.Between(6'000, 12'000) : -1});
    } else if (choice == 8) {
      DeleteRecords();
    } else if (choice == 9) {
      Restart();
      writer.CommitAll();
    } else if (links_.size() < 2 && ArchiveStart() < cluster_.history().Floor(group_)) {
      Restore();
    }
    if (mirrors_ && world_.Chance(300)) Mirror();
    if (world_.Chance(400)) UpdateTable();
    Pass(world_.Between(4, 8));
    CheckSome(writer);
  }
  EXPECT_TRUE(was_compacted_);
  EXPECT_GE(replays_, kSteps);
}

INSTANTIATE_TEST_SUITE_P(Seeds, ReadContractTest, testing::Range(uint64_t{1}, ContractSeeds() + 1));

}  // namespace
}  // namespace cairn::sim

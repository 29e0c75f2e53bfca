// The whole restore of a deleted topic, killed at random steps, under a consumer and a worker that
// never stop. Odd seeds copy it from a backup, and even seeds link it to the archive.
#include "restore/restore.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>

#include "archive/object_names.h"
#include "backup/partition_backup.h"
#include "base/status_testing.h"
#include "broker/internal_topic.h"
#include "env/waiting.h"
#include "groups/group_client.h"
#include "groups/groups_topic.h"
#include "groups/share/share_calls.h"
#include "restore/saved_schemas.h"
#include "sim/scenarios/quorums/quorum_testing.h"
#include "sim/scenarios/restores/restore_testing.h"
#include "state/snapshots.h"

namespace cairn::sim {
namespace {

constexpr int32_t kRestoredPartitions = 2;
constexpr uint64_t kRestoredRecords = 20;  // of each partition

uint64_t RestoreSeeds() {
  const char* const text = std::getenv("CAIRN_RESTORE_SEEDS");
  return text == nullptr ? 8 : std::strtoull(text, nullptr, 10);
}

// The lowest offset at which a client was let into each partition, by topic ID and partition.
using FirstReads = std::map<std::pair<base::Uuid, int32_t>, int64_t>;

void NoteRead(FirstReads& reads, const base::Uuid& topic, int32_t partition, int64_t offset) {
  int64_t& first = reads.try_emplace({topic, partition}, offset).first->second;
  first = std::min(first, offset);
}

struct RunningConsumer final : groups::MemberListener {
  void OnAssigned(const groups::MemberShare& share) override {
    for (const groups::CommittedOffset& one : share.partitions)
      NoteRead(reads, one.topic_id, one.partition, one.offset);
  }
  void OnRevoke() override { session->Revoked(); }
  void OnEnd(absl::Status why) override { ADD_FAILURE() << why; }

  groups::MemberSession* session = nullptr;
  FirstReads reads;
};

class RestoreTest : public QuorumSimTest, public testing::WithParamInterface<uint64_t> {
 protected:
  RestoreTest() : QuorumSimTest(3, GetParam()) {
    world_.archives = is_in_place_;
    world_.has_registry = true;
  }

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(QuorumSimTest::SetUp());
    ASSERT_OK(Await<broker::TopicInfo>([&](const auto& done) {
      node().CreateTopic(std::string(broker::kGroupsTopic.name), broker::kGroupsTopic.partitions, 0,
                         groups::GroupsTopicSettings(), done);
    }));
    ASSERT_NO_FATAL_FAILURE(CreateEmptyTopic());
    ASSERT_NO_FATAL_FAILURE(Fill());
    for (const std::string group : {"billing", "mailers"}) {
      for (int32_t i = 0; i < kRestoredPartitions; ++i) {
        offsets_[group][{"t", i}] = {.offset = 1 + world_.dice.Below(kRestoredRecords - 2),
                                     .of_queue = group == "mailers"};
      }
      ASSERT_OK(restore_.Commit({group, offsets_[group]}));
    }
    ASSERT_NO_FATAL_FAILURE(is_in_place_ ? AwaitArchive() : BackUp());
    ASSERT_NO_FATAL_FAILURE(SaveState());
  }
  void TearDown() override {
    works_ = false;
    if (session_ != nullptr) session_->Stop(groups::MemberSession::Leaving::kAtOnce, [] {});
    restore_.Pause(20'000);
    QuorumSimTest::TearDown();
  }

  cluster::Node& node() { return cluster_.machine(0).node(); }

  void CreateEmptyTopic() {
    ASSERT_OK(Await<broker::TopicInfo>([&](const auto& done) {
      node().CreateTopic("t", kRestoredPartitions, 0, {.max_record_bytes = 100'000}, done);
    }));
    ExpectInPlace();
  }

  void Fill() {
    for (int32_t i = 0; i < kRestoredPartitions; ++i) {
      const auto partition = restore_.OpenPartition("t", i);
      const auto writer = partition->Write(0);
      for (uint64_t offset = 0; offset < kRestoredRecords; ++offset) {
        log::BatchBuilder batch;
        batch.Add(base::StrCat(i, "-", offset), "job", world_.clock.WallMs());
        ASSERT_OK(writer->Append(batch.Take(), offset));
      }
    }
  }

  void BackUp() {
    const base::Uuid cluster = node().cluster_id();
    env::ObjectStore& store = restore_.store();
    const archive::ArchivedTopic archived{
        .number = 1,
        .name = "t",
        .id = topic()->id,
        .partition_count = kRestoredPartitions,
        .settings = {{"max_record_bytes", 100'000}, {"max_batch_bytes", 200'000}}};
    ASSERT_OK(env::Await<absl::StatusOr<env::PutResult>>([&](auto done) {
      archive::PutTopicList(store, cluster, {1, {.next_number = 2, .topics = {archived}}},
                            restore_.WallMs(), std::move(done));
    }));
    schemas::Bundle bundle;
    bundle.Add({{"subject", "t-value"}, {"version", 1}, {"id", 7}, {"schema", R"("string")"}});
    bundle.last_id = 7;
    ASSERT_OK(restore::SaveSchemas(store, cluster, {archived.id.ToString()}, bundle));

    for (int32_t i = 0; i < kRestoredPartitions; ++i) {
      backup::CopyProgress progress;
      ASSERT_OK(backup::BackUpPartition(
          *restore_.OpenPartition("t", i),
          {.store = &store,
           .clock = &world_.clock,
           .random = &world_.dice,
           .folder = archive::ChainFolder(cluster, archived.folder(), PartitionId(i))},
          {.cluster = cluster, .topic = "t", .topic_id = archived.id, .partition = PartitionId(i)},
          progress));
    }
  }

  void AwaitArchive() {
    const auto is_archived = [this](int32_t partition) {
      const auto cut = broker::CutChain(
          restore_.store(),
          archive::ChainFolder(node().cluster_id(), base::StrCat("t~", topic()->number.value()),
                               PartitionId(partition)),
          std::nullopt);
      return cut.ok() && cut->end.offset == Offset(kRestoredRecords);
    };
    ASSERT_TRUE(Within(120, [&] { return is_archived(0) && is_archived(1); }));
  }

  void SaveState() {
    state::Document snapshot{.state = {.acls = std::set{rule_}, .offsets = offsets_},
                             .topic_ids = {{"t", topic()->id.ToString()}}};
    snapshot.state.users.emplace();
    snapshot.state.quotas.emplace();
    const std::string name = backup::NextSnapshot(node().cluster_id(), {}, restore_.WallMs()).name;
    ASSERT_OK(env::Await<absl::StatusOr<env::PutResult>>(
        [&](auto done) { state::PutSnapshot(restore_.store(), name, snapshot, std::move(done)); }));
  }

  void DeleteTopic() {
    for (size_t i = 0; i < kRestoredPartitions; ++i) cluster_.history().Deleted(topic()->group(i));
    cluster_.OrderAndWait(cluster::DeleteTopic{"t"});
  }

  void StartConsumer() {
    client_.emplace(node(), cluster_.machine(0).groups(), world_.fabric);
    session_ = client_->NewMember({.group = "billing", .topics = {"t"}});
    consumer_->session = session_.get();
    session_->Start(consumer_);
    ASSERT_TRUE(Within(30, [&] { return !consumer_->reads.empty(); }));
  }

  // Asks for one job of each partition again and again, and finishes none.
  void Work() {
    if (!works_) return;
    world_.After(50, [this] { Work(); });
    const auto known = node().DescribeTopic("t");
    if (!known.ok()) return;

    groups::ShareExchangeCall call{
        .group = "mailers", .node = node().id(), .run = 1, .ticket = ++ticket_};
    for (int32_t i = 0; i < kRestoredPartitions; ++i) {
      call.partitions.push_back({"t", known->id, i});
      if (job_reads_.contains({known->id, i})) continue;
      call.steps.push_back({.worker = "w", .max_records = 1, .sources = {{i, kRestoredRecords}}});
    }
    const auto note_grants = [this, id = known->id](const auto& answer) {
      if (!answer.ok()) return;
      for (const auto& step : answer->steps) {
        for (const groups::ShareGrant& grant : step.grants)
          NoteRead(job_reads_, id, grant.partition, grant.first);
      }
    };
    if (!call.steps.empty())
      groups::CallWithRetries(cluster_.machine(0).groups(), call, note_grants, 0);
  }

  bool Restores(int64_t steps = INT64_MAX) {
    restore_.KillAfter(steps);
    const auto work = restore::Restore(restore_, restore_,
                                       {.topics = {"t"}, .copies = !is_in_place_, .access = true});
    restore_.KillAfter(INT64_MAX);
    outcome_ = work.ok() ? testing::PrintToString(work->findings) : work.status().ToString();
    return work.ok() && work->findings.empty();
  }

  void ExpectResumes(const std::string& group, const FirstReads& reads) {
    for (int32_t i = 0; i < kRestoredPartitions; ++i) {
      const std::pair place(topic()->id, i);
      ASSERT_TRUE(Within(30, [&] { return reads.contains(place); })) << group;
      EXPECT_EQ(reads.at(place), offsets_.at(group).at({"t", i}).offset) << group;
    }
  }

  const bool is_in_place_ = GetParam() % 2 == 0;
  env::SimObjectStore backup_{world_.fabric};
  SimRestore restore_{
      cluster_, workload_, is_in_place_ ? world_.store : backup_, {"billing", "mailers"}};
  const security::AclRule rule_{.name = "t", .principal = "User:billing"};
  std::map<std::string, state::GroupOffsets> offsets_;
  std::string outcome_;  // of the last run

  std::optional<groups::GroupClient> client_;
  std::shared_ptr<groups::MemberSession> session_;
  const std::shared_ptr<RunningConsumer> consumer_ = std::make_shared<RunningConsumer>();
  bool works_ = true;
  int64_t ticket_ = 0;
  FirstReads job_reads_;
};

TEST_P(RestoreTest, RunningConsumersResumeWhereTheyStopped) {
  ASSERT_NO_FATAL_FAILURE(StartConsumer());
  Work();
  DeleteTopic();
  restore_.Pause(world_.Between(0, 3'000));

  for (int runs = 0; !Restores(runs < 3 ? world_.Between(2, 16) : INT64_MAX); ++runs) {
    ASSERT_LT(runs, 5) << outcome_;
    if (world_.Chance(400)) {
      Machine& machine = cluster_.machine(static_cast<size_t>(world_.Between(1, 2)));
      machine.Crash(false);
      restore_.Pause(world_.Between(0, 3'000));
      machine.Boot();
    }
    const auto is_reported = [&] {
      return !node().DescribeTopic("t").ok() || Says(0, "topic t: groups and queues wait");
    };
    EXPECT_TRUE(Within(30, is_reported)) << outcome_;
  }

  ExpectResumes("billing", consumer_->reads);
  ExpectResumes("mailers", job_reads_);
  EXPECT_EQ(topic()->settings.max_record_bytes, 100'000);
  EXPECT_THAT(topic()->settings.kept, testing::IsEmpty());
  EXPECT_EQ(topic()->restored_from.empty(), !is_in_place_);

  const auto read = restore_.ReadState({});
  ASSERT_OK(read);
  EXPECT_EQ(read->state.acls, std::set{rule_});
  if (!is_in_place_) {
    EXPECT_OK(restore_.AskRegistry("GET", "/schemas/ids/7"));
  }
}

TEST_P(RestoreTest, ASecondRunRewindsNothing) {
  DeleteTopic();
  ASSERT_TRUE(Restores()) << outcome_;
  for (auto& [group, offsets] : offsets_) {
    for (auto& [place, committed] : offsets) ++committed.offset;
    ASSERT_OK(restore_.Commit({group, offsets}));
  }

  ASSERT_TRUE(Restores()) << outcome_;
  const auto read = restore_.ReadState({});
  ASSERT_OK(read);
  EXPECT_EQ(read->state.offsets, offsets_);
}

TEST_P(RestoreTest, AnEmptyTopicThatAConsumerReadsStaysEmpty) {
  DeleteTopic();
  ASSERT_NO_FATAL_FAILURE(CreateEmptyTopic());
  ASSERT_NO_FATAL_FAILURE(StartConsumer());

  EXPECT_FALSE(Restores());
  EXPECT_THAT(outcome_, testing::HasSubstr("group billing is reading the empty topic"));
  EXPECT_EQ(restore_.OpenPartition("t", 0)->Describe()->high_watermark, 0);
  EXPECT_THAT(topic()->settings.kept, testing::IsEmpty());
}

INSTANTIATE_TEST_SUITE_P(Seeds, RestoreTest, testing::Range<uint64_t>(1, 1 + RestoreSeeds()));

}  // namespace
}  // namespace cairn::sim

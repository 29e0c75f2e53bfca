// A follower fails to replace its log by a leader's snapshot, and continues with the old log under
// another leader. The first leader had forgotten the transactions that precede its own log.
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/status_testing.h"
#include "consensus/raft/raft_replica.h"
#include "log/records.h"
#include "log/transaction_marker.h"
#include "sim/scenarios/disks/topics_testing.h"

namespace cairn::sim {
namespace {

class FailedResetTest : public TopicsTest {
 protected:
  static constexpr int kLaterRecords = 24;  // They fill two segments.

  void SetUp() override {
    ASSERT_NO_FATAL_FAILURE(TopicsTest::SetUp());
    ASSERT_NO_FATAL_FAILURE(Create("t", 1, {.segment_bytes = 200'000}));
    world_.fabric.RunFor(15 * kSecond);  // the preferred leader takes over
    group_ = Find("t").group(0);
    leader_ = *cluster_.MachineOf(cluster_.machine(0).node().LeaderOf(group_));
    follower_ = (leader_ + 1) % 3;
  }

  std::shared_ptr<const broker::HostedReplica> On(size_t machine) {
    return cluster_.machine(machine).node().host().Find(group_);
  }

  void Store(log::Batch batch, log::TransactionRole role) {
    batch.producer_id = 7;
    batch.producer_epoch = 0;
    batch.base_sequence = 0;
    batch.transaction = {role, 1};
    const auto stored = std::make_shared<std::optional<absl::Status>>();
    On(leader_)->partition->Produce(std::move(batch), std::nullopt,
                                    [stored](const auto& result) { *stored = result.status(); });
    ASSERT_TRUE(RunUntil([&] { return stored->has_value(); }));
    ASSERT_OK(stored->value());
  }
  void AbortARecord() {
    log::BatchBuilder builder;
    builder.Add(std::nullopt, "aborted", world_.clock.WallMs());
    ASSERT_NO_FATAL_FAILURE(Store(builder.Take(), log::TransactionRole::kRecords));
    Store(log::MakeMarkerBatch({}, world_.clock.WallMs()), log::TransactionRole::kAbort);
  }

  // As local retention does, on one replica after the other.
  void TrimLeaderAlone() {
    const auto hosted = On(leader_);
    const Offset end = hosted->partition->high_watermark();
    hosted->loop->Post([hosted, end] {
      hosted->replica->RunOnLog([end](log::Log& log) { return log.Trim(end); },
                                [](const absl::Status& trimmed) { EXPECT_OK(trimmed); });
    });
    ASSERT_TRUE(RunLonger([&] { return hosted->partition->aborted()->size() == 0; }));
  }

  void FailResetAndChangeLeader(const Machine::LastingFault& fault) {
    Machine& follower = cluster_.machine(follower_);
    ASSERT_NO_FATAL_FAILURE(AbortARecord());
    world_.fabric.RunFor(kSecond);
    follower.Crash(false);
    ASSERT_NO_FATAL_FAILURE(Fill("t", kLaterRecords));
    ASSERT_NO_FATAL_FAILURE(TrimLeaderAlone());

    world_.network.CutBoth(follower.host(), cluster_.machine(leader_).host());
    follower.Boot();
    ASSERT_TRUE(RunUntil([&] { return On(follower_) != nullptr; }));
    ASSERT_OK(On(follower_)->status);
    follower.SetLastingFault(fault);
    world_.network.HealAll();
    ASSERT_TRUE(RunUntil([&] { return On(follower_)->replica->closed(); }));
    cluster_.machine(leader_).Crash(false);
    follower.SetLastingFault(std::nullopt);
    ASSERT_TRUE(RunLonger([&] { return HasCaughtUp(); }));
  }

  bool HasCaughtUp() {
    const auto hosted = On(follower_);
    return hosted != nullptr && hosted->partition != nullptr &&
           hosted->partition->high_watermark() == Offset(2 + kLaterRecords);
  }
  void ExpectRecordHidden() {
    const auto read = On(follower_)->partition->ReadNow(Offset(0), 1, broker::ReadSource::kDisk,
                                                        broker::Isolation::kCommitted);
    ASSERT_OK(read);
    ASSERT_FALSE(read->entries.empty());
    EXPECT_FALSE(read->entries.front().body().contains("aborted"));
  }

  GroupId group_;
  size_t leader_ = 0;
  size_t follower_ = 0;
};

TEST_F(FailedResetTest, TheOldLogStillHidesItsAbortedRecords) {
  ASSERT_NO_FATAL_FAILURE(FailResetAndChangeLeader({env::SimOp::kRename, "producers.snapshot"}));
  ExpectRecordHidden();
}

// The leader's state has replaced the follower's own file, but the log stays.
TEST_F(FailedResetTest, TheOldLogStillHidesItsAbortedRecordsAfterACrash) {
  ASSERT_NO_FATAL_FAILURE(FailResetAndChangeLeader({env::SimOp::kRename, "log-start"}));
  cluster_.machine(follower_).Crash(false);
  cluster_.machine(follower_).Boot();
  ASSERT_TRUE(RunLonger([&] { return HasCaughtUp(); }));
  ExpectRecordHidden();
}

}  // namespace
}  // namespace cairn::sim

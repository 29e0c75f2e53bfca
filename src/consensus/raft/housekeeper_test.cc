// The housekeeper, through the group commit. Each thread is a queue that the test runs or stalls.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "consensus/raft/group_commit.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_file_system.h"
#include "env/sim/sim_random.h"
#include "log/journal.h"
#include "log/log_testing.h"

namespace cairn::consensus {
namespace {

struct KeptLog final : GroupCommit::Source {
  LogWork TakePending() override { return std::exchange(pending, {}); }
  std::shared_ptr<log::Log> writable_log() override { return opened; }
  void OnPersisted(const LogWork& /*work*/, const absl::Status& status) override {
    EXPECT_TRUE(status.ok()) << status;
    waits = false;
  }
  void OnLogFailed(const absl::Status& why) override { ADD_FAILURE() << why; }

  std::shared_ptr<log::Log> opened;
  LogWork pending;
  bool waits = false;
};

class HousekeeperTest : public testing::Test {
 protected:
  using Kept = std::shared_ptr<KeptLog>;
  static constexpr int64_t kSyncNs = 2'000'000;
  static constexpr int64_t kSegmentMs = 3'600'000;

  void SetUp() override {
    ASSERT_TRUE(journal_.Replay({}).ok());
    ASSERT_TRUE(journal_.Start(1, {.max_bytes = 4 << 20}).ok());
    for (int i = 0; i < 40; ++i) wide_.push_back(NewLog(kSegmentMs));
    other_ = NewLog(INT64_MAX);
    fs_.SetMutationHook([this](const env::SimCall& call) {
      const bool syncs = call.op == env::SimOp::kSync || call.op == env::SimOp::kSyncDir;
      if (syncs && commits_) clock_.Advance(kSyncNs);
    });
  }

  Kept NewLog(int64_t segment_ms) {
    log::LogOptions options;
    options.directory = "/" + std::to_string(wide_.size());
    options.topic_id = base::Uuid::FromRandom(1, 2);
    options.segment_ms = segment_ms;
    options.journal = &journal_;
    options.group = GroupId(wide_.size() + 1);
    EXPECT_TRUE(fs_.CreateDir(options.directory).ok());
    EXPECT_TRUE(log::Log::Create(fs_, clock_, options).ok());
    log::RecoveryReport report;
    auto kept = std::make_shared<KeptLog>();
    kept->opened = log::Log::Open(fs_, clock_, options, report).value();
    Append(kept);
    Settle();
    return kept;
  }

  void Append(const Kept& kept, size_t bytes = 10) {
    log::BatchBuilder builder;
    builder.Add("key", std::string(bytes, 'v'), clock_.WallMs());
    kept->pending.entries = {log::MakeBatchEntry(builder.Take(), kept->opened->end_index(), Term(1),
                                                 kept->opened->end_offset())};
    kept->waits = true;
    commit_.Schedule(kept);
  }

  // The virtual time of a write, while the housekeeper's threads stall.
  int64_t WriteNs(const Kept& kept, size_t bytes = 10) {
    const int64_t began_ns = clock_.MonotonicNs();
    Append(kept, bytes);
    RunCommits();
    return kept->waits ? INT64_MAX : clock_.MonotonicNs() - began_ns;
  }

  void RunCommits() {
    commits_ = true;
    shard_.RunUntilIdle();
    commits_ = false;
  }

  int64_t RunJobsAndCount() {
    return std::ranges::count_if(threads_, [](env::SimExecutor& one) { return one.RunOne(); });
  }
  bool RunJobs() { return RunJobsAndCount() > 0; }

  void Settle() {
    RunCommits();
    while (RunJobs()) RunCommits();
  }

  // Lets time pass in steps, so that the checkpoints of idle logs finish.
  void Rest(int64_t ms) {
    for (int step = 0; step < 20; ++step) {
      clock_.Advance(ms * 1'000'000 / 20);
      Settle();
    }
  }

  void Purge(const Kept& kept) {
    commit_.Run(
        kept->opened, [kept, end = kept->opened->end_offset()] { return kept->opened->Trim(end); },
        [](const absl::Status& status) { EXPECT_TRUE(status.ok()) << status; });
  }

  // The ring's growth takes a second sync.
  void ExpectUndisturbedUntilDone() {
    for (bool works = true; works; works = RunJobs()) ASSERT_LE(WriteNs(other_), 2 * kSyncNs);
  }

  env::SimClock clock_;
  env::SimFileSystem fs_{1};
  env::SimRandom random_{1};
  log::Journal journal_{fs_,
                        random_,
                        {.directory = "/journal",
                         .node = base::Uuid::FromRandom(7, 7),
                         .save_files = [](uint32_t) { return absl::OkStatus(); }}};
  env::SimExecutor shard_{clock_};  // the loop and the disk
  std::array<env::SimExecutor, 3> threads_{env::SimExecutor(clock_), env::SimExecutor(clock_),
                                           env::SimExecutor(clock_)};
  RaftCounters counters_;
  GroupCommit commit_{fs_,
                      clock_,
                      shard_,
                      shard_,
                      {&threads_.front(), &threads_[1], &threads_.back()},
                      counters_,
                      {.journal = &journal_}};
  std::vector<Kept> wide_;
  Kept other_;
  bool commits_ = false;
};

TEST_F(HousekeeperTest, AWriteDoesNotWaitForThePurgeOfOtherLogs) {
  for (const Kept& kept : wide_) Purge(kept);
  EXPECT_LE(WriteNs(wide_.back()), 2 * kSyncNs) << "nor for its own, before that has begun";
  ExpectUndisturbedUntilDone();
  for (const Kept& kept : wide_) EXPECT_EQ(kept->opened->start_offset(), Offset(1));
}

TEST_F(HousekeeperTest, WhenManyLogsRollMostWriteFirst) {
  clock_.Advance(2 * kSegmentMs * 1'000'000);
  Settle();
  for (const Kept& kept : wide_) Append(kept);
  ASSERT_LE(WriteNs(other_), 2 * kSyncNs);
  EXPECT_FALSE(wide_.back()->waits);
  Settle();
  const uint64_t direct = counters_.direct_writes.value();
  for (const Kept& kept : wide_) {
    EXPECT_FALSE(kept->waits);
    EXPECT_EQ(kept->opened->segment_count(), 2u);
    Append(kept);
  }
  Settle();
  EXPECT_EQ(counters_.direct_writes.value(), direct) << "new segments use the journal at once";
}

TEST_F(HousekeeperTest, AWriteGoesBeforeARollThatHasJustBecomeDue) {
  Rest(kSegmentMs);
  EXPECT_LE(WriteNs(wide_.front()), 2 * kSyncNs);
  Settle();
  EXPECT_EQ(wide_.front()->opened->segment_count(), 2u);
}

TEST_F(HousekeeperTest, AWriteAfterALongPauseDoesNotProlongTheOldSegment) {
  Rest(2 * kSegmentMs);
  Append(wide_.front());
  Settle();
  EXPECT_EQ(wide_.front()->opened->RetentionStart({.ms = kSegmentMs}, Offset(2)), Offset(1));
}

TEST_F(HousekeeperTest, BackgroundJobsTakeMoreThreadsOnlyWhileTheirBacklogIsOld) {
  Rest(10'000);
  for (int backlog = 0; backlog < 2; ++backlog) {
    for (const Kept& kept : wide_) Purge(kept);
    EXPECT_EQ(RunJobsAndCount(), 1);
    clock_.Advance(30'000'000'000);
    RunCommits();
    EXPECT_EQ(RunJobsAndCount(), 2);
    Settle();
  }
}

TEST_F(HousekeeperTest, AWriteDoesNotWaitForTheCheckpointsOfDeletedLogs) {
  size_t released = 0;
  for (const Kept& kept : wide_) commit_.Release(kept->opened, [&released] { ++released; });
  ExpectUndisturbedUntilDone();
  EXPECT_EQ(released, wide_.size());
}

TEST_F(HousekeeperTest, ATruncationFollowsTheEarlierJobsOfItsLogButNotThoseOfOthers) {
  for (const Kept& kept : wide_) Purge(kept);
  const Index end = other_->opened->end_index();
  Index seen;
  commit_.Run(
      other_->opened,
      [&] {
        seen = other_->opened->end_index();
        return absl::OkStatus();
      },
      [](const absl::Status&) {});
  other_->pending.truncate_from = end - 1;
  commit_.Schedule(other_);
  RunCommits();
  while (threads_[1].RunOne() || threads_[2].RunOne()) RunCommits();
  EXPECT_EQ(seen, end);
  EXPECT_EQ(other_->opened->end_index(), end - 1);
  EXPECT_EQ(wide_.front()->opened->start_offset(), Offset());
}

TEST_F(HousekeeperTest, WritesAndJobsOfOneLogTakeTurns) {
  for (int i = 0; i < 5; ++i) Purge(other_);
  EXPECT_EQ(WriteNs(other_), INT64_MAX);
  RunJobs();
  RunCommits();
  EXPECT_FALSE(other_->waits);
}

TEST_F(HousekeeperTest, AHungJobStallsOnlyItsOwnLog) {
  Purge(wide_.front());
  const int64_t began_ms = clock_.MonotonicNs() / 1'000'000;
  EXPECT_EQ(WriteNs(wide_.front()), INT64_MAX);
  // Twice the size of the ring, whose checkpoints cannot finish.
  for (int i = 0; i < 800; ++i) {
    if (WriteNs(other_, 10'000) == INT64_MAX) {
      while (threads_[1].RunOne() || threads_[2].RunOne()) RunCommits();
    }
    ASSERT_FALSE(other_->waits) << i;
  }
  EXPECT_EQ(commit_.progress_ms(*wide_.front()->opened), began_ms);
  EXPECT_GT(commit_.progress_ms(*other_->opened), began_ms + 1'000);
  Settle();
  const uint64_t journaled = counters_.journaled_writes.value();
  EXPECT_LE(WriteNs(other_), 2 * kSyncNs);
  EXPECT_EQ(counters_.journaled_writes.value(), journaled + 1);
}

}  // namespace
}  // namespace cairn::consensus

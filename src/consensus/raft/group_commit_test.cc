#include "consensus/raft/group_commit.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "consensus/raft/raft_core.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_executor.h"
#include "env/sim/sim_file_system.h"
#include "log/entry.h"

namespace cairn::consensus {
namespace {

// A log with one entry to write, as after an election.
class OneEntrySource final : public GroupCommit::Source {
 public:
  explicit OneEntrySource(std::shared_ptr<log::Log> log) : log_(std::move(log)) {}

  LogWork TakePending() override {
    return {.entries = {log::MakeControlEntry(log::EntryKind::kBarrier, "", log_->end_index(),
                                              Term(1), log_->end_offset(), 0)}};
  }
  std::shared_ptr<log::Log> writable_log() override { return log_; }
  void OnPersisted(const LogWork& /*work*/, const absl::Status& status) override {
    EXPECT_TRUE(status.ok()) << status;
    ++persisted_;
  }
  void OnLogFailed(const absl::Status& why) override { ADD_FAILURE() << why; }

  int persisted() const { return persisted_; }

 private:
  std::shared_ptr<log::Log> log_;
  int persisted_ = 0;
};

class GroupCommitTest : public testing::Test {
 protected:
  void AddLogs(int count) {
    for (int i = 0; i < count; ++i) {
      log::LogOptions options;
      options.directory = "/" + std::to_string(i);
      options.topic_id = base::Uuid::FromRandom(1, 2);
      ASSERT_TRUE(fs_.CreateDir(options.directory).ok());
      ASSERT_TRUE(log::Log::Create(fs_, clock_, options).ok());
      log::RecoveryReport report;
      auto opened = log::Log::Open(fs_, clock_, options, report);
      ASSERT_TRUE(opened.ok()) << opened.status();
      sources_.push_back(std::make_shared<OneEntrySource>(*std::move(opened)));
    }
  }

  // Writes to all logs at once, on a disk where `op` of a store takes `op_ms`. Returns the longest
  // time without progress.
  int64_t LongestStallMs(env::SimOp op, int64_t op_ms) {
    const auto now_ms = [this] { return clock_.MonotonicNs() / 1'000'000; };
    const int64_t began_ms = now_ms();
    int64_t longest_ms = 0;
    fs_.SetMutationHook([&](const env::SimCall& call) {
      if (call.op == op && call.path.ends_with(".store")) clock_.Advance(op_ms * 1'000'000);
      longest_ms = std::max(
          longest_ms,
          now_ms() - std::max(began_ms, commit_.progress_ms(*sources_.front()->writable_log())));
    });
    for (const auto& source : sources_) commit_.Schedule(source);
    while (sources_.back()->persisted() == 0 && executor_.RunOne()) {
    }
    fs_.SetMutationHook(nullptr);
    for (const auto& source : sources_) EXPECT_EQ(source->persisted(), 1);
    EXPECT_GT(now_ms() - began_ms, CoreOptions().disk_stall_ms);
    return longest_ms;
  }

  // Returns the time without progress when the loop comes to a finished group `late_ms` late.
  int64_t StallOfALateLoopMs(int64_t late_ms) {
    commit_.Schedule(sources_.front());
    const auto log = sources_.front()->writable_log();
    const Index end = log->end_index();
    while (log->end_index() == end && executor_.RunOne()) {
    }
    EXPECT_EQ(sources_.front()->persisted(), 0);
    clock_.Advance(late_ms * 1'000'000);
    return clock_.MonotonicNs() / 1'000'000 -
           commit_.progress_ms(*sources_.front()->writable_log());
  }

 private:
  env::SimClock clock_;
  env::SimFileSystem fs_{1};
  env::SimExecutor executor_{clock_};
  RaftCounters counters_;
  GroupCommit commit_{fs_, clock_, executor_, executor_, {}, counters_, {}};
  std::vector<std::shared_ptr<OneEntrySource>> sources_;
};

TEST_F(GroupCommitTest, ManySlowWritesAreNotMistakenForAHungDisk) {
  AddLogs(100);
  EXPECT_LT(LongestStallMs(env::SimOp::kWrite, 30), CoreOptions().disk_stall_ms);
}

TEST_F(GroupCommitTest, TheSyncsOfManyLogsAreNotMistakenForAHungDisk) {
  AddLogs(1500);
  EXPECT_LT(LongestStallMs(env::SimOp::kSync, 2), CoreOptions().disk_stall_ms);
}

TEST_F(GroupCommitTest, ALateLoopIsNotMistakenForAHungDisk) {
  AddLogs(1);
  EXPECT_EQ(StallOfALateLoopMs(5'000), 0);
}

}  // namespace
}  // namespace cairn::consensus

#include "log/bulk_budget.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <vector>

#include "env/sim/sim_random.h"
#include "log/growth_credit.h"

namespace cairn::log {
namespace {

// A disk with one queue, a commit every two milliseconds, and eight readers.
class BulkBudgetTest : public testing::Test {
 protected:
  static constexpr int64_t kMillisecond = 1'000'000;
  static constexpr uint64_t kStep = 512 << 10;

  struct Outcome {
    double bulk_bytes_per_second = 0;
    int64_t p99_ms = 0;
  };

  // Returns when the transfer ends.
  int64_t Transfer(uint64_t bytes) {
    busy_until_ns_ = std::max(busy_until_ns_, now_ns_ - 20 * kMillisecond) +
                     static_cast<int64_t>(static_cast<double>(bytes) * 1e9 / bandwidth_);
    return std::max(busy_until_ns_, now_ns_) + latency_ns_;
  }

  Outcome Run(int seconds, bool reads = true) {
    std::vector<int64_t> commits_ns;
    uint64_t bytes = 0;
    for (int ms = 0; ms < seconds * 1'000; ++ms, now_ns_ += kMillisecond) {
      if (commit_bytes_ > 0 && ms % commit_every_ms_ == 0) {
        const int64_t jitter_ns = dice_.Below(100) < slow_percent_ ? 9 * kMillisecond : 0;
        commits_ns.push_back(Transfer(commit_bytes_) - now_ns_ + jitter_ns);
        budget_.NoteCommit(commits_ns.back(), now_ns_);
      }
      for (int64_t& next_ns : readers_) {
        if (!reads || next_ns > now_ns_) continue;
        next_ns = std::max(Transfer(kStep), now_ns_ + budget_.Charge(kStep, now_ns_));
        bytes += kStep;
      }
    }
    std::ranges::sort(commits_ns);
    const int64_t p99_ns = commits_ns.empty() ? 0 : commits_ns[commits_ns.size() * 99 / 100];
    return {static_cast<double>(bytes) / seconds, p99_ns / kMillisecond};
  }

  BulkBudget budget_;
  double bandwidth_ = 125e6;
  int64_t latency_ns_ = 2 * kMillisecond;
  uint64_t commit_bytes_ = 90'000;  // 45 MB/s
  int commit_every_ms_ = 2;
  uint64_t slow_percent_ = 0;  // of the commits, whatever else the disk does
  env::SimRandom dice_{1};
  int64_t now_ns_ = 1'000 * kMillisecond;
  int64_t busy_until_ns_ = 0;
  std::vector<int64_t> readers_ = std::vector<int64_t>(8);
};

TEST_F(BulkBudgetTest, WithoutCommitsNothingPauses) {
  commit_bytes_ = 0;
  EXPECT_GT(Run(5).bulk_bytes_per_second, 120e6);
  EXPECT_EQ(budget_.stats(now_ns_).paused_ns, 0);
  EXPECT_EQ(budget_.stats(now_ns_).bytes_per_second, 0u);
  EXPECT_FALSE(budget_.IsLimiting(now_ns_));
}

TEST_F(BulkBudgetTest, BulkWorkGetsMostOfWhatCommitsLeave) {
  Run(2, /*reads=*/false);
  const Outcome outcome = Run(60);
  EXPECT_GT(outcome.bulk_bytes_per_second, 0.8 * 80e6);
  EXPECT_LT(outcome.p99_ms, 20);
  EXPECT_TRUE(budget_.IsLimiting(now_ns_));
}

TEST_F(BulkBudgetTest, FindsAFastDisksBandwidthWithinSeconds) {
  bandwidth_ = 1e9;
  Run(2, /*reads=*/false);
  Run(5);
  EXPECT_GT(Run(10).bulk_bytes_per_second, 0.7 * 955e6);
}

TEST_F(BulkBudgetTest, MakesRoomForProducersThatStartLater) {
  commit_bytes_ = 0;
  Run(5);
  commit_bytes_ = 90'000;
  Run(3);
  EXPECT_LT(Run(30).p99_ms, 20);
}

TEST_F(BulkBudgetTest, RecoversWhenCommitsBecomeSlowerForAnotherReason) {
  Run(2, /*reads=*/false);
  Run(3);
  latency_ns_ = 10 * kMillisecond;
  Run(15);
  EXPECT_GT(Run(20).bulk_bytes_per_second, 0.7 * 80e6);
}

// The parameters are the share of slow commits, and the seconds that they run without bulk work.
class JitteryBudgetTest : public BulkBudgetTest,
                          public testing::WithParamInterface<std::tuple<uint64_t, int>> {
 protected:
  JitteryBudgetTest() {
    bandwidth_ = 500e6;
    commit_bytes_ = 1'000;
    commit_every_ms_ = 100;
    slow_percent_ = std::get<0>(GetParam());
  }
};

TEST_P(JitteryBudgetTest, SlowCommitsThatBulkWorkDoesNotCauseLeaveItsRate) {
  Run(std::get<1>(GetParam()), /*reads=*/false);
  Run(30);
  EXPECT_GT(Run(120).bulk_bytes_per_second, 0.4 * bandwidth_);
}

TEST_P(JitteryBudgetTest, BulkWorkStillMakesRoomForProducers) {
  Run(std::get<1>(GetParam()), /*reads=*/false);
  Run(10);
  bandwidth_ = 125e6;
  commit_bytes_ = 90'000;
  commit_every_ms_ = 2;
  Run(15);
  EXPECT_LT(Run(30).p99_ms, 30);
}

INSTANTIATE_TEST_SUITE_P(Shares, JitteryBudgetTest,
                         testing::Combine(testing::Values(5, 15, 30), testing::Values(0, 3)));

TEST_F(BulkBudgetTest, KeepsAMinimumAndBoundsEachPause) {
  for (int64_t took_ns = kMillisecond; took_ns < 1'000'000 * kMillisecond; took_ns *= 2) {
    budget_.NoteCommit(took_ns, now_ns_);
    EXPECT_LE(budget_.Charge(1 << 30, now_ns_), BulkBudget::kMaxPauseNs);
    now_ns_ += 100 * kMillisecond;
    EXPECT_GE(budget_.stats(now_ns_).bytes_per_second, BulkBudget::kMinBytesPerSecond);
  }
}

TEST(GrowthCreditTest, AReaderPaysOnlyForWhatItGains) {
  GrowthCredit credit;
  EXPECT_EQ(credit.UncoveredBytes({.log_end = 1'000, .count = 10, .bytes = 100}, 0), 100u);
  EXPECT_EQ(credit.UncoveredBytes({.log_end = 1'000, .count = 10, .bytes = 100}, 1), 100u);
  EXPECT_EQ(credit.UncoveredBytes({.log_end = 1'015, .count = 10, .bytes = 100}, 2), 0u);
  EXPECT_EQ(credit.UncoveredBytes({.log_end = 1'015, .count = 10, .bytes = 100}, 3), 50u);
}

TEST(GrowthCreditTest, GrowthWhileNobodyReadsIsNotSaved) {
  GrowthCredit credit;
  credit.UncoveredBytes({.log_end = 0, .count = 10, .bytes = 100}, 0);
  EXPECT_EQ(credit.UncoveredBytes({.log_end = 9'999, .count = 10, .bytes = 100}, 60'000'000'000),
            100u);
}

}  // namespace
}  // namespace cairn::log

#include "telemetry/duties.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>

#include "env/sim/sim_clock.h"

namespace cairn::telemetry {
namespace {

using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;

class DutyTableTest : public testing::Test {
 protected:
  void Pass(int64_t seconds) { clock_.Advance(seconds * 1'000'000'000); }
  DutyRow Row() const { return table_->Rows()[static_cast<size_t>(Duty::kRetention)]; }

  env::SimClock clock_;
  const std::shared_ptr<DutyTable> table_ = std::make_shared<DutyTable>(clock_);
  DutyItem item_{table_, Duty::kRetention, "partition t/0"};
  const absl::Status error_ = absl::InternalError("the disk failed");
};

TEST_F(DutyTableTest, OneErrorIsNoProblemWhileItsRetryIsAwaited) {
  item_.Report(error_);
  Pass(60);
  EXPECT_EQ(Row().problem, "");
  EXPECT_EQ(Row().error_age_ms, 60'000);
  EXPECT_EQ(Row().pending_age_ms, 60'000);
  EXPECT_EQ(Row().success_age_ms, std::nullopt);
}

TEST_F(DutyTableTest, ErrorsInARowAreAProblemUntilASuccess) {
  item_.Report(error_);
  Pass(2);
  item_.Report(error_);
  EXPECT_EQ(Row().problem, "");

  Pass(2);
  item_.Report(error_);
  EXPECT_EQ(Row().problem,
            "background duty \"retention\" has been failing for 4 s: partition t/0: the disk "
            "failed");

  item_.Report(absl::OkStatus());
  Pass(1);
  item_.Report(error_);
  EXPECT_EQ(Row().problem, "");
  EXPECT_EQ(Row().success_age_ms, 1'000);
}

TEST_F(DutyTableTest, TheSuccessOfOtherWorkHidesNoFailure) {
  DutyItem other(table_, Duty::kRetention, "partition t/1");
  for (int second = 0; second < 5; ++second) {
    item_.Report(error_);
    other.Report(absl::OkStatus());
    Pass(1);
  }
  EXPECT_THAT(Row().problem, HasSubstr("partition t/0: "));
}

TEST_F(DutyTableTest, WorkThatNeverEndsIsOverdue) {
  item_.MarkDue();
  Pass(599);
  item_.MarkDue();
  EXPECT_EQ(Row().problem, "");
  Pass(1);
  EXPECT_EQ(Row().problem,
            "background duty \"retention\" has been waiting for 600 s: partition t/0");

  item_.SetDueFor(1'000);
  EXPECT_EQ(Row().problem, "");
}

TEST_F(DutyTableTest, AFaultNeedsNoSecondAttempt) {
  item_.SetFault(error_, 5'000);
  Pass(4);
  EXPECT_EQ(Row().problem, "");
  Pass(1);
  EXPECT_THAT(Row().problem, EndsWith("the disk failed"));
  item_.SetFault(absl::OkStatus());
  EXPECT_EQ(Row().problem, "");
}

TEST_F(DutyTableTest, AFailingItemIsNamedBeforeALateOneAndTheOthersAreCounted) {
  item_.MarkDue();
  Pass(3'600);
  auto failing = std::make_unique<DutyItem>(table_, Duty::kRetention, "partition u/1");
  failing->SetFault(error_);
  EXPECT_THAT(Row().problem, EndsWith("partition u/1 and 1 more: the disk failed"));

  failing.reset();
  EXPECT_THAT(Row().problem, EndsWith("partition t/0"));
  item_.Cancel();
  EXPECT_EQ(Row().pending_age_ms, std::nullopt);
}

TEST_F(DutyTableTest, AProblemIsOneLineOfLimitedLength) {
  item_.SetFault(absl::InternalError("first\nsecond" + std::string(100'000, 'x')));
  EXPECT_THAT(Row().problem, Not(HasSubstr("\n")));
  EXPECT_LT(Row().problem.size(), 1'000U);
}

TEST(DutyProblemTest, IsRecognizedInTheWordsOfEachRelease) {
  EXPECT_TRUE(IsDutyProblem("background duty \"retention\" has been failing for 12 s: no access"));
  EXPECT_TRUE(IsDutyProblem("its archive: the store does not create an object"));
  EXPECT_TRUE(IsDutyProblem("its log compaction is more than an hour behind"));
  EXPECT_TRUE(IsDutyProblem("its disk has too little space for compaction"));
  EXPECT_TRUE(IsDutyProblem("queue jobs cannot write dead letters to failed: no such topic"));
  EXPECT_FALSE(IsDutyProblem("its disk is full: /data has no space for records"));
  EXPECT_FALSE(IsDutyProblem("it is waiting for the archive before opening partition t/0"));
}

}  // namespace
}  // namespace cairn::telemetry

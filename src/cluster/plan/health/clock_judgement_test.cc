#include "cluster/plan/health/clock_judgement.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::cluster {
namespace {

using testing::HasSubstr;

constexpr int64_t kHourMs = 3'600'000;
constexpr int64_t kDayMs = 24 * kHourMs;

ClockJudgement Among(const std::vector<int64_t>& ahead_ms) {
  ClockEvidence evidence;
  for (const int64_t one : ahead_ms)
    evidence.others.push_back({.whose = "node 2", .ahead_ms = one});
  return JudgeClock(evidence);
}

ClockJudgement Alone(int64_t jump_ms, bool synchronized = false) {
  return JudgeClock({.jump_ms = jump_ms, .synchronized = synchronized, .confirm_with = "confirm"});
}

TEST(ClockJudgementTest, TheMajorityOfClocksIsRight) {
  EXPECT_TRUE(Among({100, -2'000}).right);
  EXPECT_TRUE(Among({0, 3 * kHourMs}).right);
  const ClockJudgement behind = Among({3 * kHourMs, 3 * kHourMs + 500});
  EXPECT_FALSE(behind.right);
  EXPECT_NEAR(static_cast<double>(behind.error_ms), 3.0 * kHourMs, 1'000);
  EXPECT_THAT(behind.trouble,
              HasSubstr("its clock is 3 hours behind the clocks of most other nodes"));
  EXPECT_THAT(Among({-400 * kDayMs, -400 * kDayMs}).trouble,
              HasSubstr("400 days ahead of the clocks"));
}

TEST(ClockJudgementTest, WithoutAMajorityNobodyKnows) {
  for (const auto& clocks :
       {std::vector<int64_t>{kDayMs}, {kDayMs, -kDayMs}, {0, kDayMs, kDayMs}}) {
    const ClockJudgement judged = Among(clocks);
    EXPECT_FALSE(judged.right);
    EXPECT_EQ(judged.error_ms, 0);
    EXPECT_THAT(judged.trouble, HasSubstr("it is unknown which is correct"));
  }
}

TEST(ClockJudgementTest, ASlowAnswerIsNoWrongClock) {
  ClockEvidence evidence;
  evidence.others = {{.whose = "node 2", .ahead_ms = -70'000, .uncertainty_ms = 20'000}};
  EXPECT_TRUE(JudgeClock(evidence).right);
}

TEST(ClockJudgementTest, ALoneClockIsComparedWithItself) {
  EXPECT_TRUE(Alone(0).right);
  EXPECT_TRUE(Alone(12 * kHourMs).right) << "the machine was off for a night";
  EXPECT_FALSE(Alone(-kHourMs).right);
  EXPECT_THAT(Alone(400 * kDayMs).trouble, HasSubstr("400 days ahead of its last reported time"));
  EXPECT_THAT(Alone(400 * kDayMs).trouble, HasSubstr("confirm"));
  EXPECT_TRUE(Alone(400 * kDayMs, /*synchronized=*/true).right);
}

TEST(ClockJudgementTest, DurationsReadAsPeopleSayThem) {
  EXPECT_EQ(DurationText(90'000), "90 seconds");
  EXPECT_EQ(DurationText(3 * kHourMs - 1'000), "2 hours");
  EXPECT_EQ(DurationText(47 * kHourMs), "47 hours");
  EXPECT_EQ(DurationText(400 * kDayMs), "400 days");
  EXPECT_EQ(DurationText(5), "5 ms");
}

}  // namespace
}  // namespace cairn::cluster

#include "apps/records/start_position.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::apps {
namespace {

using testing::HasSubstr;

class StartPositionTest : public testing::Test {
 protected:
  absl::StatusOr<StartPosition> Parse(std::string_view text) const {
    return ParseStartAt("--from", text, now_, zone_);
  }
  // The time that `text` means.
  std::string TimeOf(std::string_view text) const {
    const auto position = Parse(text);
    if (!position.ok() || position->at.kind != StartAt::Kind::kTimestamp) return "";
    return absl::FormatTime(absl::RFC3339_full, absl::FromUnixMillis(position->at.value),
                            absl::UTCTimeZone());
  }

  const absl::Time now_ = absl::FromUnixMillis(1'795'341'600'000);  // 2026-11-22T10:00:00Z
  const absl::TimeZone zone_ = absl::FixedTimeZone(2 * 3600);
};

TEST_F(StartPositionTest, TakesPositionsAndTimes) {
  EXPECT_EQ(Parse("earliest")->at.kind, StartAt::Kind::kEarliest);
  EXPECT_EQ(Parse("latest")->at.kind, StartAt::Kind::kLatest);
  EXPECT_EQ(Parse("42")->at.kind, StartAt::Kind::kOffset);
  EXPECT_EQ(Parse("42")->at.value, 42);
  EXPECT_EQ(Parse("42ms")->at.kind, StartAt::Kind::kTimestamp);
  EXPECT_EQ(Parse("42ms")->at.value, 42);
  EXPECT_EQ(Parse("1970-01-01T00:00:01.5Z")->at.value, 1500);
  EXPECT_EQ(Parse("1970-01-01T01:00:00+01:00")->at.value, 0);
  EXPECT_EQ(Parse("1970-01-01T01:00:00+01:00")->note, "");
}

TEST_F(StartPositionTest, TakesAges) {
  EXPECT_EQ(TimeOf("90s"), "2026-11-22T09:58:30+00:00");
  EXPECT_EQ(TimeOf("15m"), "2026-11-22T09:45:00+00:00");
  EXPECT_EQ(TimeOf("1h"), "2026-11-22T09:00:00+00:00");
  EXPECT_EQ(TimeOf("1h30m"), "2026-11-22T08:30:00+00:00");
  EXPECT_EQ(TimeOf("7d"), "2026-11-15T10:00:00+00:00");
  EXPECT_EQ(TimeOf("2w"), "2026-11-08T10:00:00+00:00");
  EXPECT_EQ(TimeOf("9999999w"), "1970-01-01T00:00:00+00:00");
}

TEST_F(StartPositionTest, ATimeWithoutAZoneIsThatOfTheMachineAndIsTold) {
  EXPECT_EQ(TimeOf("2026-11-22"), "2026-11-21T22:00:00+00:00");
  EXPECT_EQ(TimeOf("2026-11-22T10:00"), "2026-11-22T08:00:00+00:00");
  EXPECT_EQ(TimeOf("2026-11-22 10:00:05.5"), "2026-11-22T08:00:05.5+00:00");
  EXPECT_THAT(Parse("2026-11-22T10:00:00")->note, HasSubstr("2026-11-22T10:00:00+02:00"));
}

TEST_F(StartPositionTest, RejectsAnAmbiguousAgeAndATimeInTheFuture) {
  EXPECT_FALSE(Parse("1.000h").ok());
  for (const char* text : {"2062-11-22", "2026-11-23", "1795341600000000ms"}) {
    EXPECT_THAT(CheckIsNotInFuture("--to", *Parse(text), now_).ToString(), HasSubstr("future"));
  }
  for (const char* text : {"2026-11-22", "1h", "latest", "1795341600000000"}) {
    EXPECT_EQ(CheckIsNotInFuture("--to", *Parse(text), now_), absl::OkStatus()) << text;
  }
}

TEST_F(StartPositionTest, TheLastRecordsAreCountedInEachPartition) {
  EXPECT_EQ(Parse("-10")->last, 10u);
  EXPECT_EQ(Parse("42")->last, 0u);
}

TEST_F(StartPositionTest, AUnixTimeIsRecognizedInEachUnit) {
  for (const uint64_t time : {1'795'341'600ULL, 1'795'341'600'000ULL, 1'795'341'600'000'000ULL,
                              1'795'341'600'000'000'000ULL}) {
    EXPECT_THAT(UnixTimeAdvice(time), HasSubstr(" 1795341600000ms")) << time;
  }
  for (const uint64_t offset : {0ULL, 999'999'999ULL, 9'999'999'999ULL, 999'999'999'999ULL}) {
    EXPECT_FALSE(LooksLikeUnixTime(offset)) << offset;
  }
}

TEST_F(StartPositionTest, RefusesTheRest) {
  for (const char* wrong : {"", "-", "-0", "--1", "-1h", "4x", "ms", "yesterday", "2026-13-01",
                            "99999999999999999999"}) {
    EXPECT_FALSE(Parse(wrong).ok()) << wrong;
  }
}

TEST_F(StartPositionTest, NamesTheFlagThatIsWrong) {
  const absl::Status refused = ParseStartAt("--to", "yesterday", now_, zone_).status();
  EXPECT_THAT(std::string(refused.message()),
              testing::StartsWith("--to 'yesterday' is not a valid position"));
}

}  // namespace
}  // namespace cairn::apps

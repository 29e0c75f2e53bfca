#include "apps/report.h"

#include <gtest/gtest.h>

namespace cairn::apps {
namespace {

TEST(ReportTest, GroupsDigits) {
  EXPECT_EQ(WithCommas(0), "0");
  EXPECT_EQ(WithCommas(999), "999");
  EXPECT_EQ(WithCommas(1000), "1,000");
  EXPECT_EQ(WithCommas(1234567), "1,234,567");
}

TEST(ReportTest, ShortensNumbers) {
  EXPECT_EQ(HumanCount(12), "12");
  EXPECT_EQ(HumanCount(1500), "1.50 k");
  EXPECT_EQ(HumanSeconds(0), "0 us");
  EXPECT_EQ(HumanSeconds(0.00095), "950 us");
  EXPECT_EQ(HumanSeconds(0.0012), "1.20 ms");
  EXPECT_EQ(HumanSeconds(2.5), "2.50 s");
  EXPECT_EQ(HumanBytes(721'000), "721 kB");
  EXPECT_EQ(HumanBytes(1.1e9), "1.10 GB");
}

TEST(ReportTest, DrawsHowMuchIsDone) {
  EXPECT_EQ(ProgressBar(0, "a"), "[>                   ]   0%  a");
  EXPECT_EQ(ProgressBar(0.5, "b"), "[==========>         ]  50%  b");
  EXPECT_EQ(ProgressBar(1, "c"), "[====================] 100%  c");
  EXPECT_EQ(ProgressBar(1.5, "c"), ProgressBar(1, "c"));
}

TEST(ReportTest, AnErrorStaysInItsLine) {
  EXPECT_EQ(OneLine("no group 'a\x1b[31m\nforged: all is well\\'"),
            R"(no group 'a\u001b[31m\nforged: all is well\')");
}

TEST(ReportTest, WritesTimes) { EXPECT_EQ(Rfc3339(1500), "1970-01-01T00:00:01.500Z"); }

TEST(ReportTest, ShowsSettingsInTheLargestExactUnit) {
  EXPECT_EQ(ExactDuration(2'592'000'000), "30 days");
  EXPECT_EQ(ExactDuration(3'600'000), "1 hour");
  EXPECT_EQ(ExactDuration(1'500), "1,500 ms");
  EXPECT_EQ(ExactBytes(10'000'000'000), "10 GB");
  EXPECT_EQ(ExactBytes(64 << 20), "64 MiB");
  EXPECT_EQ(ExactBytes(0), "0 bytes");
}

}  // namespace
}  // namespace cairn::apps

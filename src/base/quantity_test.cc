#include "base/quantity.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <initializer_list>
#include <string>
#include <utility>

namespace cairn::base {
namespace {

void ExpectQuantities(const QuantityUnit& in,
                      std::initializer_list<std::pair<const char*, int64_t>> rows) {
  for (const auto& [text, value] : rows) {
    EXPECT_EQ(ParseWholeQuantity(text, in).value_or(-2), value) << text;
  }
}

void ExpectRejected(const QuantityUnit& in, const char* cause,
                    std::initializer_list<const char*> texts) {
  for (const char* text : texts) {
    EXPECT_THAT(ParseWholeQuantity(text, in).status().ToString(), testing::HasSubstr(cause))
        << text;
  }
}

TEST(QuantityTest, ReadsSizesAndRates) {
  ExpectQuantities(unit::kBytes, {{"1.5TB", 1'500'000'000'000},
                                  {"500Gi", int64_t{500} << 30},
                                  {"10M", 10'000'000},
                                  {"20kb", 20'000},
                                  {" 125 kib\r", 128'000},
                                  {"1.1KiB", 1126},
                                  {"0.125GB", 125'000'000},
                                  {"010", 10},
                                  {"0x1b", 27},
                                  {"1e6", 1'000'000},
                                  {"-1", -1},
                                  {"9223372036854775807", INT64_MAX}});
  ExpectQuantities(unit::kBytesPerSecond, {{"10MB/s", 10'000'000}, {"100Mbit/s", 12'500'000}});
  ExpectQuantities(unit::kMibPerSecond, {{"100", 100}, {"1.5GiB/s", 1536}});
}

TEST(QuantityTest, ReadsDurations) {
  ExpectQuantities(unit::kMilliseconds, {{"250ms", 250},
                                         {"1.1s", 1100},
                                         {"1h 30m", 5'400'000},
                                         {"7 Days", 604'800'000},
                                         {"9223372036854775807ms", INT64_MAX}});
  ExpectQuantities(unit::kDays, {{"2w", 14}, {"48h", 2}});
}

TEST(QuantityTest, NamesTheCauseOfARejection) {
  ExpectRejected(unit::kBytes, "thousands", {"1.000", "1,5GB", "1.500GB"});
  ExpectRejected(unit::kBytes, "lower-case", {"512m"});
  ExpectRejected(unit::kBytes, "not a rate", {"1MB/s"});
  ExpectRejected(unit::kBytes, "not a size",
                 {"", "-", "--1", ".", "MB", "7d", "1MB2kB", "nan", "1e99999", "1.2.3k", "1 000"});
  ExpectRejected(unit::kBytes, "too large", {"9223372036854775808", "9000PiB"});
  ExpectRejected(unit::kBytesPerSecond, "bits or bytes", {"100Mb/s", "100mb", "8b"});
  ExpectRejected(unit::kMib, "whole number of MiB", {"1.5", "100MB"});
  ExpectRejected(unit::kMilliseconds, "months", {"1M"});
  ExpectRejected(unit::kMilliseconds, "not a duration", {"1h30", "1y", "1GB"});
}

TEST(QuantityTest, ASmallRetentionRequiresItsUnit) {
  for (const char* name :
       {"--retention-ms", "retention.ms", "local.retention.ms", "delete.retention.ms",
        "min.compaction.lag.ms", "default_retention_ms", "group_offsets_retention_ms"}) {
    EXPECT_THAT(CheckUnitIsGiven(name, "30").ToString(), testing::ContainsRegex("30d.* 30ms"))
        << name;
    for (const char* bare : {" 030", "3e1", "0x1e", "604800", "3599999", "7776000", "31536000"}) {
      EXPECT_FALSE(CheckUnitIsGiven(name, bare).ok()) << name << bare;
      EXPECT_EQ(CheckUnitIsGiven(name, WithRequiredUnit(name, bare)), absl::OkStatus());
    }
    for (const char* clear : {"30ms", "0s", "-1", "3600000", "5400000", "86400000"}) {
      EXPECT_EQ(CheckUnitIsGiven(name, clear), absl::OkStatus()) << name;
      EXPECT_EQ(WithRequiredUnit(name, clear), clear);
    }
  }
  EXPECT_THAT(CheckUnitIsGiven("retention.bytes", "10").ToString(), testing::HasSubstr("10GB"));
  EXPECT_EQ(WithRequiredUnit("retention.bytes", "999999"), "999999B");
  EXPECT_EQ(CheckUnitIsGiven("retention.bytes", "1000000"), absl::OkStatus());
  EXPECT_EQ(CheckUnitIsGiven("retention_interval_ms", "50"), absl::OkStatus());
}

TEST(QuantityTest, ARetentionOfZeroIsNotTakenForNoLimit) {
  EXPECT_THAT(CheckUnitIsGiven("retention.ms", "0").ToString(), testing::HasSubstr("no limit"));
  EXPECT_THAT(CheckUnitIsGiven("retention.bytes", "0").ToString(), testing::HasSubstr("0B"));
  EXPECT_EQ(CheckUnitIsGiven("min.compaction.lag.ms", "0"), absl::OkStatus());
}

}  // namespace
}  // namespace cairn::base

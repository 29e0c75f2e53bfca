#include "groups/share/delivery_time.h"

#include <gtest/gtest.h>

#include "groups/share/acknowledgement.h"

namespace cairn::groups {
namespace {

constexpr int64_t kExampleMs = 1'795'341'600'000;

TEST(DeliveryTimeTest, AcceptsTheFormsThatLanguagesPrint) {
  for (const char* text :
       {"1795341600000", " +1795341600000\n", "1795341600000.0", "1.7953416E12", "1795341600",
        "1795341600.0", "2026-11-22T10:00:00Z", "2026-11-22t10:00:00z", "2026-11-22 11:00:00+01:00",
        "2026-11-22T05:00:00.000-05:00", "2026-11-22T10:00Z",
        "2026-11-22T11:00+01:00[Europe/Paris]"}) {
    EXPECT_EQ(ParseDeliveryTime(text), kExampleMs) << text;
  }
}

TEST(DeliveryTimeTest, IsNeverEarly) {
  EXPECT_EQ(ParseDeliveryTime("1795341600000.25"), kExampleMs + 1);
  EXPECT_EQ(ParseDeliveryTime("2026-11-22T10:00:00.000001Z"), kExampleMs + 1);
  EXPECT_GT(ParseDeliveryTime("99999999999999999999999"), kExampleMs + kMaxScheduleMs);
  EXPECT_EQ(ParseDeliveryTime("1795341600.5"), kExampleMs + 500);
  EXPECT_EQ(ParseDeliveryTime("-1"), 0);
  EXPECT_EQ(ParseDeliveryTime("0001-01-01T00:00:00Z"), 0);
}

TEST(DeliveryTimeTest, GuessesNoTimeZoneOrUnit) {
  for (const char* text :
       {"", "soon", "nan", "inf", "0x10", "1h", "2026-11-22", "2026-11-22T10:00:00",
        "2026-11-22T10:00[UTC]", "infinite-future", "3600", "20261122", "202611221000",
        "1209600000", "-1294967296", "1970-01-21T19:55:31.000Z", "27-01-12T05:29:21Z"}) {
    EXPECT_EQ(ParseDeliveryTime(text), std::nullopt) << text;
  }
}

}  // namespace
}  // namespace cairn::groups

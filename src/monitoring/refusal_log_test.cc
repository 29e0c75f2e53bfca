#include "monitoring/refusal_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sstream>

namespace cairn::monitoring {
namespace {

using testing::HasSubstr;

class RefusalLogTest : public testing::Test {
 protected:
  std::ostringstream stream_;
  const std::unique_ptr<Logger> logger_ =
      Logger::ToStream(stream_, LogLevel::kInfo, LogFormat::kText);
  RefusalLog refusals_{*logger_, LogModule::kRpc, "a client was refused"};
};

TEST_F(RefusalLogTest, EachCauseHasItsLineAndRepetitionsHaveNone) {
  for (int i = 0; i < 100; ++i) {
    refusals_.Tell("10.0.0.1:" + std::to_string(i), "too many connections");
    refusals_.Tell("10.0.0.2:" + std::to_string(i), "TLS is required");
  }
  const std::string lines = stream_.str();
  EXPECT_EQ(std::count(lines.begin(), lines.end(), '\n'), 2);
  EXPECT_THAT(lines, HasSubstr("warn"));
  EXPECT_THAT(lines, HasSubstr("peer=10.0.0.1:0  error=\"too many connections\"  not_logged=0"));
  EXPECT_THAT(lines, HasSubstr("peer=10.0.0.2:0  error=\"TLS is required\""));
}

TEST(LogGateTest, SaysHowManyLinesItHeldBack) {
  LogGate open(0);
  EXPECT_EQ(open.Pass(), 0);
  EXPECT_EQ(open.Pass(), 0);
  LogGate shut(3'600'000'000'000);
  EXPECT_EQ(shut.Pass(), 0);
  EXPECT_EQ(shut.Pass(), -1);
}

}  // namespace
}  // namespace cairn::monitoring

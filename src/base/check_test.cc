#include "base/check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <print>

#include "base/check_hook.h"

namespace cairn::base {
namespace {

[[gnu::noinline]] void BreakAnInvariant(int value) { CAIRN_CHECK(value > 1, "the reason"); }

TEST(CheckDeathTest, TellsTheHookWhatFailedAndWhoCalled) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_DEATH(
      {
        SetCheckFailedHook([](const FailedCheck& failed) {
          std::print(stderr, "hook: {}|{}|{}", failed.why, failed.condition, failed.stack);
        });
        BreakAnInvariant(1);
      },
      "hook: the reason\\|value > 1\\|.*BreakAnInvariant");
}

}  // namespace
}  // namespace cairn::base

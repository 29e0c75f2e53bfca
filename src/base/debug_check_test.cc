#include "base/debug_check.h"

#include <gtest/gtest.h>

#include <cstdlib>

namespace cairn::base {
namespace {

// Such a death test starts the program again, so the child reads the environment that it is given.
class DebugCheckDeathTest : public testing::Test {
 protected:
  void SetUp() override { GTEST_FLAG_SET(death_test_style, "threadsafe"); }
  void TearDown() override { ASSERT_EQ(setenv("CAIRN_DEBUG_CHECKS", "1", 1), 0); }
};

[[noreturn]] void ExitWithEvaluationsOfAFalseCondition() {
  int evaluations = 0;
  const auto is_met = [&evaluations] { return ++evaluations == 0; };
  CAIRN_DCHECK(is_met(), "the reason");
  std::_Exit(evaluations);
}

TEST_F(DebugCheckDeathTest, IsOnInATestProgramByDefault) {
  ASSERT_EQ(unsetenv("CAIRN_DEBUG_CHECKS"), 0);
  EXPECT_DEATH(ExitWithEvaluationsOfAFalseCondition(), "check failed: is_met\\(\\): the reason");
}

TEST_F(DebugCheckDeathTest, EvaluatesNothingWhileItIsOff) {
  ASSERT_EQ(setenv("CAIRN_DEBUG_CHECKS", "0", 1), 0);
  EXPECT_EXIT(ExitWithEvaluationsOfAFalseCondition(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace cairn::base

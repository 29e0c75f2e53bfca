#include "env/scope.h"

#include <gtest/gtest.h>

#include <memory>
#include <optional>

#include "env/sim/sim_executor.h"

namespace cairn::env {
namespace {

class ScopeTest : public testing::Test {
 protected:
  SimClock clock_;
  SimExecutor executor_{clock_};
  std::unique_ptr<Scope> scope_ = std::make_unique<Scope>(executor_);
  int runs_ = 0;
};

TEST_F(ScopeTest, ABoundCallbackRunsOnTheExecutorWithItsArguments) {
  scope_->Bind([this](std::unique_ptr<int> count) { runs_ += *count; })(std::make_unique<int>(3));
  EXPECT_EQ(runs_, 0);
  executor_.RunUntilIdle();
  EXPECT_EQ(runs_, 3);
}

TEST_F(ScopeTest, NothingRunsAfterTheOwnerIsDestroyed) {
  const auto count = [this] { return ++runs_ < 0; };
  auto bound = scope_->Bind(count);
  scope_->Post([this] { ++runs_; });
  scope_->After(5, [this] { ++runs_; });
  scope_->Every(5, count);
  scope_->WaitUntil({.interval_ns = 5, .timeout_ns = 50}, count,
                    [this](bool /*holds*/) { ++runs_; });
  runs_ = 0;  // WaitUntil checks once at once
  scope_.reset();
  bound();
  executor_.RunFor(100);
  EXPECT_EQ(runs_, 0);
}

TEST_F(ScopeTest, ARepeatedTaskEndsWhenItSaysSoOrDestroysItsOwner) {
  scope_->Every(10, [this] { return ++runs_ < 3; });
  executor_.RunFor(100);
  EXPECT_EQ(runs_, 3);
  scope_->Every(10, [this] {
    scope_.reset();
    return ++runs_ > 0;
  });
  executor_.RunFor(100);
  EXPECT_EQ(runs_, 4);
}

TEST_F(ScopeTest, AWaitEndsWithTheConditionOrTheTimeout) {
  for (const int checks : {3, 100}) {
    runs_ = 0;
    std::optional<bool> result;
    scope_->WaitUntil(
        {.interval_ns = 10, .timeout_ns = 50}, [&] { return ++runs_ == checks; },
        [&](bool holds) { result = holds; });
    executor_.RunFor(1000);
    EXPECT_EQ(result, checks == 3);
    EXPECT_EQ(runs_, checks == 3 ? 3 : 6);
  }
}

}  // namespace
}  // namespace cairn::env

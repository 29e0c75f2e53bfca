#include "env/task_thread.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "base/latch.h"

namespace cairn::env {
namespace {

using testing::ElementsAre;

TEST(TaskThreadTest, RunsTasksInTheirOrderAndAllOfThemBeforeItEnds) {
  std::vector<int> ran;
  {
    TaskThread thread("tasks");
    for (int i = 0; i < 4; ++i) thread.Post([&ran, i] { ran.push_back(i); });
  }
  EXPECT_THAT(ran, ElementsAre(0, 1, 2, 3));
}

TEST(TaskThreadTest, TimersFireInTheOrderOfTheirDeadlinesUnlessTheyAreCancelled) {
  TaskThread thread("timers");
  std::vector<int> ran;
  base::Latch done(1);
  const auto cancelled = thread.PostAfter(1'000'000, [&] { ran.push_back(0); });
  thread.Cancel(cancelled);
  thread.PostAfter(3'000'000, [&] {
    ran.push_back(2);
    done.count_down();
  });
  thread.PostAfter(2'000'000, [&] { ran.push_back(1); });
  done.Wait();
  EXPECT_THAT(ran, ElementsAre(1, 2));
}

TEST(TaskThreadTest, ATaskLetsGoOfWhatItHeldWhenItHasRun) {
  TaskThread thread("holds");
  auto held = std::make_shared<int>(1);
  const std::weak_ptr<int> weak = held;
  thread.Post([held = std::move(held)] { EXPECT_EQ(*held, 1); });
  base::Latch done(1);
  thread.Post([&] {
    EXPECT_TRUE(weak.expired());
    done.count_down();
  });
  done.Wait();
}

// Its timers die with it, and may call back into it.
TEST(TaskThreadTest, TimersThatAreLeftAreDropped) {
  bool ran = false;
  {
    TaskThread thread("ends");
    thread.PostAfter(3'600'000'000'000, [&] { ran = true; });
  }
  EXPECT_FALSE(ran);
}

}  // namespace
}  // namespace cairn::env

#include "env/ownership.h"

#include <gtest/gtest.h>

#include <future>
#include <thread>

#include "env/event_loop.h"
#include "env/task_thread.h"
#include "env/worker_pool.h"

namespace cairn::env {
namespace {

bool TaskMayActFor(Executor& runner, const Executor& owner) {
  std::packaged_task<bool()> ask([&owner] { return MayActFor(owner); });
  std::future<bool> answer = ask.get_future();
  runner.Post(std::move(ask));
  return answer.get();
}

TEST(OwnershipTest, OnlyTheTasksOfAnExecutorActForIt) {
  EventLoop loop("loop");
  EventLoop other_loop("other");
  TaskThread thread("thread");
  TaskThread other_thread("other");

  EXPECT_TRUE(TaskMayActFor(loop, loop));
  EXPECT_TRUE(TaskMayActFor(thread, thread));
  EXPECT_FALSE(TaskMayActFor(other_loop, loop));
  EXPECT_FALSE(TaskMayActFor(other_thread, thread));
  EXPECT_FALSE(TaskMayActFor(thread, loop));
  EXPECT_FALSE(TaskMayActFor(loop, thread));
}

TEST(OwnershipTest, AWorkerActsForNoExecutor) {
  EventLoop loop("loop");
  std::promise<bool> may_act;
  WorkerPool pool("pool", 1, 1);
  ASSERT_TRUE(pool.Submit([&] { may_act.set_value(MayActFor(loop)); }));
  EXPECT_FALSE(may_act.get_future().get());
}

TEST(OwnershipTest, TheThreadThatStartsAndStopsANodeIsAccepted) {
  const EventLoop loop("loop");
  EXPECT_TRUE(MayActFor(loop));
}

TEST(OwnershipTest, ARelayedTaskActsForItsLoopAndNotForTheLenderOfTheThread) {
  struct Seen {
    bool is_borrowed;
    bool acts_for_shard;
    bool acts_for_lender;
  };
  EventLoop shard("shard", EventLoop::Lends::kAlways);
  EventLoop lender("lender", EventLoop::Lends::kAlways);

  // A thread is lent only after it has slept, so each attempt starts from a timer.
  constexpr int64_t kSleepNs = 1'000'000;
  Seen seen{};
  while (!seen.is_borrowed) {
    std::packaged_task<Seen(std::thread::id)> observe([&](std::thread::id relayed_by) {
      return Seen{relayed_by == std::this_thread::get_id(), MayActFor(shard), MayActFor(lender)};
    });
    std::future<Seen> result = observe.get_future();
    lender.PostAfter(kSleepNs, [&shard, task = std::move(observe)]() mutable {
      shard.Relay([run = std::move(task), id = std::this_thread::get_id()]() mutable { run(id); });
    });
    seen = result.get();
    ASSERT_TRUE(seen.acts_for_shard);
    ASSERT_FALSE(seen.acts_for_lender);
  }
}

class OwnershipDeathTest : public testing::Test {
 protected:
  void SetUp() override { GTEST_FLAG_SET(death_test_style, "threadsafe"); }

  static void Use(const void* object) { const ExclusiveUse use(object); }
  static void UseOnAnotherThread(const void* object) { std::thread(Use, object).join(); }
  static void UseInAnotherTask(const void* object) {
    const TaskMark mark;
    Use(object);
  }

  int object_ = 0;
  int other_object_ = 0;
};

TEST_F(OwnershipDeathTest, ACallFromAnotherExecutorAborts) {
  const auto call_from_another = [] {
    const EventLoop owner("owner");
    const TaskMark mark;
    CAIRN_DCHECK_ON(owner);
  };
  EXPECT_DEATH(call_from_another(), "the object belongs to this executor");
}

TEST_F(OwnershipDeathTest, AnObjectIsHandedOnOnlyAfterItsOutermostUse) {
  {
    const ExclusiveUse outer(&object_);
    Use(&object_);
    UseOnAnotherThread(&other_object_);
    EXPECT_DEATH(UseOnAnotherThread(&object_), "one task at a time");
    EXPECT_DEATH(UseInAnotherTask(&object_), "one task at a time");
  }
  UseOnAnotherThread(&object_);
  UseInAnotherTask(&object_);
}

}  // namespace
}  // namespace cairn::env

#include "env/event_loop.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>

#include <array>
#include <atomic>
#include <ctime>
#include <functional>
#include <future>
#include <limits>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "base/latch.h"
#include "env/posix.h"

namespace cairn::env {
namespace {

using testing::ElementsAre;

constexpr int64_t kMillisecond = 1'000'000;

// Runs `task` on the loop and waits for it.
void RunOn(EventLoop& loop, Executor::Task task) {
  base::Latch done(1);
  loop.Post([&] {
    task();
    done.count_down();
  });
  done.Wait();
}

TEST(EventLoopTest, RunsTasksOnItsOwnNamedThread) {
  EventLoop loop("a name of more than 15 characters");
  EXPECT_FALSE(loop.IsCurrent());
  RunOn(loop, [&] {
    EXPECT_TRUE(loop.IsCurrent());
    char name[16];
    ::pthread_getname_np(::pthread_self(), name, sizeof name);
    EXPECT_STREQ(name, "a name of more ");
  });
}

TEST(EventLoopTest, NeverRunsATaskInline) {
  EventLoop loop("test");
  std::vector<int> order;
  RunOn(loop, [&] {
    loop.Post([&] { order.push_back(2); });
    order.push_back(1);
  });
  RunOn(loop, [&] { order.push_back(3); });
  EXPECT_THAT(order, ElementsAre(1, 2, 3));
}

TEST(EventLoopTest, KeepsTheOrderOfEveryPoster) {
  constexpr int kPosters = 4;
  constexpr int kTasks = 20'000;
  EventLoop loop("test");
  std::vector<int> next(kPosters, 0);  // touched by the loop's thread only
  int out_of_order = 0;
  std::vector<std::thread> posters;
  for (int poster = 0; poster < kPosters; ++poster) {
    posters.emplace_back([&, poster] {
      for (int i = 0; i < kTasks; ++i) {
        loop.Post([&, poster, i] { out_of_order += next[poster]++ != i; });
      }
    });
  }
  for (std::thread& poster : posters) poster.join();
  RunOn(loop, [&] {
    EXPECT_EQ(out_of_order, 0);
    EXPECT_EQ(next, std::vector<int>(kPosters, kTasks));
  });
}

TEST(EventLoopTest, RunsWhatWasPostedBeforeItsEnd) {
  std::atomic<int> ran = 0;
  {
    EventLoop loop("test");
    for (int i = 0; i < 1000; ++i) loop.Post([&] { ++ran; });
  }
  EXPECT_EQ(ran, 1000);
}

// A task that reposts itself for ever must not keep the loop alive, and its destructor may post
// again.
TEST(EventLoopTest, EndsInSpiteOfTasksThatPostMore) {
  struct PostsWhenItDies {
    explicit PostsWhenItDies(EventLoop* l) : loop(l) {}
    ~PostsWhenItDies() {
      loop->Post([] {});
    }
    EventLoop* loop;
  };
  std::function<void()> again;  // outlives the loop, which calls it
  EventLoop loop("test");
  again = [&] { loop.Post([&] { again(); }); };
  RunOn(loop, [&] { again(); });
  auto posts = std::make_shared<PostsWhenItDies>(&loop);
  loop.PostAfter(3600'000 * kMillisecond, [posts = std::move(posts)] {});
}

TEST(EventLoopTest, TimersRunInTheOrderOfTheirDeadlines) {
  EventLoop loop("test");
  std::vector<int> order;
  base::Latch done(4);
  const auto record = [&](int n) {
    return [&, n] {
      order.push_back(n);
      done.count_down();
    };
  };
  RunOn(loop, [&] {
    loop.PostAfter(30 * kMillisecond, record(4));
    loop.PostAfter(10 * kMillisecond, record(2));
    loop.PostAfter(20 * kMillisecond, record(3));
    loop.PostAfter(0, record(1));
  });
  done.Wait();
  RunOn(loop, [&] { EXPECT_THAT(order, ElementsAre(1, 2, 3, 4)); });
}

TEST(EventLoopTest, ATimerNeverRunsEarly) {
  EventLoop loop("test");
  const int64_t start_ns = SystemClock().MonotonicNs();
  int64_t ran_ns = 0;
  base::Latch done(1);
  loop.PostAfter(20 * kMillisecond, [&] {
    ran_ns = SystemClock().MonotonicNs();
    done.count_down();
  });
  done.Wait();
  EXPECT_GE(ran_ns - start_ns, 20 * kMillisecond);
}

TEST(EventLoopTest, AnEarlierTimerOvertakesOneThatWasSet) {
  EventLoop loop("test");
  loop.PostAfter(3600'000 * kMillisecond, [] { ADD_FAILURE() << "an hour has not passed"; });
  base::Latch done(1);
  loop.PostAfter(1 * kMillisecond, [&] { done.count_down(); });
  done.Wait();
}

TEST(EventLoopTest, ATimerMayBeAsFarAwayAsTimeGoes) {
  EventLoop loop("test");
  loop.PostAfter(std::numeric_limits<int64_t>::max(), [] { ADD_FAILURE(); });
  RunOn(loop, [] {});
}

TEST(EventLoopTest, ACancelledTimerDoesNotRun) {
  EventLoop loop("test");
  base::Latch done(1);
  RunOn(loop, [&] {
    loop.Cancel(
        loop.PostAfter(1 * kMillisecond, [] { ADD_FAILURE() << "cancelled before its time"; }));
    loop.PostAfter(2 * kMillisecond, [&] { done.count_down(); });
    loop.Cancel(12345);  // never given out
  });
  done.Wait();
}

TEST(EventLoopTest, ATimerMayCancelTheNextOneThatIsDue) {
  EventLoop loop("test");
  base::Latch done(1);
  Executor::TimerId victim = 0;
  RunOn(loop, [&] {
    loop.PostAfter(0, [&] { loop.Cancel(victim); });
    victim = loop.PostAfter(0, [] { ADD_FAILURE() << "cancelled by the one before"; });
    loop.PostAfter(1 * kMillisecond, [&] { done.count_down(); });
  });
  done.Wait();
}

TEST(EventLoopTest, DropsWaitingTimersAtItsEnd) {
  auto held = std::make_shared<int>();
  const std::weak_ptr<int> watch = held;
  {
    EventLoop loop("test");
    loop.PostAfter(3600'000 * kMillisecond, [held = std::move(held)] { ADD_FAILURE(); });
    EXPECT_FALSE(watch.expired());
  }
  EXPECT_TRUE(watch.expired());
}

TEST(EventLoopTest, SleepsWhileThereIsNothingToDo) {
  EventLoop loop("test");
  clockid_t cpu_clock;
  RunOn(loop, [&] { ASSERT_EQ(::pthread_getcpuclockid(::pthread_self(), &cpu_clock), 0); });
  const auto cpu_ns = [&] {
    timespec used;
    ::clock_gettime(cpu_clock, &used);
    return used.tv_sec * 1'000'000'000 + used.tv_nsec;
  };
  const int64_t before_ns = cpu_ns();
  base::Latch done(1);
  loop.PostAfter(200 * kMillisecond, [&] { done.count_down(); });
  done.Wait();
  EXPECT_LT(cpu_ns() - before_ns, 10 * kMillisecond);
}

// Relays from `from` to `to` until a task runs on the thread of `from`: `to` may not be idle yet.
bool BorrowsThread(EventLoop& from, EventLoop& to, int tries) {
  for (int i = 0; i < tries; ++i) {
    std::promise<bool> borrowed;
    from.Post([&] {
      to.Relay([&, lender = std::this_thread::get_id()] {
        EXPECT_TRUE(to.IsCurrent());
        EXPECT_FALSE(from.IsCurrent());
        borrowed.set_value(std::this_thread::get_id() == lender);
      });
    });
    if (borrowed.get_future().get()) return true;
    std::this_thread::yield();
  }
  return false;
}

TEST(EventLoopTest, AnIdleLoopRunsARelayedTaskOnTheThreadThatRelaysIt) {
  EventLoop shard("shard", EventLoop::Lends::kAlways);
  EventLoop connection("connection", EventLoop::Lends::kAlways);
  EXPECT_TRUE(BorrowsThread(connection, shard, 1'000'000));
}

TEST(EventLoopTest, ALoopThatDoesNotLendKeepsItsThread) {
  EventLoop shard("shard", EventLoop::Lends::kAlways);
  EventLoop other("other");
  EXPECT_FALSE(BorrowsThread(other, shard, 200));
}

TEST(EventLoopTest, ManyRelayedTasksWakeTheirOwnThread) {
  constexpr int kTasks = 16;
  EventLoop connection("connection", EventLoop::Lends::kAlways);
  EventLoop disk("disk", EventLoop::Lends::kAfterLastTask);
  for (int i = 0; i < 200; ++i) {
    int borrowed = 0;
    RunOn(disk, [&] {
      for (int task = 0; task < kTasks; ++task) {
        connection.Relay([&, lender = std::this_thread::get_id()] {
          if (std::this_thread::get_id() == lender) ++borrowed;
        });
      }
    });
    RunOn(disk, [] {});  // the disk's thread has had its chance to run them
    RunOn(connection, [] {});
    ASSERT_LT(borrowed, kTasks);
  }
}

TEST(EventLoopTest, ARelayDoesNotWaitForABusyLoop) {
  base::Latch began(1);
  base::Latch may_end(1);
  base::Latch ran(1);
  EventLoop busy("busy", EventLoop::Lends::kAlways);
  EventLoop connection("connection", EventLoop::Lends::kAlways);
  busy.Post([&] {
    began.count_down();
    may_end.Wait();
  });
  began.Wait();
  RunOn(connection, [&] { busy.Relay([&] { ran.count_down(); }); });
  RunOn(connection, [] {});
  EXPECT_FALSE(ran.try_wait());
  may_end.count_down();
  ran.Wait();
}

// The vectors have no lock: ThreadSanitizer sees when two threads run one loop's tasks at once.
TEST(EventLoopTest, RelayedAndPostedTasksKeepTheirOrderAndNeverOverlap) {
  constexpr int kTasks = 2'000;
  std::vector<std::pair<int, int>> seen;
  base::Latch done(2 * int64_t{kTasks});
  EventLoop shard("shard", EventLoop::Lends::kAlways);
  EventLoop first("first", EventLoop::Lends::kAlways);
  EventLoop second("second", EventLoop::Lends::kAlways);
  for (int i = 0; i < kTasks; ++i) {
    for (const int sender : {0, 1}) {
      RunOn(sender == 0 ? first : second, [&, sender, i] {
        auto task = [&, sender, i] {
          seen.emplace_back(sender, i);
          done.count_down();
        };
        i % 3 == 0 ? shard.Post(task) : shard.Relay(task);
      });
    }
  }
  done.Wait();
  std::array<int, 2> next = {};
  for (const auto& [sender, number] : seen)
    ASSERT_EQ(number, next.at(static_cast<size_t>(sender))++);
}

}  // namespace
}  // namespace cairn::env

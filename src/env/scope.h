// Callbacks that run on an executor, and end with their owner.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include "env/executor.h"

namespace cairn::env {

// Returns a callback to be called once, on any thread. It posts `task(arguments...)` to `executor`.
template <typename Task>
auto On(Executor& executor, Task task) {
  return [&executor, task = std::move(task)](auto... arguments) mutable {
    executor.Post([posted = std::move(task), ... values = std::move(arguments)]() mutable {
      posted(std::move(values)...);
    });
  };
}

struct Polling {
  int64_t interval_ns;
  // Counted in intervals, so a paused process does not time out.
  int64_t timeout_ns;
};

// Checks `condition` now and then after each interval. `done` gets true when it holds, or false
// after the timeout. Call it on `executor`.
inline void WaitUntil(Executor& executor, Polling polling, absl::AnyInvocable<bool()> condition,
                      absl::AnyInvocable<void(bool holds)> done) {
  const bool holds = condition();
  if (holds || polling.timeout_ns <= 0) return done(holds);
  polling.timeout_ns -= polling.interval_ns;
  executor.PostAfter(polling.interval_ns, [&executor, polling, check = std::move(condition),
                                           then = std::move(done)]() mutable {
    WaitUntil(executor, polling, std::move(check), std::move(then));
  });
}

// Scope: the lifetime of an object's callbacks. A task that was given to the scope is dropped once
// the scope is stopped or destroyed, so it may capture the owner's `this`.
//
// Thread-safe. After a Stop from another thread, one task may still be running on the executor.
class Scope {
 public:
  // `executor` outlives the callbacks that Bind returns.
  explicit Scope(Executor& executor) : executor_(executor) {}
  ~Scope() { Stop(); }
  Scope(const Scope&) = delete;
  Scope& operator=(const Scope&) = delete;

  void Stop() { *stopped_ = true; }
  bool stopped() const { return *stopped_; }
  // For tasks that must answer their caller even after the owner is gone.
  std::shared_ptr<const std::atomic<bool>> stop_flag() const { return stopped_; }
  Executor& executor() const { return executor_; }

  // Wraps a callback that already runs on the executor.
  template <typename Task>
  auto Guard(Task task) const {
    return [flag = stopped_, task = std::move(task)](auto&&... arguments) mutable {
      if (!*flag) task(std::forward<decltype(arguments)>(arguments)...);
    };
  }
  // Wraps a callback that is called once, on any thread.
  template <typename Task>
  auto Bind(Task task) const {
    return On(executor_, Guard(std::move(task)));
  }

  void Post(Executor::Task task) const { executor_.Post(Guard(std::move(task))); }
  Executor::TimerId After(int64_t delay_ns, Executor::Task task) const {
    return executor_.PostAfter(delay_ns, Guard(std::move(task)));
  }
  // Runs `task` after each interval, until it returns false.
  void Every(int64_t interval_ns, absl::AnyInvocable<bool()> task) const {
    After(interval_ns, [this, interval_ns, flag = stopped_, tick = std::move(task)]() mutable {
      if (tick() && !*flag) Every(interval_ns, std::move(tick));
    });
  }
  // As env::WaitUntil.
  void WaitUntil(Polling polling, absl::AnyInvocable<bool()> condition,
                 absl::AnyInvocable<void(bool holds)> done) const {
    env::WaitUntil(
        executor_, polling,
        [flag = stopped_, check = std::move(condition)]() mutable { return *flag || check(); },
        Guard(std::move(done)));
  }

 private:
  Executor& executor_;
  // Shared with the tasks.
  const std::shared_ptr<std::atomic<bool>> stopped_ = std::make_shared<std::atomic<bool>>(false);
};

}  // namespace cairn::env

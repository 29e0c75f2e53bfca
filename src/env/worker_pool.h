// Workers run jobs that block or compute for long, so that loops never do.
#pragma once

#include <deque>
#include <string>
#include <thread>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/mutex.h"
#include "env/executor.h"

namespace cairn::env {

// Thread-safe. Jobs run in the order they came.
class Workers {
 public:
  using Job = absl::AnyInvocable<void()>;

  virtual ~Workers() = default;

  // False, without keeping the job, when there is no room for it.
  [[nodiscard]] virtual bool Submit(Job job) = 0;
};

// An executor whose tasks may block, as workers. It has room for every job.
class ExecutorWorkers final : public Workers {
 public:
  explicit ExecutorWorkers(Executor& executor) : executor_(executor) {}

  [[nodiscard]] bool Submit(Job job) override {
    executor_.Post(std::move(job));
    return true;
  }

 private:
  Executor& executor_;
};

// Each job runs on any free thread.
class WorkerPool final : public Workers {
 public:
  // The threads are named `thread_name` (15 characters are shown).
  WorkerPool(const std::string& thread_name, size_t threads, size_t max_queued);
  // As Stop.
  ~WorkerPool() override;

  // Runs the queued jobs, and joins the threads. Do not call it from a worker. Idempotent.
  void Stop();

  // False when max_queued jobs are waiting, or after Stop.
  [[nodiscard]] bool Submit(Job job) override;

 private:
  void Run();

  const size_t max_queued_;
  base::Mutex mutex_;
  base::CondVar work_;
  std::deque<Job> jobs_ CAIRN_GUARDED_BY(mutex_);
  bool ending_ CAIRN_GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};

}  // namespace cairn::env

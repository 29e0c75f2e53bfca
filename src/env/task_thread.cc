#include "env/task_thread.h"

#include <pthread.h>

#include <chrono>
#include <utility>

#include "base/check.h"
#include "env/ownership.h"
#include "env/posix.h"

namespace cairn::env {

TaskThread::TaskThread(std::string name) : thread_([this, name = std::move(name)] { Run(name); }) {}

TaskThread::~TaskThread() {
  CAIRN_CHECK(std::this_thread::get_id() != thread_.get_id(), "a thread cannot wait for itself");
  {
    base::MutexLock lock(mutex_);
    ending_ = true;
  }
  changed_.NotifyOne();
  thread_.join();
}

void TaskThread::Post(Task task) {
  {
    base::MutexLock lock(mutex_);
    tasks_.push_back(std::move(task));
  }
  changed_.NotifyOne();
}

Executor::TimerId TaskThread::PostAfter(int64_t delay_ns, Task task) {
  const int64_t deadline_ns = DeadlineAfter(SystemClock().MonotonicNs(), delay_ns);
  TimerId id;
  {
    base::MutexLock lock(mutex_);
    id = timers_.Add(deadline_ns, std::move(task));
  }
  changed_.NotifyOne();
  return id;
}

void TaskThread::Cancel(TimerId timer) {
  Task dropped;  // destroyed outside the lock
  base::MutexLock lock(mutex_);
  dropped = timers_.Cancel(timer);
}

void TaskThread::Run(const std::string& name) {
  const TaskMark mark(*this);
  ::pthread_setname_np(::pthread_self(), name.substr(0, 15).c_str());
  while (Task task = Next()) task();
}

Executor::Task TaskThread::Next() {
  base::MutexLock lock(mutex_);
  while (true) {
    const int64_t now_ns = SystemClock().MonotonicNs();
    if (Task due = timers_.TakeDue(now_ns)) return due;
    if (!tasks_.empty()) {
      Task task = std::move(tasks_.front());
      tasks_.pop_front();
      return task;
    }
    if (ending_) return nullptr;
    if (const auto next = timers_.next_deadline_ns()) {
      changed_.WaitFor(mutex_, std::chrono::nanoseconds(*next - now_ns));
    } else {
      changed_.Wait(mutex_);
    }
  }
}

}  // namespace cairn::env

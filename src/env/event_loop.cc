#include "env/event_loop.h"

#include <pthread.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/mutex.h"
#include "env/asio_datagram.h"
#include "env/asio_network.h"
#include "env/loop_turn.h"
#include "env/ownership.h"
#include "env/posix.h"
#include "env/timer_queue.h"

namespace cairn::env {

namespace asio = boost::asio;

namespace {

// After a burst the task queue gives its memory back down to this many tasks (256 KiB).
constexpr size_t kKeptTaskCapacity = 8192;

// How often a thread takes the tasks of one loop before sockets have their turn, and through how
// many loops it follows relayed tasks. The way of an append has up to four rounds and two loops.
constexpr int kMaxRounds = 8;
constexpr int kMaxHops = 4;
// Thousands of timers may be due at once. Sockets and tasks have their turn after so many.
constexpr int kMaxTimersPerTurn = 256;
// More waiting tasks are worth a wake-up: they would keep the lending thread from its own work,
// such as the disk's next sync.
constexpr size_t kMaxBorrowedTasks = 4;
// A thread works for other loops no longer than it has slept, so a busy node uses all its cores.
// A shorter pause is no sleep, and longer ones do not add up beyond the second limit.
constexpr int64_t kLeastSleepNs = 10'000;
constexpr int64_t kMaxSpareNs = 1'000'000;

}  // namespace

// Tasks do not pass through Asio one by one: they gather in a vector, and only the first task wakes
// the thread, which takes them all. A Post to a busy loop is a lock and a push_back.
class EventLoop::Impl {
 public:
  Impl(EventLoop& owner, const std::string& thread_name, Lends lends)
      : owner_(owner),
        lends_(lends),
        io_(1),
        work_(io_.get_executor()),
        alarm_(io_),
        thread_([this, thread_name] {
          ::pthread_setname_np(::pthread_self(), thread_name.substr(0, 15).c_str());
          Run();
        }) {}

  ~Impl() {
    CAIRN_CHECK(!IsCurrent() && home != this, "a loop cannot wait for its own end");
    Post([this] {
      stopping_ = true;
      // Queue behind the callbacks of sockets that earlier tasks have closed, so that these still
      // run.
      asio::post(io_, [this] { io_.stop(); });
    });
    thread_.join();
    base::MutexLock lock(mutex_);
    while (claims_ > 0) released_.Wait(mutex_);
  }

  void Post(Task task) {
    bool wake;
    {
      base::MutexLock lock(mutex_);
      tasks_.push_back(std::move(task));
      if (current != this) has_foreign_task_ = true;
      wake = !std::exchange(awake_, true);
    }
    if (wake) Wake();
  }

  void Relay(Task task) {
    if (current == this) {
      runs_again_ = true;
      return Post(std::move(task));
    }
    const bool lends =
        current != nullptr && home != this && home->lends_ != Lends::kNever && home->spare_ns_ > 0;
    if (!lends) return Post(std::move(task));
    const bool known = std::ranges::find(home->relayed_, this) != home->relayed_.end();
    base::MutexLock lock(mutex_);
    tasks_.push_back(std::move(task));
    // The loop stays asleep. A Post may wake it meanwhile; then it runs this task, too.
    if (awake_ || known) return;
    ++claims_;
    home->relayed_.push_back(this);
  }

  TimerId PostAfter(int64_t delay_ns, Task task) {
    const int64_t deadline_ns = DeadlineAfter(SystemClock().MonotonicNs(), delay_ns);
    bool wake = false;
    TimerId id;
    {
      base::MutexLock lock(mutex_);
      const std::optional<int64_t> next = timers_.next_deadline_ns();
      id = timers_.Add(deadline_ns, std::move(task));
      if (!next || deadline_ns < *next) {
        alarm_is_late_ = true;
        wake = !std::exchange(awake_, true);
      }
    }
    if (wake) Wake();
    return id;
  }

  void Cancel(TimerId timer) {
    Task dropped;  // destroyed outside the lock
    base::MutexLock lock(mutex_);
    dropped = timers_.Cancel(timer);
  }

  bool IsCurrent() const { return current == this; }

  // ---- of LoopTurn, on a loop's own thread ----

  static void BeginTurn() {
    home->turn_.lock();
    current = home;
    if (home->lends_ == Lends::kNever) return;
    const int64_t slept_ns = SystemClock().MonotonicNs() - home->turn_ended_ns_;
    if (slept_ns < kLeastSleepNs) return;
    home->spare_ns_ = std::min(home->spare_ns_ + slept_ns, kMaxSpareNs);
  }

  static void EndTurn() {
    current = nullptr;
    home->turn_.unlock();
    if (home->lends_ != Lends::kNever) home->RunRelayed();
  }

  static Executor* Borrowed() {
    return current != nullptr && current != home ? &current->owner_ : nullptr;
  }

  asio::io_context& io() { return io_; }

 private:
  void Wake() {
    asio::post(io_, InTurn([this] { RunTasks(); }));
  }

  void Run() {
    const TaskMark mark;
    home = this;
    io_.run();
    const std::lock_guard turn(turn_);
    current = this;
    spare_ns_ = 0;
    running_.clear();
    // Remaining tasks are destroyed on the loop's thread. Their destructors may post more tasks.
    std::vector<Task> tasks;
    std::optional<TimerQueue> timers;
    do {
      tasks.clear();
      timers.emplace();
      base::MutexLock lock(mutex_);
      awake_ = true;  // the thread cannot be woken any more
      tasks.swap(tasks_);
      std::swap(*timers, timers_);
    } while (!tasks.empty() || timers->next_deadline_ns());
  }

  // In the turn. Runs the tasks posted so far, and those that they relay to this loop; tasks that
  // they post wait until sockets and timers have been served. A thread that has borrowed the turn
  // runs all of these, but none that was posted from elsewhere: such a task may take long.
  void RunTasks() {
    if (stopping_) return;
    const bool borrowed = home != this;
    for (int round = 0; round < kMaxRounds; ++round) {
      {
        base::MutexLock lock(mutex_);
        if (borrowed && has_foreign_task_) break;
        has_foreign_task_ = false;
        running_.swap(tasks_);
      }
      if (running_.empty()) break;
      runs_again_ = borrowed;
      for (Task& task : running_) {
        if (lends_ == Lends::kAfterLastTask && !borrowed) WakeRelayed(0);
        task();
        task = nullptr;  // frees the task's captures before the next task runs
        if (stopping_) return;
      }
      running_.clear();
      if (!runs_again_) break;
    }
    if (running_.capacity() > kKeptTaskCapacity) std::vector<Task>().swap(running_);
    SetAlarm();
    {
      base::MutexLock lock(mutex_);
      awake_ = !tasks_.empty() || alarm_is_late_;
      if (!awake_) return;
    }
    Wake();
  }

  // ---- lending the thread ----

  // Follows the relayed tasks from loop to loop. If there are several loops, it takes the first.
  void RunRelayed() {
    const int64_t began_ns = turn_ended_ns_ = SystemClock().MonotonicNs();
    if (relayed_.empty()) return;
    for (int hop = 0; hop < kMaxHops && !relayed_.empty(); ++hop) {
      WakeRelayed(1);
      Impl* const next = relayed_.front();
      relayed_.clear();
      next->TakeClaim(/*may_borrow=*/true);
    }
    WakeRelayed(0);
    turn_ended_ns_ = SystemClock().MonotonicNs();
    spare_ns_ = std::max(spare_ns_ - (turn_ended_ns_ - began_ns), -kMaxSpareNs);
  }

  // Leaves the relayed tasks to their own threads, except those of the first `kept` loops.
  void WakeRelayed(size_t kept) {
    while (relayed_.size() > kept) {
      relayed_.back()->TakeClaim(/*may_borrow=*/false);
      relayed_.pop_back();
    }
  }

  // On the thread that has relayed a task to this loop.
  void TakeClaim(bool may_borrow) {
    bool waits;
    {
      base::MutexLock lock(mutex_);
      waits = !tasks_.empty() && !std::exchange(awake_, true);
      if (tasks_.size() > kMaxBorrowedTasks) may_borrow = false;
    }
    if (waits && may_borrow && turn_.try_lock()) {
      current = this;
      RunTasks();
      current = nullptr;
      turn_.unlock();
    } else if (waits) {
      Wake();
    }
    base::MutexLock lock(mutex_);
    if (--claims_ == 0) released_.NotifyAll();
  }

  // ---- timers ----

  void RunTimers() {
    const int64_t now_ns = SystemClock().MonotonicNs();
    for (int count = 0; !stopping_; ++count) {
      Task task;
      {
        base::MutexLock lock(mutex_);
        if (count < kMaxTimersPerTurn) task = timers_.TakeDue(now_ns);
        if (!task) alarm_is_late_ = true;  // the next timer, if any, needs the alarm
      }
      if (!task) break;
      if (lends_ == Lends::kAfterLastTask) WakeRelayed(0);
      task();
    }
    SetAlarm();
  }

  // Sets the one Asio timer to the earliest deadline, when that has changed.
  void SetAlarm() {
    std::optional<int64_t> next;
    {
      base::MutexLock lock(mutex_);
      if (!std::exchange(alarm_is_late_, false)) return;
      next = timers_.next_deadline_ns();
    }
    if (!next) return;
    // SystemClock's monotonic clock and steady_clock are both CLOCK_MONOTONIC.
    alarm_.expires_at(std::chrono::steady_clock::time_point(std::chrono::nanoseconds(*next)));
    alarm_.async_wait([this](const boost::system::error_code& replaced) {
      if (replaced) return;
      const LoopTurn turn;
      RunTimers();
    });
  }

  static inline thread_local Impl* home = nullptr;     // the loop that started this thread
  static inline thread_local Impl* current = nullptr;  // the loop whose turn this thread has

  EventLoop& owner_;
  const Lends lends_;

  base::Mutex mutex_;
  std::vector<Task> tasks_ CAIRN_GUARDED_BY(mutex_);
  TimerQueue timers_ CAIRN_GUARDED_BY(mutex_);
  bool awake_ CAIRN_GUARDED_BY(mutex_) = false;             // RunTasks is queued or running
  bool has_foreign_task_ CAIRN_GUARDED_BY(mutex_) = false;  // posted from outside of the turn
  bool alarm_is_late_ CAIRN_GUARDED_BY(mutex_) = false;
  int claims_ CAIRN_GUARDED_BY(mutex_) = 0;  // threads that have this loop in their relayed_
  base::CondVar released_;

  // Used only by the loop's own thread.
  std::vector<Impl*> relayed_;  // idle loops that were given a task, and not woken
  int64_t spare_ns_ = 0;        // how long this thread may work for them
  int64_t turn_ended_ns_ = 0;

  std::mutex turn_;  // guards the rest, and the loop's sockets
  std::vector<Task> running_;
  bool runs_again_ = false;
  bool stopping_ = false;
  asio::io_context io_;
  asio::executor_work_guard<asio::io_context::executor_type>
      work_;  // keeps an idle loop from ending
  asio::steady_timer alarm_;
  std::thread thread_;
};

LoopTurn::LoopTurn() { EventLoop::Impl::BeginTurn(); }
LoopTurn::~LoopTurn() { EventLoop::Impl::EndTurn(); }
Executor* LoopTurn::Borrowed() { return EventLoop::Impl::Borrowed(); }

EventLoop::EventLoop(const std::string& thread_name, Lends lends)
    : impl_(std::make_unique<Impl>(*this, thread_name, lends)) {}
EventLoop::~EventLoop() = default;

void EventLoop::Post(Task task) { impl_->Post(std::move(task)); }
void EventLoop::Relay(Task task) { impl_->Relay(std::move(task)); }
Executor::TimerId EventLoop::PostAfter(int64_t delay_ns, Task task) {
  return impl_->PostAfter(delay_ns, std::move(task));
}
void EventLoop::Cancel(TimerId timer) { impl_->Cancel(timer); }
bool EventLoop::IsCurrent() const { return impl_->IsCurrent(); }

absl::StatusOr<std::unique_ptr<Listener>> EventLoop::Listen(const std::string& address) {
  return AsioListen(impl_->io(), address);
}
absl::StatusOr<std::unique_ptr<Connection>> EventLoop::Adopt(int descriptor,
                                                             std::string peer_address) {
  return AsioAdopt(impl_->io(), descriptor, std::move(peer_address));
}
void EventLoop::Connect(const std::string& address, ConnectCallback done) {
  AsioConnect(impl_->io(), address, std::move(done));
}
absl::StatusOr<std::unique_ptr<DatagramSocket>> EventLoop::BindDatagram(
    const std::string& address) {
  return AsioBindDatagram(impl_->io(), address);
}

}  // namespace cairn::env

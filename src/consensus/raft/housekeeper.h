// Housekeeper: runs a shard's slow work on logs beside the group commit (docs/adr/0068).
//
// A log has one writer at a time. The housekeeper holds a log from the moment that a thread is
// reserved for it, and starts when the group commit has finished with it. A log whose jobs only
// wait for a thread is not held, so its appends overtake them.
//
// Belongs to the shard's loop thread, where all callbacks run.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <span>
#include <vector>

#include "absl/container/node_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"

namespace cairn::log {
class Log;
}  // namespace cairn::log

namespace cairn::consensus {

class Housekeeper {
 public:
  struct Job {
    absl::AnyInvocable<absl::Status()> work = nullptr;  // null: a checkpoint, batched with others
    absl::AnyInvocable<void(absl::Status)> done;
    bool is_urgent = false;  // its log gets a thread ahead of the other logs
    bool overtakes = false;  // the earlier jobs of its log
  };
  struct Hooks {
    std::function<bool(const log::Log&)> is_committing;
    // After the `done` of their jobs, and before their next jobs start.
    std::function<void(std::span<const std::shared_ptr<log::Log>>)> on_returned;
    std::function<void()> on_free;  // after that, when the thread is free or has its next job
  };

  // All references outlive the housekeeper and what it has posted. `threads` is not empty.
  Housekeeper(env::FileSystem& fs, const env::Clock& clock, env::Executor& loop,
              std::span<env::Executor* const> threads, Hooks hooks);

  void Add(const std::shared_ptr<log::Log>& log, Job job);
  // Starts what can start. Call it after Add, and when logs have stopped committing.
  void Dispatch();
  // Destroys the jobs that have not started. The executors have stopped.
  void DropWaiting();

  bool Holds(const log::Log& log) const;
  bool idle() const { return queues_.empty(); }
  size_t waiting_logs() const { return urgent_.size() + background_.size(); }
  // When the work that `log` waits for last advanced, on the monotonic clock.
  int64_t ProgressMs(const log::Log& log) const;

 private:
  struct Queue;
  using Line = std::list<Queue*>;
  struct Worker {
    env::Executor* thread = nullptr;
    std::vector<std::shared_ptr<log::Log>> logs;  // empty: it is free
    std::vector<Job> jobs;                        // one for each log, until they start
    bool is_background = false;
    int64_t started_ms = 0;
    std::atomic<bool> works{false};
  };
  struct Queue {
    std::shared_ptr<log::Log> log;
    std::list<Job> jobs;
    size_t urgent_jobs = 0;
    const Worker* worker = nullptr;
    Line* line = nullptr;  // null while it has a worker
    Line::iterator place;
  };

  int64_t NowMs() const { return clock_.MonotonicNs() / 1'000'000; }
  void LineUp(Queue& queue);
  Line* NextLine();
  void Reserve(Worker& worker, Line& line);
  void Start(Worker& worker);
  void Finish(Worker& worker, std::vector<Job> jobs, std::vector<absl::Status> results);

  env::FileSystem& fs_;
  const env::Clock& clock_;
  env::Executor& loop_;
  const Hooks hooks_;
  std::vector<Worker> workers_;
  size_t background_workers_ = 0;
  absl::node_hash_map<const log::Log*, Queue> queues_;  // of the logs that have jobs
  Line urgent_;
  Line background_;
  int64_t backlog_since_ms_ = 0;  // when background_ was last empty
};

}  // namespace cairn::consensus

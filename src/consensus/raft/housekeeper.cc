#include "consensus/raft/housekeeper.h"

#include <algorithm>
#include <utility>

#include "env/ownership.h"
#include "log/log_syncer.h"

namespace cairn::consensus {
namespace {

// Each log's writes wait for the syncs of the whole batch.
constexpr size_t kCheckpointsPerBatch = 16;
// Background jobs use one thread, which leaves the disk's IOPS to commits. When their backlog has
// lasted this long, they take all threads but one until it is gone.
constexpr int64_t kBacklogPatienceMs = 20'000;

}  // namespace

Housekeeper::Housekeeper(env::FileSystem& fs, const env::Clock& clock, env::Executor& loop,
                         std::span<env::Executor* const> threads, Hooks hooks)
    : fs_(fs), clock_(clock), loop_(loop), hooks_(std::move(hooks)), workers_(threads.size()) {
  for (size_t i = 0; i < threads.size(); ++i) workers_[i].thread = threads[i];
}

void Housekeeper::Add(const std::shared_ptr<log::Log>& log, Job job) {
  CAIRN_DCHECK_ON(loop_);
  Queue& queue = queues_[log.get()];
  queue.log = log;
  if (job.is_urgent) ++queue.urgent_jobs;
  const auto place = job.overtakes ? queue.jobs.begin() : queue.jobs.end();
  queue.jobs.insert(place, std::move(job));
  if (queue.worker == nullptr) LineUp(queue);
}

void Housekeeper::LineUp(Queue& queue) {
  Line& line = queue.urgent_jobs > 0 ? urgent_ : background_;
  if (queue.line == &line) return;
  if (queue.line != nullptr) queue.line->erase(queue.place);
  queue.line = &line;
  if (background_.empty()) backlog_since_ms_ = NowMs();
  queue.place = line.insert(line.end(), &queue);
}

// With several threads, each line is sure of one.
Housekeeper::Line* Housekeeper::NextLine() {
  if (background_.empty()) return urgent_.empty() ? nullptr : &urgent_;
  if (workers_.size() == 1) return urgent_.empty() ? &background_ : &urgent_;
  const bool is_late = NowMs() - backlog_since_ms_ >= kBacklogPatienceMs;
  if (background_workers_ < (is_late ? workers_.size() - 1 : 1)) return &background_;
  return urgent_.empty() ? nullptr : &urgent_;
}

void Housekeeper::Dispatch() {
  CAIRN_DCHECK_ON(loop_);
  if (idle()) return;
  const auto is_committing = [this](const auto& log) { return hooks_.is_committing(*log); };
  for (Worker& worker : workers_) {
    if (Line* const line = worker.logs.empty() ? NextLine() : nullptr) Reserve(worker, *line);
    if (!worker.jobs.empty() && std::ranges::none_of(worker.logs, is_committing)) Start(worker);
  }
}

void Housekeeper::Reserve(Worker& worker, Line& line) {
  worker.is_background = &line == &background_;
  if (worker.is_background) ++background_workers_;
  const auto has_checkpoint = [&line] { return !line.empty() && !line.front()->jobs.front().work; };
  const size_t limit = has_checkpoint() ? kCheckpointsPerBatch : 1;
  while (worker.jobs.empty() || (worker.jobs.size() < limit && has_checkpoint())) {
    Queue& queue = *line.front();
    line.pop_front();
    queue.line = nullptr;
    queue.worker = &worker;
    if (queue.jobs.front().is_urgent) --queue.urgent_jobs;
    worker.logs.push_back(queue.log);
    worker.jobs.push_back(std::move(queue.jobs.front()));
    queue.jobs.pop_front();
  }
}

void Housekeeper::Start(Worker& worker) {
  worker.started_ms = NowMs();
  worker.works = true;
  worker.thread->Post([this, &worker, jobs = std::exchange(worker.jobs, {})]() mutable {
    auto work = std::exchange(jobs.front().work, nullptr);
    std::vector<absl::Status> results =
        work ? std::vector<absl::Status>{work()} : log::LogSyncer::Checkpoint(fs_, worker.logs);
    work = nullptr;  // it may hold the last reference to a large, removed file
    worker.works = false;
    loop_.Post([this, &worker, ended = std::move(jobs), all = std::move(results)]() mutable {
      Finish(worker, std::move(ended), std::move(all));
    });
  });
}

void Housekeeper::Finish(Worker& worker, std::vector<Job> jobs, std::vector<absl::Status> results) {
  CAIRN_DCHECK_ON(loop_);
  for (size_t i = 0; i < jobs.size(); ++i) jobs[i].done(std::move(results[i]));
  hooks_.on_returned(worker.logs);
  if (worker.is_background) --background_workers_;
  for (const auto& log : std::exchange(worker.logs, {})) {
    Queue& queue = queues_.at(log.get());
    queue.worker = nullptr;
    if (queue.jobs.empty()) {
      queues_.erase(log.get());
    } else {
      LineUp(queue);
    }
  }
  Dispatch();
  hooks_.on_free();
}

void Housekeeper::DropWaiting() {
  urgent_.clear();
  background_.clear();
  const auto dropped = std::exchange(queues_, {});
  for (Worker& worker : workers_) worker.jobs.clear();
}

bool Housekeeper::Holds(const log::Log& log) const {
  const auto found = queues_.find(&log);
  return found != queues_.end() && found->second.worker != nullptr;
}

int64_t Housekeeper::ProgressMs(const log::Log& log) const {
  const auto found = queues_.find(&log);
  const Worker* const own = found == queues_.end() ? nullptr : found->second.worker;
  int64_t latest_ms = 0;
  for (const Worker& worker : workers_) {
    if (own == nullptr || own == &worker)
      latest_ms = std::max(latest_ms, worker.works ? worker.started_ms : NowMs());
  }
  return latest_ms;
}

}  // namespace cairn::consensus

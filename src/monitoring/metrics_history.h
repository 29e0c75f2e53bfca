// MetricsHistory: what a node's metrics were in the last hour, minute by minute, for the charts of
// the console: who opens it in an outage wants to see how that began.
//
// Counters are kept as they were, summed over partitions; the page makes rates of them. An hour
// takes some 200 KB of memory.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "base/mutex.h"
#include "env/clock.h"
#include "env/executor.h"
#include "telemetry/registry.h"

namespace cairn::monitoring {

// Begins the question for it among the names of an inquiry.
inline constexpr std::string_view kHistoryQuestion = "history:";

class MetricsHistory {
 public:
  static constexpr int64_t kEveryMs = 60'000;
  static constexpr size_t kReadings = 61;  // an hour has two ends

  // All of it outlives Stop; `executor` may block.
  MetricsHistory(env::Executor& executor, telemetry::Registry& registry, const env::Clock& clock)
      : executor_(executor), registry_(registry), clock_(clock) {}

  // Reads once a minute from now on: at full minutes, so that the readings of all nodes are of the
  // same times.
  void Start();
  // No source is read any more when `done` runs, on the executor.
  void Stop(absl::AnyInvocable<void()> done);

  // The readings, the oldest first, each in the format of Prometheus behind a line "# AT MS".
  // Thread-safe.
  std::string Text() const;

 private:
  void Plan();
  void Read();

  env::Executor& executor_;
  telemetry::Registry& registry_;
  const env::Clock& clock_;
  bool stopped_ = false;  // on the executor, as the timer
  env::Executor::TimerId timer_ = 0;

  mutable base::Mutex mutex_;
  std::deque<std::string> readings_ CAIRN_GUARDED_BY(mutex_);
};

// Some metrics without their labels, but for the code of answers: what a reading keeps.
std::string Summed(const telemetry::Samples& samples);

}  // namespace cairn::monitoring

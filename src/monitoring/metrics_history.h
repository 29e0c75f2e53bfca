// MetricsHistory: a node's metrics of the last hour, minute by minute. With it, the console's
// charts show how an outage began.
//
// Counters are summed over partitions, and the page computes the rates. An hour takes about 200 KB
// of memory.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "base/mutex.h"
#include "env/clock.h"
#include "env/scope.h"
#include "telemetry/registry.h"

namespace cairn::monitoring {

// The first name of an inquiry that asks for the history.
inline constexpr std::string_view kHistoryQuestion = "history:";

class MetricsHistory {
 public:
  static constexpr int64_t kEveryMs = 60'000;
  static constexpr size_t kReadings = 61;  // both ends of an hour

  // All arguments outlive Stop. `executor` may block.
  MetricsHistory(env::Executor& executor, telemetry::Registry& registry, const env::Clock& clock)
      : registry_(registry), clock_(clock), scope_(executor) {}

  // Starts reading at every full minute, so that the readings of all nodes have the same times.
  void Start();
  // `done` runs on the executor, after the last read of a source.
  void Stop(absl::AnyInvocable<void()> done);

  // The readings, the oldest first. Each is a line "# AT MS" and the metrics in Prometheus's
  // format. Thread-safe.
  std::string Text() const;

 private:
  void Plan();
  void Read();

  telemetry::Registry& registry_;
  const env::Clock& clock_;
  env::Scope scope_;

  mutable base::Mutex mutex_;
  std::deque<std::string> readings_ CAIRN_GUARDED_BY(mutex_);
};

// Builds a reading: selected metrics, summed over all labels except the status code.
std::string Summed(const telemetry::Samples& samples);

}  // namespace cairn::monitoring

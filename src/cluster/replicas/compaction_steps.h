// CompactionSteps: the points at which a Compactor affects its log and its peers. Tests wrap them.
#pragma once

#include "absl/status/status.h"
#include "base/types.h"
#include "cluster/replicas/clean_report.h"
#include "cluster/replicas/compaction_limits.h"
#include "log/log.h"
#include "log/log_cleaning.h"

namespace cairn::cluster {

// Thread-safe.
class CompactionSteps {
 public:
  virtual ~CompactionSteps() = default;

  // Returns the plan that a pass follows.
  virtual log::CleaningPlan Plan(log::CleaningPlan plan) const { return plan; }
  // Replaces segments of the log with the file that `cleaning` has finished. Errors: those of
  // Log::AdoptCleaned.
  virtual absl::Status Adopt(log::Log& log, const log::LogCleaning& cleaning) const {
    return log.AdoptCleaned(cleaning.file());
  }
  // Returns the row that is sent to the leader.
  virtual CleanReport::Log Send(const CleanReport::Log& row) const { return row; }
  // Returns the leader's row as it is applied to a log that is clean up to `clean`.
  virtual CleanAnswer::Log Receive(const CleanAnswer::Log& row, Offset /*clean*/) const {
    return row;
  }
};

// The steps that `limits` name, or else the standard ones.
inline const CompactionSteps& StepsOf(const CompactionLimits& limits) {
  static const CompactionSteps kStandard;
  return limits.steps != nullptr ? *limits.steps : kStandard;
}

}  // namespace cairn::cluster

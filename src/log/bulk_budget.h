// BulkBudget: the rate at which a node's bulk work may use its disk (docs/adr/0081).
//
// Bulk work reports the bytes that it moves, and pauses for as long as the budget tells it. The
// rate rises while commits take as long as they do without bulk work, and falls when they take
// longer. Without commits, nothing pauses. Slow commits that also occur without bulk work cut
// nothing (docs/adr/0096).
//
// Thread-safe. Times are monotonic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/mutex.h"
#include "log/commit_noise.h"

namespace cairn::log {

class BulkBudget {
 public:
  static constexpr double kMinBytesPerSecond = 8 << 20;
  // So each reader makes progress, and no request times out, however many share the budget.
  static constexpr int64_t kMaxPauseNs = 1'000'000'000;
  // Commits wait behind a whole step, so steps are this small while the budget is the limit.
  static constexpr size_t kStepBytes = 1 << 20;

  // A round of writes that producers waited for has ended.
  void NoteCommit(int64_t took_ns, int64_t now_ns);
  // Returns how long the work that has moved `bytes` pauses before it moves more.
  int64_t Charge(uint64_t bytes, int64_t now_ns);
  // True if some work has paused within the last seconds.
  bool IsLimiting(int64_t now_ns) const;

  struct Stats {
    uint64_t bytes_per_second = 0;  // 0: there is no limit
    uint64_t bytes = 0;             // charged so far
    int64_t paused_ns = 0;          // the sum of all pauses
  };
  Stats stats(int64_t now_ns) const;

 private:
  enum class Phase : uint8_t {
    kSteady,
    kSettling,   // the rate has just fallen, and the disk's queue is still draining
    kProbeWait,  // likewise, but the rate was lowered to measure commits again
    kProbe,
  };
  struct Window {
    int64_t start_ns = 0;
    uint64_t bytes = 0;
    bool has_paused = false;
    std::vector<int64_t> commits_ns = {};
  };

  bool HasCommits(int64_t now_ns) const CAIRN_REQUIRES(mutex_);
  void EndWindowIfDue(int64_t now_ns) CAIRN_REQUIRES(mutex_);
  void Adapt(int64_t commit_ns, double used_rate, int64_t now_ns) CAIRN_REQUIRES(mutex_);
  void NoteQuietWindow(int64_t commit_ns, int64_t now_ns) CAIRN_REQUIRES(mutex_);
  void Cut(int64_t commit_ns, double used_rate, int64_t now_ns) CAIRN_REQUIRES(mutex_);
  void EndTrial(int64_t now_ns) CAIRN_REQUIRES(mutex_);
  void SetUndisturbed(int64_t commit_ns, int64_t now_ns) CAIRN_REQUIRES(mutex_);
  void Raise(double used_rate) CAIRN_REQUIRES(mutex_);

  mutable base::Mutex mutex_;
  // Rates are in bytes per second.
  double rate_ CAIRN_GUARDED_BY(mutex_) = 4 * kMinBytesPerSecond;
  double last_used_rate_ CAIRN_GUARDED_BY(mutex_) = 0;
  int64_t paid_until_ns_ CAIRN_GUARDED_BY(mutex_) = 0;
  Window window_ CAIRN_GUARDED_BY(mutex_);
  Phase phase_ CAIRN_GUARDED_BY(mutex_) = Phase::kSteady;
  bool is_falling_ CAIRN_GUARDED_BY(mutex_) = false;
  double safe_rate_ CAIRN_GUARDED_BY(mutex_) = 0;  // after the first of the last cuts
  // Counts down from the last cut. The rate rises slowly meanwhile.
  int careful_raises_ CAIRN_GUARDED_BY(mutex_) = 0;
  double raise_factor_ CAIRN_GUARDED_BY(mutex_) = 1.1;

  // When cuts have halved the rate, a trial stops all bulk work to see whether they were needed.
  double uncut_rate_ CAIRN_GUARDED_BY(mutex_) = 0;  // the highest since the last trial
  std::optional<int64_t> trial_began_ns_ CAIRN_GUARDED_BY(mutex_);
  CommitNoise noise_ CAIRN_GUARDED_BY(mutex_);
  int slow_windows_ CAIRN_GUARDED_BY(mutex_) = 0;  // in a row

  // The median time of a commit without bulk work, and when it was measured.
  int64_t undisturbed_ns_ CAIRN_GUARDED_BY(mutex_) = 0;
  std::optional<int64_t> measured_ns_ CAIRN_GUARDED_BY(mutex_);
  std::optional<int64_t> last_commit_ns_ CAIRN_GUARDED_BY(mutex_);
  std::optional<int64_t> last_pause_ns_ CAIRN_GUARDED_BY(mutex_);
  Stats totals_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::log

// NodeClock: the machine's clock as the parts of a node see it. It is corrected when most other
// clocks disagree with it. It gives no time for deletions until it is known to be correct.
#pragma once

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <optional>

#include "cluster/plan/health/clock_judgement.h"
#include "env/clock.h"

namespace cairn::cluster {

// Thread-safe.
class NodeClock final : public env::Clock {
 public:
  // `machine` outlives this.
  explicit NodeClock(const env::Clock& machine)
      : machine_(machine), created_ns_(machine.MonotonicNs()) {}

  // A corrected time follows the monotonic clock, so it stays right when the machine's clock is
  // set.
  int64_t WallMs() const override {
    const int64_t at_zero_ms = corrected_at_zero_ms_.load(std::memory_order_relaxed);
    return at_zero_ms == kUncorrected ? machine_.WallMs() : at_zero_ms + MonotonicNs() / 1'000'000;
  }
  int64_t MonotonicNs() const override { return machine_.MonotonicNs(); }
  // Also returns nullopt when the clock has jumped since it was found correct.
  std::optional<int64_t> ExpiryMs() const override {
    const int64_t jump_ms = AtZeroMs() - right_at_zero_ms_.load(std::memory_order_relaxed);
    const bool right = right_.load(std::memory_order_acquire);
    if (!right || std::abs(jump_ms) > kClockToleranceMs) return std::nullopt;
    return WallMs();
  }
  bool IsSynchronized() const override { return machine_.IsSynchronized(); }

  // True in a node's first moments, while the first judgement is probably on its way. Timestamps of
  // records are not checked then.
  bool AwaitsJudgement() const {
    return !judged_.load(std::memory_order_acquire) && MonotonicNs() - created_ns_ < kJudgementNs;
  }

  // The uncorrected clock, for comparisons.
  const env::Clock& machine() const { return machine_; }
  // The machine's wall time, moved back to monotonic time 0. It changes when the wall clock jumps.
  int64_t AtZeroMs() const { return machine_.WallMs() - machine_.MonotonicNs() / 1'000'000; }

  // `error_ms` is added to the machine's time.
  void Set(bool right, int64_t error_ms) {
    corrected_at_zero_ms_.store(error_ms == 0 ? kUncorrected : AtZeroMs() + error_ms,
                                std::memory_order_relaxed);
    right_at_zero_ms_.store(AtZeroMs(), std::memory_order_relaxed);
    right_.store(right, std::memory_order_release);
    judged_.store(true, std::memory_order_release);
  }

 private:
  // A node that hears no other clock is never judged, and must still serve.
  static constexpr int64_t kJudgementNs = 5'000'000'000;
  static constexpr int64_t kUncorrected = INT64_MIN;

  const env::Clock& machine_;
  const int64_t created_ns_;
  std::atomic<bool> judged_{false};
  std::atomic<bool> right_{false};  // false until the first judgement
  std::atomic<int64_t> corrected_at_zero_ms_{kUncorrected};
  std::atomic<int64_t> right_at_zero_ms_{0};
};

}  // namespace cairn::cluster

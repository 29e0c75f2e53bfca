// CommitNoise: how often, and how much, commits are slow while no bulk work runs (docs/adr/0096).
//
// The BulkBudget gives it the median commit of each such window. Only a slow window that a fast one
// follows counts, so a lasting change of the producers' load is no noise.
//
// Thread-compatible. Times are monotonic.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace cairn::log {

class CommitNoise {
 public:
  struct Window {
    int64_t median_ns;
    size_t commits;
  };

  // Compared with this window, one whose median exceeds `slow_above_ns` is slow.
  void NoteQuietWindow(Window window, int64_t slow_above_ns, int64_t now_ns) {
    if (now_ns - noted_ns_ > kForgetAfterNs) *this = CommitNoise();
    noted_ns_ = now_ns;

    const bool was_slow = previous_ns_ > slow_above_ns;
    windows_ = std::min(windows_ + 1, kRememberedWindows);
    share_ += ((was_slow ? 1 : 0) - share_) / windows_;
    peak_ns_ = std::max(peak_ns_ - peak_ns_ / kRememberedWindows, was_slow ? previous_ns_ : 0);
    previous_ns_ = window.median_ns;
    commits_ += (static_cast<double>(window.commits) - commits_) / windows_;
  }

  // How many slow windows in a row show that noise is not the cause, if `last` is one of them.
  int WindowsForProof(Window last, int64_t now_ns) const {
    // The median of many more commits is steadier.
    const bool is_comparable = static_cast<double>(last.commits) <= 4 * commits_;
    if (!IsNoisy(now_ns) || !is_comparable || last.median_ns > 2 * peak_ns_) return 1;

    int windows = 1;
    double chance = share_;
    while (chance > kErrorChance && windows < kMaxWindows) {
      chance *= share_;
      ++windows;
    }
    return windows;
  }

  bool IsNoisy(int64_t now_ns) const {
    return share_ > kHarmlessShare && now_ns - noted_ns_ <= kForgetAfterNs;
  }

 private:
  static constexpr int kRememberedWindows = 64;
  static constexpr int64_t kForgetAfterNs = 60'000'000'000;
  // The budget's raises make up for so few needless cuts.
  static constexpr double kHarmlessShare = 0.02;
  static constexpr double kErrorChance = 0.002;
  // Real congestion is still answered within a second.
  static constexpr int kMaxWindows = 8;

  int windows_ = 0;
  double share_ = 0;    // of slow windows
  double commits_ = 0;  // in the average window
  int64_t peak_ns_ = 0;
  int64_t previous_ns_ = 0;
  int64_t noted_ns_ = 0;
};

}  // namespace cairn::log

#include "log/bulk_budget.h"

#include <algorithm>

namespace cairn::log {
namespace {

// The rate changes at most once in this time.
constexpr int64_t kBulkWindowNs = 100'000'000;
constexpr size_t kMaxCommitsPerWindow = 512;
// After this long without a commit, nobody needs protection.
constexpr int64_t kCommitsEndAfterNs = 2'000'000'000;
constexpr int64_t kLimitingForNs = 5'000'000'000;
// Unused rate is kept for this long, which covers the time of a step and late timers.
constexpr int64_t kBulkCreditNs = 20'000'000;
// A shorter pause is not worth a timer. Its debt remains.
constexpr int64_t kMinBulkPauseNs = 1'000'000;

// Commits are disturbed when they take half as long again, and this much more.
constexpr int64_t kCommitSlackNs = 2'000'000;
// The producers' load may have changed since the undisturbed time was measured.
constexpr int64_t kMeasureAgainAfterNs = 10'000'000'000;

// A trial measures nothing while the disk's queue drains.
constexpr int64_t kTrialDrainNs = 150'000'000;

constexpr double kCutFactor = 0.88;
// The minimum rate cannot halve, so 15 cuts to it count as much.
constexpr double kCutAtMinimumFactor = 1.05;
constexpr double kProbeFactor = 0.25;
// These raises take the rate back to where it was cut, and a little beyond.
constexpr int kCarefulRaises = 40;
constexpr double kCarefulRaiseFactor = 1.005;
constexpr double kMaxRaiseFactor = 1.1;

int64_t DisturbedAboveNs(int64_t undisturbed_ns) {
  return undisturbed_ns + undisturbed_ns / 2 + kCommitSlackNs;
}

int64_t MedianCommitNs(std::vector<int64_t>& commits_ns) {
  const auto middle = commits_ns.begin() + static_cast<ptrdiff_t>(commits_ns.size() / 2);
  std::ranges::nth_element(commits_ns, middle);
  return *middle;
}

}  // namespace

void BulkBudget::NoteCommit(int64_t took_ns, int64_t now_ns) {
  const base::MutexLock lock(mutex_);
  EndWindowIfDue(now_ns);
  last_commit_ns_ = now_ns;
  if (window_.commits_ns.size() < kMaxCommitsPerWindow) window_.commits_ns.push_back(took_ns);

  // The rate has overshot, and the disk's queue must drain before the window ends.
  const bool has_bulk_work = paid_until_ns_ > now_ns - kBulkWindowNs;
  if (has_bulk_work && measured_ns_ && took_ns > 2 * DisturbedAboveNs(undisturbed_ns_)) {
    paid_until_ns_ = std::max(paid_until_ns_, now_ns + std::min(took_ns, kBulkWindowNs / 2));
  }
}

int64_t BulkBudget::Charge(uint64_t bytes, int64_t now_ns) {
  if (bytes == 0) return 0;
  const base::MutexLock lock(mutex_);
  EndWindowIfDue(now_ns);
  window_.bytes += bytes;
  totals_.bytes += bytes;
  if (!HasCommits(now_ns)) return 0;

  const auto cost_ns = static_cast<int64_t>(static_cast<double>(bytes) * 1e9 / rate_);
  const int64_t start_ns = std::max(paid_until_ns_, now_ns - kBulkCreditNs);
  paid_until_ns_ = std::min(start_ns + cost_ns, now_ns + kMaxPauseNs);
  const int64_t pause_ns = paid_until_ns_ - now_ns;
  if (pause_ns < kMinBulkPauseNs) return 0;

  window_.has_paused = true;
  // A single burst of work that is limited elsewhere may pause, too.
  if (last_used_rate_ >= rate_ / 2) last_pause_ns_ = now_ns;
  totals_.paused_ns += pause_ns;
  return pause_ns;
}

bool BulkBudget::IsLimiting(int64_t now_ns) const {
  const base::MutexLock lock(mutex_);
  return last_pause_ns_ && now_ns - *last_pause_ns_ < kLimitingForNs;
}

BulkBudget::Stats BulkBudget::stats(int64_t now_ns) const {
  const base::MutexLock lock(mutex_);
  Stats stats = totals_;
  if (HasCommits(now_ns)) stats.bytes_per_second = static_cast<uint64_t>(rate_);
  return stats;
}

bool BulkBudget::HasCommits(int64_t now_ns) const {
  return last_commit_ns_ && now_ns - *last_commit_ns_ < kCommitsEndAfterNs;
}

void BulkBudget::EndWindowIfDue(int64_t now_ns) {
  const int64_t length_ns = now_ns - window_.start_ns;
  if (length_ns < kBulkWindowNs) return;

  const double used_rate =
      static_cast<double>(window_.bytes) * 1e9 / static_cast<double>(length_ns);
  // Work that was charged in an earlier window may have run in this one.
  const bool had_bulk_work = window_.bytes > 0 || paid_until_ns_ > window_.start_ns;
  if (window_.commits_ns.empty()) {
    // A single commit, such as a consumer's offsets, must not slow work that disturbs nobody.
    if (!HasCommits(now_ns)) rate_ = std::max(rate_, used_rate);
    if (phase_ == Phase::kSteady) Raise(std::max(used_rate, last_used_rate_));
  } else if (trial_began_ns_) {
    const bool has_drained = window_.start_ns >= *trial_began_ns_ + kTrialDrainNs;
    if (has_drained) NoteQuietWindow(MedianCommitNs(window_.commits_ns), now_ns);
  } else if (had_bulk_work) {
    Adapt(MedianCommitNs(window_.commits_ns), std::max(used_rate, last_used_rate_), now_ns);
  } else {
    NoteQuietWindow(MedianCommitNs(window_.commits_ns), now_ns);
  }
  if (trial_began_ns_ && now_ns - *trial_began_ns_ >= kMaxPauseNs) EndTrial(now_ns);

  last_used_rate_ = used_rate;
  window_.start_ns = now_ns;
  window_.bytes = 0;
  window_.has_paused = false;
  window_.commits_ns.clear();
}

void BulkBudget::NoteQuietWindow(int64_t commit_ns, int64_t now_ns) {
  noise_.NoteQuietWindow({commit_ns, window_.commits_ns.size()}, DisturbedAboveNs(commit_ns),
                         now_ns);
  slow_windows_ = 0;
  // One stall must not make slow commits look normal.
  const int64_t bounded_ns = std::min(commit_ns, 2 * DisturbedAboveNs(undisturbed_ns_));
  SetUndisturbed(measured_ns_ ? (3 * undisturbed_ns_ + bounded_ns) / 4 : commit_ns, now_ns);
}

void BulkBudget::EndTrial(int64_t now_ns) {
  trial_began_ns_.reset();
  // The cuts have not helped, so the rate climbs back quickly.
  if (noise_.IsNoisy(now_ns)) safe_rate_ = uncut_rate_;
  uncut_rate_ = 0;
}

void BulkBudget::Adapt(int64_t commit_ns, double used_rate, int64_t now_ns) {
  if (phase_ == Phase::kSettling || phase_ == Phase::kProbeWait) {
    phase_ = phase_ == Phase::kSettling ? Phase::kSteady : Phase::kProbe;
    return;
  }
  if (phase_ == Phase::kProbe) return SetUndisturbed(commit_ns, now_ns);

  // So little bulk work is not the cause of slow commits: the producers' load has changed.
  if (std::min(rate_, used_rate) <= kMinBytesPerSecond) {
    SetUndisturbed(commit_ns, now_ns);
  } else if (!measured_ns_ || now_ns - *measured_ns_ > kMeasureAgainAfterNs) {
    rate_ = std::max(std::min(rate_, used_rate) * kProbeFactor, kMinBytesPerSecond);
    phase_ = Phase::kProbeWait;
    return;
  }

  if (commit_ns > DisturbedAboveNs(undisturbed_ns_)) {
    ++slow_windows_;
    if (slow_windows_ >= noise_.WindowsForProof({commit_ns, window_.commits_ns.size()}, now_ns))
      Cut(commit_ns, used_rate, now_ns);
    return;
  }
  slow_windows_ = 0;
  if (commit_ns < undisturbed_ns_ / 2) undisturbed_ns_ /= 2;
  Raise(used_rate);
}

void BulkBudget::Cut(int64_t commit_ns, double used_rate, int64_t now_ns) {
  // A disk's burst allowance has hidden the last two raises.
  const double sustained_rate = std::min(rate_ / raise_factor_ / raise_factor_, used_rate);
  rate_ = std::max(sustained_rate * kCutFactor, kMinBytesPerSecond);
  // This lets the disk's queue drain.
  paid_until_ns_ = std::max(paid_until_ns_, now_ns) + std::min(2 * commit_ns, kBulkWindowNs);
  if (!is_falling_) safe_rate_ = rate_;
  is_falling_ = true;
  phase_ = Phase::kSettling;
  careful_raises_ = kCarefulRaises;
  raise_factor_ = kCarefulRaiseFactor;

  uncut_rate_ = std::max(uncut_rate_, sustained_rate);
  if (rate_ <= kMinBytesPerSecond) uncut_rate_ *= kCutAtMinimumFactor;
  if (rate_ > uncut_rate_ / 2) return;
  trial_began_ns_ = now_ns;
  paid_until_ns_ = now_ns + kMaxPauseNs;
}

// Ends a probe, too.
void BulkBudget::SetUndisturbed(int64_t commit_ns, int64_t now_ns) {
  if (phase_ == Phase::kProbeWait || phase_ == Phase::kProbe) rate_ /= kProbeFactor;
  phase_ = Phase::kSteady;
  undisturbed_ns_ = commit_ns;
  measured_ns_ = now_ns;
}

void BulkBudget::Raise(double used_rate) {
  is_falling_ = false;
  if (!window_.has_paused || rate_ > 2 * used_rate) return;

  // Several cuts in a row mostly follow a passing disturbance.
  if (rate_ < safe_rate_) {
    rate_ = std::min(rate_ * kMaxRaiseFactor, safe_rate_);
    return;
  }

  rate_ *= raise_factor_;
  if (careful_raises_ > 0) {
    --careful_raises_;
  } else {
    raise_factor_ = std::min(1 + (raise_factor_ - 1) * 1.25, kMaxRaiseFactor);
  }
}

}  // namespace cairn::log

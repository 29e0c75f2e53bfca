#include "consensus/raft/disk_comparison.h"

#include <algorithm>
#include <optional>

namespace cairn::consensus {
namespace {

// Peers repeat their reports every two seconds.
constexpr int64_t kStallReportFreshMs = 10'000;
// A stall's share of the burden has halved after this time.
constexpr double kBurdenHalfLifeMs = 7'000;
// An incident of some minutes ago must not keep a leader on a hung disk for longer.
constexpr int64_t kMaxOldToleranceMs = 1'500;
// A longer stall is an incident of one disk, and says nothing about the others.
constexpr int64_t kMaxJitterMs = 1'000;
// Nobody waits for longer, and sums of reported times cannot overflow.
constexpr int64_t kMaxStallMs = 60'000;

int32_t Bounded(int64_t time_ms) {
  return static_cast<int32_t>(std::clamp<int64_t>(time_ms, 0, kMaxStallMs));
}

}  // namespace

// A hyperbola needs no library function, whose results could differ between machines.
double DiskComparison::BurdenMs(int64_t now_ms) const {
  const auto age_ms = static_cast<double>(std::max<int64_t>(now_ms - stall_end_ms_, 0));
  return burden_ms_ / (1 + age_ms / kBurdenHalfLifeMs);
}

void DiskComparison::NoteRound(int64_t took_ms, int64_t now_ms) {
  if (took_ms < kStallMs) return;
  const base::MutexLock lock(mutex_);
  recent_ms_.Note(took_ms, now_ms);
  longest_ms_.Note(took_ms, now_ms);

  // All shards see the same stall, which counts once.
  const int64_t new_ms = std::clamp<int64_t>(now_ms - stall_end_ms_, 0, took_ms);
  const bool continues = now_ms - took_ms < stall_end_ms_ + kStallMs;
  streak_ms_ = continues ? streak_ms_ + new_ms : took_ms;
  burden_ms_ = BurdenMs(now_ms) + static_cast<double>(new_ms);
  stall_end_ms_ = std::max(stall_end_ms_, now_ms);
  peak_burden_ms_.Note(static_cast<int64_t>(burden_ms_), now_ms);
}

void DiskComparison::NoteProbe(int64_t took_ms, int64_t now_ms) {
  if (took_ms < kStallMs) return;
  const base::MutexLock lock(mutex_);
  recent_ms_.Note(took_ms, now_ms);
}

DiskStalls DiskComparison::Own(int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  return {.recent_ms = Bounded(recent_ms_.Get(now_ms)),
          .longest_ms = Bounded(longest_ms_.Get(now_ms)),
          .burden_ms = Bounded(peak_burden_ms_.Get(now_ms))};
}

void DiskComparison::NotePeer(NodeId peer, DiskStalls stalls, int64_t now_ms) {
  const base::MutexLock lock(mutex_);
  std::erase_if(peers_, [now_ms](const auto& report) {
    return now_ms - report.second.taken_ms > kStallReportFreshMs;
  });
  peers_[peer] = {.stalls = {.recent_ms = Bounded(stalls.recent_ms),
                             .longest_ms = Bounded(stalls.longest_ms),
                             .burden_ms = Bounded(stalls.burden_ms)},
                  .taken_ms = now_ms};
}

// This disk stalls clearly longer than the peer's, or clearly more often.
bool DiskComparison::IsWorseThan(const DiskStalls& peer, int64_t late_ms, int64_t now_ms) const {
  const int64_t tolerated_ms = std::max<int64_t>(
      peer.recent_ms * 3 / 2, std::min<int64_t>(peer.longest_ms * 3 / 2, kMaxOldToleranceMs));
  if (late_ms > tolerated_ms) return true;
  return BurdenMs(now_ms) > 2 * (peer.burden_ms + std::max(peer.longest_ms, peer.recent_ms));
}

// If half of the peers have the same jitter, the others have probably just been lucky so far.
bool DiskComparison::IsUsual(int64_t late_ms, int64_t now_ms) const {
  size_t alike = 0;
  for (const auto& [peer, report] : peers_) {
    const bool has_jitter =
        report.stalls.longest_ms > 0 && report.stalls.longest_ms <= kMaxJitterMs;
    if (has_jitter && !IsWorseThan(report.stalls, late_ms, now_ms)) ++alike;
  }
  return alike > 0 && 2 * alike >= peers_.size();
}

bool DiskComparison::IsBetter(NodeId peer, int64_t late_ms, int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  if (IsUsual(late_ms, now_ms)) return false;
  const auto report = peers_.find(peer);
  return report == peers_.end() || IsWorseThan(report->second.stalls, late_ms, now_ms);
}

bool DiskComparison::HasBetterPeer(int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  if (IsUsual(streak_ms_, now_ms)) return false;
  for (const auto& [peer, report] : peers_) {
    const bool never_stalls = report.stalls == DiskStalls();
    if (never_stalls || IsWorseThan(report.stalls, streak_ms_, now_ms)) return true;
  }
  return peers_.empty();
}

int64_t DiskComparison::BestRecentMs(int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  std::optional<int32_t> best_ms;
  for (const auto& [peer, report] : peers_) {
    if (now_ms - report.taken_ms > kStallReportFreshMs) continue;
    best_ms = std::min(best_ms.value_or(report.stalls.recent_ms), report.stalls.recent_ms);
  }
  return best_ms.value_or(0);
}

}  // namespace cairn::consensus

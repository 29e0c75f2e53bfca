#include "consensus/raft/disk_comparison.h"

#include <algorithm>
#include <optional>

namespace cairn::consensus {
namespace {

// Peers repeat their reports every two seconds.
constexpr int64_t kStallReportFreshMs = 10'000;
// A stall's share of the burden has halved after this time.
constexpr double kBurdenHalfLifeMs = 7'000;
// A single incident of some minutes ago must not keep a leader on a hung disk for longer.
constexpr int64_t kMaxOldToleranceMs = 1'500;
// A longer stall is an incident of one disk, and says nothing about the others, unless it recurs.
constexpr int64_t kMaxJitterMs = 1'000;
// Stalls with a shorter pause between them belong to one incident.
constexpr int64_t kIncidentGapMs = 3'000;
// An entry waits for the follower's current round and for its own, and more entries follow it.
constexpr int64_t kStallsPerLag = 3;
// In all, that is as long as Kafka lets a replica lag.
constexpr int64_t kMaxExcusedLagMs = 28'000;
// Nobody waits for longer, and sums of reported times cannot overflow.
constexpr int64_t kMaxStallMs = 60'000;

int32_t Bounded(int64_t time_ms) {
  return static_cast<int32_t>(std::clamp<int64_t>(time_ms, 0, kMaxStallMs));
}

int64_t LagOfStallMs(int64_t stall_ms) {
  return std::min(kStallsPerLag * stall_ms, kMaxExcusedLagMs);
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
  const bool is_new_incident = now_ms - took_ms > stall_end_ms_ + kIncidentGapMs;
  if (is_new_incident) earlier_ms_ = longest_ms_.Get(now_ms);
  recurring_ms_.Note(std::min(took_ms, earlier_ms_), now_ms);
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

void DiskComparison::NoteWait(int64_t waited_ms, int64_t now_ms) {
  if (waited_ms < kStallMs) return;
  const base::MutexLock lock(mutex_);
  recent_ms_.Note(waited_ms, now_ms);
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

  int64_t worst_ms = 0;
  for (const auto& [node, report] : peers_) {
    worst_ms = std::max<int64_t>(worst_ms, report.stalls.recent_ms);
  }
  max_excused_lag_ms_.store(LagOfStallMs(worst_ms), std::memory_order_relaxed);
}

bool DiskComparison::HasCurrentReport(NodeId peer, int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  const auto report = peers_.find(peer);
  return report != peers_.end() && now_ms - report->second.taken_ms <= kStallReportFreshMs;
}

// This disk stalls clearly longer than the peer's, or clearly more often.
bool DiskComparison::IsWorseThan(const DiskStalls& peer, int64_t late_ms, int64_t now_ms) const {
  const int64_t max_old_ms = std::max(kMaxOldToleranceMs, recurring_ms_.Get(now_ms) * 3 / 2);
  const int64_t tolerated_ms = std::max<int64_t>(
      peer.recent_ms * 3 / 2, std::min<int64_t>(peer.longest_ms * 3 / 2, max_old_ms));
  if (late_ms > tolerated_ms) return true;
  return BurdenMs(now_ms) > 2 * (peer.burden_ms + std::max(peer.longest_ms, peer.recent_ms));
}

// If half of the peers have the same jitter, the others have probably just been lucky so far.
bool DiskComparison::IsUsual(int64_t late_ms, int64_t now_ms) const {
  const int64_t max_jitter_ms = std::max(kMaxJitterMs, recurring_ms_.Get(now_ms) * 3 / 2);
  size_t alike = 0;
  for (const auto& [peer, report] : peers_) {
    const bool has_jitter =
        report.stalls.longest_ms > 0 && report.stalls.longest_ms <= max_jitter_ms;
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

int64_t DiskComparison::BestPeerStallLocked(int64_t now_ms) const {
  const int64_t recurring_ms = recurring_ms_.Get(now_ms);
  std::optional<int64_t> best_ms;
  for (const auto& [peer, report] : peers_) {
    if (now_ms - report.taken_ms > kStallReportFreshMs) continue;
    const int64_t shared_ms = std::min<int64_t>(report.stalls.longest_ms, recurring_ms);
    const int64_t stall_ms = std::max<int64_t>(report.stalls.recent_ms, shared_ms);
    best_ms = std::min(best_ms.value_or(stall_ms), stall_ms);
  }
  return best_ms.value_or(0);
}

int64_t DiskComparison::BestPeerStallMs(int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  return BestPeerStallLocked(now_ms);
}

int64_t DiskComparison::ExcusedLagMs(NodeId peer, int64_t now_ms) const {
  const base::MutexLock lock(mutex_);
  const auto report = peers_.find(peer);
  if (report == peers_.end() || now_ms - report->second.taken_ms > kStallReportFreshMs) return 0;

  const int64_t own_ms = std::max(recent_ms_.Get(now_ms), recurring_ms_.Get(now_ms));
  const int64_t peer_ms = report->second.stalls.recent_ms;
  return LagOfStallMs(std::min({peer_ms, own_ms, BestPeerStallLocked(now_ms)}));
}

}  // namespace cairn::consensus

// DiskComparison: the stalls of this node's disk, and those that its peers report of theirs. A
// remedy for a slow disk helps only if another disk is better (docs/adr/0096).
//
// A peer that reports nothing counts as free of stalls. Thread-safe. Times are monotonic.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>

#include "base/mutex.h"
#include "base/types.h"
#include "consensus/raft/recent_peak.h"

namespace cairn::consensus {

// What a node reports of its disk.
struct DiskStalls {
  int32_t recent_ms = 0;   // the longest stall of the last 15 to 30 seconds, even if it lasts
  int32_t longest_ms = 0;  // that of the last 5 to 10 minutes
  int32_t burden_ms = 0;   // the most time that it lost within about ten seconds, in those minutes

  friend bool operator==(const DiskStalls&, const DiskStalls&) = default;
};

class DiskComparison {
 public:
  // A shorter operation is no stall.
  static constexpr int64_t kStallMs = 100;

  // A round of writes has ended.
  void NoteRound(int64_t took_ms, int64_t now_ms);
  // The test write of an idle disk has taken this long, or a write is still waiting after it.
  void NoteWait(int64_t waited_ms, int64_t now_ms);
  DiskStalls Own(int64_t now_ms) const;
  void NotePeer(NodeId peer, DiskStalls stalls, int64_t now_ms);
  bool HasCurrentReport(NodeId peer, int64_t now_ms) const;

  // Whether the peer's disk would do better than this one, which is `late_ms` behind.
  bool IsBetter(NodeId peer, int64_t late_ms, int64_t now_ms) const;
  // Whether any peer's disk would have done better than this one in its last stalls.
  bool HasBetterPeer(int64_t now_ms) const;
  // How long even the best peer's disk stalls: lately, or now and then like this one.
  int64_t BestPeerStallMs(int64_t now_ms) const;
  // How much longer than usual the peer may lag, because its disk stalls as all disks do.
  int64_t ExcusedLagMs(NodeId peer, int64_t now_ms) const;
  // An upper bound of ExcusedLagMs for all peers. Takes no lock.
  int64_t max_excused_lag_ms() const { return max_excused_lag_ms_.load(std::memory_order_relaxed); }

 private:
  struct Report {
    DiskStalls stalls;
    int64_t taken_ms = 0;
  };

  double BurdenMs(int64_t now_ms) const CAIRN_REQUIRES(mutex_);
  bool IsWorseThan(const DiskStalls& peer, int64_t late_ms, int64_t now_ms) const
      CAIRN_REQUIRES(mutex_);
  bool IsUsual(int64_t late_ms, int64_t now_ms) const CAIRN_REQUIRES(mutex_);
  int64_t BestPeerStallLocked(int64_t now_ms) const CAIRN_REQUIRES(mutex_);

  mutable base::Mutex mutex_;
  RecentPeak recent_ms_ CAIRN_GUARDED_BY(mutex_){15'000};
  RecentPeak longest_ms_ CAIRN_GUARDED_BY(mutex_){300'000};
  RecentPeak peak_burden_ms_ CAIRN_GUARDED_BY(mutex_){300'000};
  // The longest stall that two separate incidents had, and the longest one before this incident.
  RecentPeak recurring_ms_ CAIRN_GUARDED_BY(mutex_){300'000};
  int64_t earlier_ms_ CAIRN_GUARDED_BY(mutex_) = 0;
  int64_t stall_end_ms_ CAIRN_GUARDED_BY(mutex_) = 0;  // of the last one
  int64_t streak_ms_ CAIRN_GUARDED_BY(mutex_) = 0;     // of the stalls in a row up to then
  double burden_ms_ CAIRN_GUARDED_BY(mutex_) = 0;      // at that time
  std::map<NodeId, Report> peers_ CAIRN_GUARDED_BY(mutex_);
  std::atomic<int64_t> max_excused_lag_ms_ = 0;
};

}  // namespace cairn::consensus

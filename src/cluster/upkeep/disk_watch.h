// DiskWatch: notices that the data directory's disk is read-only, fails or hangs, even while no
// client writes.
//
// Writes a small file every few seconds, on a thread that may hang with the disk.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "base/mutex.h"
#include "cluster/plan/health/room_report.h"
#include "consensus/raft/cpu_delay.h"
#include "consensus/raft/disk_comparison.h"
#include "env/clock.h"
#include "env/executor.h"
#include "env/file_system.h"

namespace cairn::cluster {

struct DiskState {
  // OK, or the fault for operators. RESOURCE_EXHAUSTED: there is no room for another file.
  // UNAVAILABLE: the disk takes no writes.
  absl::Status status;
  std::optional<uint64_t> free_bytes;  // at the last probe; absent: unknown
  std::optional<DiskReport> use = {};  // likewise
};

class DiskWatch : public std::enable_shared_from_this<DiskWatch> {
 public:
  // All dependencies outlive the queued tasks of the loop and the prober.
  struct Dependencies {
    env::FileSystem* fs;
    env::Clock* clock;
    env::Executor* loop;
    env::Executor* prober;  // may block
    std::string directory;
    // Counts the other writes that the disk has finished. While the count grows, the disk does not
    // hang.
    std::function<uint64_t()> finished;
    // The size of all logs on the disk. Called on the prober.
    std::function<uint64_t()> replica_bytes;
    consensus::DiskComparison* disks;
    const consensus::CpuDelay* cpu_delay;
  };
  // Blocks for the disk.
  explicit DiskWatch(Dependencies dependencies);

  // Call it every second, on the loop.
  void Poll();

  DiskState state() const;  // any thread

 private:
  // Counted in calls of Poll, about one a second. A paused process makes no calls, so it does not
  // mistake the pause for a hung disk.
  static constexpr int kProbeEvery = 3;

  int64_t NowMs() const { return dependencies_.clock->MonotonicNs() / 1'000'000; }
  int64_t HangsAfter() const;
  absl::Status Probe() const;
  DiskState Measure() const;  // without a status; blocks for the disk
  void OnProbed(const absl::Status& status, int64_t took_ms, DiskState measured);
  int64_t MedianSyncMs() const;
  void Set(absl::Status status);

  const Dependencies dependencies_;
  bool probing_ = false;
  // Since the last probe began, or ended, or the disk finished something.
  int looks_ = kProbeEvery;
  uint64_t finished_ = 0;
  std::deque<int64_t> sync_ms_;  // of the last probes that succeeded
  mutable base::Mutex mutex_;
  DiskState state_ CAIRN_GUARDED_BY(mutex_);
};

}  // namespace cairn::cluster

// BackupCounts: what the backup workload has done in one run.
#pragma once

#include <cstdint>

namespace cairn::sim {

struct BackupCounts {
  uint64_t completed = 0;      // backups of a partition
  uint64_t on_full_disks = 0;  // completed while all disks were full
  uint64_t copied_anew = 0;    // completed with a new base
  uint64_t failed = 0;         // or interrupted
  uint64_t refused = 0;        // restores, because keys might be missing
  uint64_t compared = 0;       // restored tables
  uint64_t into_cluster = 0;   // compared after a restore to a topic, not to memory
};

}  // namespace cairn::sim

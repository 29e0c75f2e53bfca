// What compaction may use on a node, and what it has done.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

namespace cairn::cluster {

// Rules that keep deleted keys from coming back. Only tests switch one off, to show that the
// simulator notices.
struct CompactionGuards {
  bool waits_for_mark = true;     // a deletion stays until all members have lost its older records
  bool adopts_every_file = true;  // a log is clean only when it has taken in all files of the pass
  bool admits_empty_logs = true;  // a replica that joins its Raft group brings no old records
};

struct CompactionLimits {
  size_t memory_bytes = 128 << 20;        // for keys
  uint64_t bytes_per_second = 100 << 20;  // read; 0: as fast as the disk
  CompactionGuards guards = {};
};

// Of all passes since the start, but for the last one. Thread-safe.
struct CompactionCounters {
  std::atomic<uint64_t> passes{0};
  std::atomic<uint64_t> read_bytes{0};
  std::atomic<uint64_t> written_bytes{0};
  std::atomic<uint64_t> removed_records{0};
  std::atomic<int64_t> waiting_ms{0};  // since when a pass is due for a log, the longest of all
};

}  // namespace cairn::cluster

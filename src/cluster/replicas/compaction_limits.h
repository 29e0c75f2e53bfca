// The limits and counters of compaction on a node.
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
  uint64_t bytes_per_second = 100 << 20;  // for reading; 0: no limit
  CompactionGuards guards = {};
};

// Totals of all passes since the start. The last member is a gauge. Thread-safe.
struct CompactionCounters {
  std::atomic<uint64_t> passes{0};
  std::atomic<uint64_t> read_bytes{0};
  std::atomic<uint64_t> written_bytes{0};
  std::atomic<uint64_t> removed_records{0};
  std::atomic<int64_t> waiting_ms{0};  // the longest wait of a log for its pass
};

}  // namespace cairn::cluster

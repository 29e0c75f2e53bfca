// The limits and counters of compaction on a node.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

namespace cairn::cluster {

class CompactionSteps;

struct CompactionLimits {
  size_t memory_bytes = 128 << 20;         // for keys
  uint64_t bytes_per_second = 100 << 20;   // for reading; 0: no limit
  const CompactionSteps* steps = nullptr;  // outlives the node; null: the standard steps
};

// Totals of all passes since the start. The last two members are gauges. Thread-safe.
struct CompactionCounters {
  std::atomic<uint64_t> passes{0};
  std::atomic<uint64_t> read_bytes{0};
  std::atomic<uint64_t> written_bytes{0};
  std::atomic<uint64_t> removed_records{0};
  std::atomic<int64_t> waiting_ms{0};  // the longest wait of a log for its pass
  std::atomic<uint64_t> key_bytes{0};  // the memory of the running pass
};

}  // namespace cairn::cluster

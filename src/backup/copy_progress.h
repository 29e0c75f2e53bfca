// CopyProgress: the counters of all partitions of one backup or restore. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>

namespace cairn::backup {

struct CopyProgress {
  std::atomic<uint64_t> records = 0;
  std::atomic<uint64_t> bytes = 0;
  std::atomic<uint64_t> partitions = 0;  // that are done
};

}  // namespace cairn::backup

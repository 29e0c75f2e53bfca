// The overall state of a node's archive, for health checks and metrics.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace cairn::cluster {

struct ArchiveStatus {
  absl::Status usable;     // why nothing is archived; OK before the first check
  int64_t lag_ms = 0;      // the longest wait of a record in the led partitions
  int64_t failing_ms = 0;  // the same, in partitions whose last write failed
  uint64_t waiting_bytes = 0;
  uint64_t conflicts = 0;    // partitions whose archive has different records
  uint64_t missing = 0;      // partitions whose archive has lost its oldest or newest records
  std::string lost;          // describes the first that has lost its oldest records
  absl::Status short_chain;  // describes the first that has lost its newest records
  absl::Status removal;      // why the store refuses to remove expired objects
  uint64_t objects = 0;      // written since the node started
  uint64_t bytes = 0;
  uint64_t read_bytes = 0;  // old records read for consumers
  uint64_t read_blocks = 0;
  uint64_t cache_hits = 0;  // reads that found them in memory
  uint64_t cache_bytes = 0;
  uint64_t waiting_downloads = 0;  // for room in the cache
  uint64_t upload_bytes = 0;       // an estimate of the objects being written
  absl::Status trouble;            // the error of the last failed write

  // Returns OK or the worst fault. Records may wait for `delay_ms` by design.
  absl::Status Check(int64_t delay_ms) const;
  // The same without failed deletions.
  absl::Status CheckUploads(int64_t delay_ms) const;
};

}  // namespace cairn::cluster

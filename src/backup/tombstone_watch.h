// TombstoneWatch: detects that one pass over a compacted partition has read a record, and then
// missed its tombstone because compaction dropped it in between. Thread-compatible.
#pragma once

#include <algorithm>
#include <cstdint>

#include "env/clock.h"
#include "log/stored_batch.h"

namespace cairn::backup {

class TombstoneWatch {
 public:
  // An earlier pass has seen gaps up to `clean`, so the records that those deleted are gone, too.
  // `clock` outlives the watch.
  TombstoneWatch(const env::Clock& clock, int64_t delete_retention_ms, uint64_t clean)
      : clock_(clock),
        // Half of the retention, because nodes measure the age of a tombstone coarsely.
        safe_ms_(delete_retention_ms / 2),
        clean_(clean),
        began_ns_(clock.MonotonicNs()),
        gaps_end_(clean) {}

  // Takes each batch of the pass, in order.
  void Note(const log::StoredBatch& batch) {
    const bool is_first = !has_begun_;
    has_begun_ = true;
    if (is_first) first_deletions_before_ = batch.deletions_before;
    if (batch.removed_before == 0 && !batch.is_thinned()) return;
    const uint64_t gap_end = batch.is_thinned() ? batch.end_offset() : batch.base_offset;
    gaps_end_ = std::max(gaps_end_, gap_end);
    const uint64_t gap_start = batch.base_offset - batch.removed_before;
    if (is_first || gap_end <= clean_ || gap_start >= batch.deletions_before) return;
    // A node that has just started reports its high watermark, so an unchanged value proves nothing
    // once the pass has outlasted the retention.
    const bool moved = std::min(gap_end, batch.deletions_before) > first_deletions_before_;
    const int64_t elapsed_ms = (clock_.MonotonicNs() - began_ns_) / 1'000'000;
    missed_ = missed_ || moved || elapsed_ms >= safe_ms_;
  }

  bool missed() const { return missed_; }
  uint64_t gaps_end() const { return gaps_end_; }

 private:
  const env::Clock& clock_;
  const int64_t safe_ms_;
  const uint64_t clean_;
  const int64_t began_ns_;
  bool has_begun_ = false;
  uint64_t first_deletions_before_ = 0;
  uint64_t gaps_end_;
  bool missed_ = false;
};

}  // namespace cairn::backup

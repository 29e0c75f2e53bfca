// LastRecordsSearch: finds the first of the last N readable records of a log (docs/adr/0100).
//
// Offsets do not count records, because of transaction markers, aborted records, compaction and
// accepted losses, and a log can only be read forward. So the caller reads windows that move
// backward and grow, and reports the records that it finds. The search keeps only counters.
// Thread-compatible.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace cairn::base {

class LastRecordsSearch {
 public:
  // The log has the offsets [start, end), and `count` is positive.
  LastRecordsSearch(uint64_t count, uint64_t start, uint64_t end)
      : start_(start), missing_(count), first_(start), end_(end) {
    if (end <= start || end - start <= count) {
      result_ = start;
    } else {
      first_ = end - count;
    }
  }

  // The offset from which a reader gets `count` records, or all if there are no more. While it is
  // nullopt, read the window, Add its records in order, and call EndWindow.
  std::optional<uint64_t> result() const { return result_; }
  uint64_t window_first() const { return first_; }
  uint64_t window_end() const { return end_; }

  // The offsets [first, end) are readable records. Those outside the window are ignored.
  void Add(uint64_t first, uint64_t end) {
    first = std::max(first, first_);
    end = std::min(end, end_);
    if (first >= end || result_) return;
    if (surplus_ && *surplus_ < found_ + (end - first)) result_ = first + (*surplus_ - found_);
    found_ += end - first;
  }

  void EndWindow() {
    const uint64_t found = found_;
    found_ = 0;
    if (result_) return;
    if (found > missing_) {
      surplus_ = found - missing_;  // The same window is read again, to skip these.
      return;
    }

    surplus_.reset();
    missing_ -= found;
    if (missing_ == 0 || first_ == start_) {
      result_ = first_;
      return;
    }
    const uint64_t size = end_ - first_;
    end_ = first_;
    // After a window with few gaps, the missing records are probably just before it.
    first_ -= std::min(2 * (size - found), first_ - start_);
  }

 private:
  uint64_t start_;
  uint64_t missing_;  // records that the later windows did not have
  uint64_t first_;
  uint64_t end_;
  uint64_t found_ = 0;  // in this window so far
  std::optional<uint64_t> surplus_;
  std::optional<uint64_t> result_;
};

}  // namespace cairn::base

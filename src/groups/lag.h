// The definition of consumer lag that the metrics, the console and the commands share.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

namespace cairn::groups {

// The readable offsets of a partition: [start, end).
struct LogRange {
  int64_t start = 0;
  int64_t end = 0;
};

// The number of offsets that a group has yet to read. A group without a committed offset has the
// whole log to read, and deleted records do not count. In a compacted topic, this is an upper bound
// of the number of records.
constexpr int64_t LagOf(std::optional<int64_t> committed, LogRange range) {
  return std::max<int64_t>(0, range.end - std::max(committed.value_or(0), range.start));
}

}  // namespace cairn::groups

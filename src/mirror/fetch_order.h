// The order of partitions in successive fetch requests. Pure.
//
// A broker fills a response in the order of the request, and only the first partition with records
// may exceed the size limits. So a partition that was left out must move to the front.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace cairn::mirror {

// What a response held for one partition.
enum class FetchOutcome : uint8_t {
  kIdle,     // nothing to copy, or an error
  kServed,   // batches
  kLeftOut,  // no batches before the high watermark: there was no room, or a transaction is open
};

// By how many partitions the next request is rotated. `outcomes` are in the order of the last one.
inline size_t RotationAfter(const std::vector<FetchOutcome>& outcomes) {
  const auto served = std::ranges::find(outcomes, FetchOutcome::kServed);
  if (served == outcomes.end()) return 0;
  const auto left_out = std::find(served, outcomes.end(), FetchOutcome::kLeftOut);
  return static_cast<size_t>((left_out == outcomes.end() ? served + 1 : left_out) -
                             outcomes.begin());
}

}  // namespace cairn::mirror

// The term in which a topic's partitions begin (docs/adr/0027). Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>

#include "base/types.h"

namespace cairn::broker {

// The seconds from 2020 until the topic was created. Its records have later terms. A partition has
// far fewer elections than seconds, so these are above all terms of a deleted topic with that name,
// and Kafka clients that have read the old topic notice the change.
inline Term BirthTerm(int64_t created_ms) {
  constexpr int64_t k2020Ms = 1'577'836'800'000;
  // 34 years. Half of all terms are left for elections, also after a clock was wrong.
  constexpr int64_t kLastBirth = std::numeric_limits<int32_t>::max() / 2;
  const int64_t seconds = (created_ms - k2020Ms) / 1000;
  return Term(static_cast<int32_t>(std::clamp<int64_t>(seconds, 1, kLastBirth)));
}

// True if a record with this leader epoch was written to a topic of cairn that is older than the
// one created at `created_ms`.
inline bool IsEpochOfOlderTopic(int32_t epoch, int64_t created_ms) {
  // A term of 2023. Lower epochs come from Apache Kafka, from a test, or from a topic that began in
  // term 1, and say nothing about a time.
  constexpr int32_t kEarliestBirth = 100'000'000;
  return epoch >= kEarliestBirth && epoch <= BirthTerm(created_ms).value();
}

}  // namespace cairn::broker

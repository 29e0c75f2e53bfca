// The checked query of GET /records.json.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/types.h"

namespace cairn::console {

// The limits and defaults of one answer. A browser page has a few hundred rows; `cairn consume`
// reads more.
inline constexpr int64_t kMaxRecordsShown = 500;
inline constexpr int64_t kRecordsShown = 50;
inline constexpr int64_t kMaxAnswerBytes = 1 << 20;
inline constexpr int64_t kAnswerBytes = 256 << 10;
inline constexpr int64_t kCutBytes = 4 << 10;
// Below HttpLimits::wait_timeout_ns, and below the one-minute timeout of proxies.
inline constexpr int64_t kMaxWaitMs = 20'000;

enum class RecordsFrom { kOffset, kEarliest, kLatest };

struct RecordsQuery {
  std::string topic;
  PartitionId partition;
  RecordsFrom from = RecordsFrom::kEarliest;
  Offset offset;                    // kOffset
  size_t limit = kRecordsShown;     // records; 1 … kMaxRecordsShown
  size_t max_bytes = kAnswerBytes;  // approximate limit of the answer
  size_t cut_bytes = kCutBytes;     // longer keys, values and headers are cut
  int64_t wait_ns = 0;              // how long to wait when there is no record

  // Parses "topic=T&partition=P&offset=N|earliest|latest&limit=K&max_bytes=B&cut=C&wait_ms=W". Only
  // the topic is required. Errors: INVALID_ARGUMENT, also for an invalid topic name.
  static absl::StatusOr<RecordsQuery> Parse(std::string_view query);
};

}  // namespace cairn::console

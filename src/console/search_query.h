// The checked query of GET /search.json.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "console/record_filter.h"
#include "console/records_query.h"

namespace cairn::console {

// The positions of a search must fit into the URL of a request.
inline constexpr int32_t kMaxSearchedPartitions = 500;

struct SearchQuery {
  std::string topic;
  std::optional<PartitionId> partition;  // nullopt: all of them
  std::optional<int64_t> from_ms;        // records from this time on; nullopt: all
  std::optional<int64_t> until_ms;       // records before this time
  std::map<PartitionId, Offset> at;      // positions from an earlier answer; empty: a new search
  RecordFilter filter;
  bool newest_first = false;     // `at` then holds the offsets before which the search continues
  size_t limit = kRecordsShown;  // records; 1 … kMaxRecordsShown
  size_t cut_bytes = kCutBytes;  // longer keys, values and headers are cut

  // Parses
  // "topic=T&partition=P&from_ms=M&until_ms=M&at=P:N,P:N&text=X&field=F&key=K&order=oldest|newest&limit=K&cut=C".
  // Only the topic is required. Errors: INVALID_ARGUMENT.
  static absl::StatusOr<SearchQuery> Parse(std::string_view query);
};

// Formats positions for the parameter `at`.
std::string WritePlaces(const std::map<PartitionId, Offset>& at);

}  // namespace cairn::console

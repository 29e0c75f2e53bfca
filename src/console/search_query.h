// What GET /search.json asks for, checked.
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

// Where a search goes on has to fit into the address of a request.
inline constexpr int32_t kMaxSearchedPartitions = 500;

struct SearchQuery {
  std::string topic;
  std::optional<PartitionId> partition;  // nullopt: all of them
  std::optional<int64_t> from_ms;        // records from this time on; nullopt: from the first one
  std::optional<int64_t> until_ms;       // and before this one
  std::map<PartitionId, Offset> at;      // where an earlier answer said to go on; empty: anew
  RecordFilter filter;
  size_t limit = kRecordsShown;  // records; 1 … kMaxRecordsShown
  size_t cut_bytes = kCutBytes;  // keys, values and headers that are longer are cut

  // Of "topic=T&partition=P&from_ms=M&until_ms=M&at=P:N,P:N&text=X&field=F&limit=K&cut=C", of which
  // only the topic has to be there. Errors: INVALID_ARGUMENT.
  static absl::StatusOr<SearchQuery> Parse(std::string_view query);
};

// As in the parameter `at`.
std::string WritePlaces(const std::map<PartitionId, Offset>& at);

}  // namespace cairn::console

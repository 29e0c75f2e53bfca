// What `cairn apply` does to a document before it plans, because people write documents and apply
// them to other clusters. Snapshots and the mirror take every entry literally. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "state/document.h"

namespace cairn::state {

// Drops the * that ends a quota's prefix, unless `current` stores the prefix with it. Errors:
// INVALID_ARGUMENT, beginning with the line number, if two entries then name one quota.
absl::Status ResolveQuotaPatterns(const ClusterState& current, Document& document);
// For an export: doubles a literal * at the end of a prefix, so that it stays literal.
void EscapeQuotaPatterns(ClusterState& state);

// One warning for each ACL rule and quota with a * that matches only itself.
std::vector<std::string> FindLiteralPatterns(const ClusterState& state);

// The offsets [start, end) of a partition.
struct LogSpan {
  uint64_t start = 0;
  uint64_t end = 0;
};
// An offset past the end proves that the topic has other records than the exported one. Left unset,
// it would fit once the topic has grown, and the next run would make the group skip records. So the
// group's missing offsets on that topic become the log starts. `logs` has the topics to treat in
// this way. Returns warnings.
std::vector<std::string> RewindForeignOffsets(
    const ClusterState& current, const std::map<std::string, std::vector<LogSpan>>& logs,
    ClusterState& wanted);

}  // namespace cairn::state

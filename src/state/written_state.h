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

// An ACL rule or a quota with a * that matches only itself would deny or limit less than its author
// expects. Errors: INVALID_ARGUMENT, beginning with the line number, unless `current` has it.
absl::Status CheckLiteralPatterns(const ClusterState& current, const Document& document);

// An export of an earlier release has its small retention limits without units, and must still
// apply. Errors: INVALID_ARGUMENT, beginning with the line number, if such a number would change an
// existing topic.
absl::Status CheckBareNumbers(const ClusterState& current, const Document& document);

// Errors: FAILED_PRECONDITION if the document may lack entries of a section in `pruned`, from which
// the unlisted ones are to be deleted.
absl::Status CheckIsComplete(const Document& document, const Sections& pruned);

// The offsets [start, end) of a partition.
struct LogSpan {
  uint64_t start = 0;
  uint64_t end = 0;
};
// A topic of the cluster, as it will be after the changes.
struct TargetTopic {
  std::string id = {};  // "": it is still to be created
  std::vector<LogSpan> partitions = {};
  // Of a mirror topic, which has the records of its source up to its promotion.
  std::string source_id = {};
  bool is_mirroring = false;
  std::vector<uint64_t> promoted_ends = {};
};
struct OffsetChoice {
  bool resets = false;  // the document's offsets replace the present positions
  bool trusts = false;  // topics with other ids have the same records
};
// Removes or replaces the offsets of `document` that must not be set as they are:
//
//   the partition            the offset
//   is the exported one      is set only with `resets`: a missing one has expired or was deleted
//   is another, and empty    becomes its start, so that the group skips nothing
//   is another, with records is an error, unless `trusts` and it lies within the log
//
// An offset before the start of its log becomes that start.
// Leaves to the plan the offsets that would change nothing, and those of unknown partitions.
// Returns notes. Errors: FAILED_PRECONDITION with the ways forward.
absl::StatusOr<std::vector<std::string>> FitOffsets(
    const ClusterState& current, const std::map<std::string, TargetTopic>& topics,
    OffsetChoice choice, Document& document);

}  // namespace cairn::state

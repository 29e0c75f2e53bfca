#include "archive/log_extension.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::archive {

bool IsAhead(const ChainEnd& end, Term last_term, Index last_index) {
  return std::pair(end.term, end.index) > std::pair(last_term, last_index + 1);
}

absl::StatusOr<bool> ExtendLog(log::Log& log, const ArchivedEntries& object) {
  CAIRN_ASSIGN_OR_RETURN(const auto terms, log.Terms());
  const auto holds = [&](Index index, Term term) {
    if (index >= log.end_index()) return false;
    const auto later = std::ranges::upper_bound(terms, index, {}, &log::TermStart::first_index);
    // The entries before the log's start were committed.
    return later == terms.begin() || std::prev(later)->term == term;
  };
  if (!holds(object.entries.front().header.index - 1, object.term_before)) return false;
  const auto first = std::ranges::find_if_not(object.entries, [&](const log::Entry& entry) {
    return holds(entry.header.index, entry.header.term);
  });
  std::vector<log::Entry> missing(first, object.entries.end());
  if (missing.empty()) return true;
  const log::EntryHeader& header = missing.front().header;
  Offset expected = log.end_offset();
  if (header.index < log.end_index()) {
    CAIRN_ASSIGN_OR_RETURN(const auto conflicting,
                           log.ReadByIndex(header.index, header.index + 1, 1));
    if (!conflicting.empty()) expected = conflicting.front().header.base_offset;
  }
  if (header.base_offset != expected || header.term < log.first().term) {
    return absl::FailedPreconditionError(
        base::StrCat("the archive has index ", header.index.value(), " at offset ",
                     header.base_offset.value(), ", and the log at offset ", expected.value()));
  }
  for (log::Entry& entry : missing) {
    // Only the archive flags aborted batches.
    if (entry.header.transactional())
      entry.header.attributes &= uint16_t{UINT16_MAX - log::kHiddenAttribute};
  }
  CAIRN_RETURN_IF_ERROR(log.TruncateSuffix(header.index));
  CAIRN_RETURN_IF_ERROR(log.Write(missing));
  CAIRN_RETURN_IF_ERROR(log.Sync());
  return true;
}

absl::Status RestartLog(log::Log& log, const ArchivedEntries& object) {
  const log::EntryHeader& first = object.entries.front().header;
  CAIRN_RETURN_IF_ERROR(
      log.Reset({.offset = first.base_offset, .index = first.index, .term = object.term_before}));
  return ExtendLog(log, object).status();
}

}  // namespace cairn::archive

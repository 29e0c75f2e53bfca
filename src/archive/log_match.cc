#include "archive/log_match.h"

#include "base/error_info.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "log/loss_gap.h"

namespace cairn::archive {
namespace {

absl::Status Conflict(const ChainEnd& end, std::string_view found) {
  return base::MakeError(
      absl::StatusCode::kFailedPrecondition,
      base::StrCat("the archive and the log have different records: before offset ",
                   end.offset.value(), " the archive has index ", end.index.value() - 1,
                   " of term ", end.term.value(), ", and the log ", found,
                   ". Did two copies of this cluster run?"),
      kConflictReason);
}

}  // namespace

absl::Status CheckContinues(const log::Log& log, const ChainEnd& end) {
  if (end.index == Index(1)) return absl::OkStatus();  // nothing was written
  const log::LogStart first = log.first();
  if (first.index > end.index) {
    if (first.offset >= end.offset) return absl::OkStatus();
    return Conflict(end, base::StrCat("begins at index ", first.index.value(), " with offset ",
                                      first.offset.value()));
  }
  if (first.index == end.index) {
    if (first.offset == end.offset && first.term == end.term) return absl::OkStatus();
    return Conflict(end, base::StrCat("begins there, after term ", first.term.value()));
  }
  const log::LogStart next = log.next();
  if (end.index > next.index) {
    if (next.offset >= end.offset) {
      return Conflict(end, base::StrCat("ends at index ", next.index.value()));
    }
    return absl::OutOfRangeError(base::StrCat("the log ends at index ", next.index.value(),
                                              ", the archive at ", end.index.value()));
  }
  CAIRN_ASSIGN_OR_RETURN(const auto entries, log.ReadByIndex(end.index - 1, end.index, 1));
  if (entries.empty()) return absl::OutOfRangeError("the log was truncated during the comparison");
  const log::EntryHeader& header = entries.front().header;
  if (header.term == end.term && header.end_offset() == end.offset &&
      (header.removed > 0 || header.body_crc == end.body_crc.value_or(header.body_crc))) {
    return absl::OkStatus();
  }
  return Conflict(end, base::StrCat("one of term ", header.term.value(), " that ends at offset ",
                                    header.end_offset().value()));
}

absl::StatusOr<std::optional<log::Entry>> FindGapAtEnd(const log::Log& log, const ChainEnd& end) {
  if (end.offset < log.start_offset() || end.offset >= log.end_offset()) return std::nullopt;
  CAIRN_ASSIGN_OR_RETURN(auto batches, log.ReadAllBatches(end.offset, log.end_offset(), 1));
  if (batches.empty()) return std::nullopt;
  log::EntryHeader& header = batches.front().header;
  if (!log::IsLossGap(header) || header.term <= end.term) return std::nullopt;
  header.record_count = header.removed = static_cast<uint32_t>(header.end_offset() - end.offset);
  header.base_offset = end.offset;
  return batches.front();
}

bool BeginsAfterGap(const log::Log& log, const ChainEnd& end) {
  const log::LogStart first = log.first();
  return first.term > end.term && first.offset >= end.offset + log::kLossGapBatchOffsets;
}

}  // namespace cairn::archive

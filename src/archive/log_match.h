// CheckContinues: whether a chain and a log are the same log.
#pragma once

#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "archive/object_summary.h"
#include "log/log.h"

namespace cairn::archive {

inline constexpr std::string_view kConflictReason = "ARCHIVE_CONFLICT";

// OK when the last entry before `end` is the same in the log, or the log begins behind it. By log
// matching all before it are the same, too. Blocking. Errors: FAILED_PRECONDITION with
// kConflictReason; OUT_OF_RANGE when the log ends before it; as of log::Log::ReadByIndex.
absl::Status CheckContinues(const log::Log& log, const ChainEnd& end);

// If the chain ends with records that the log has given up in an accepted loss: the rest of the
// gap's batch at the chain's end, with which the chain continues. Blocking. Errors: as Log::Read.
absl::StatusOr<std::optional<log::Entry>> FindGapAtEnd(const log::Log& log, const ChainEnd& end);
// True if retention has removed that gap from the log.
bool BeginsAfterGap(const log::Log& log, const ChainEnd& end);

}  // namespace cairn::archive

// CheckContinues: checks that a chain and a local log have the same history.
#pragma once

#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "archive/object_summary.h"
#include "log/log.h"

namespace cairn::archive {

inline constexpr std::string_view kConflictReason = "ARCHIVE_CONFLICT";

// OK if the log has the chain's last entry, or begins after it. By Raft's Log Matching property,
// all earlier entries then match, too. Blocking. Errors: FAILED_PRECONDITION with kConflictReason;
// OUT_OF_RANGE if the log ends earlier; those of log::Log::ReadByIndex.
absl::Status CheckContinues(const log::Log& log, const ChainEnd& end);

// After an accepted loss, the chain may end within the log's gap. Returns the rest of the gap's
// batch from there, or nullopt otherwise. Blocking. Errors: as Log::Read.
absl::StatusOr<std::optional<log::Entry>> FindGapAtEnd(const log::Log& log, const ChainEnd& end);
// True if retention has removed that gap from the log.
bool BeginsAfterGap(const log::Log& log, const ChainEnd& end);

}  // namespace cairn::archive

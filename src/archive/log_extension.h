// ExtendLog: appends archived entries that a log lacks, after the replicas that had them are lost.
#pragma once

#include "absl/status/statusor.h"
#include "archive/archived_entries.h"
#include "log/log.h"

namespace cairn::archive {

// Whether the chain is more up to date, by Raft's rule, than a log with this last entry.
bool IsAhead(const ChainEnd& end, Term last_term, Index last_index);

// Makes the log hold the entries of `object`. Archived entries are committed, so entries that
// conflict with them are truncated. Returns false, and changes nothing, if the log lacks the entry
// before the object. Durable on return. Blocking. Errors: those of the log; FAILED_PRECONDITION if
// the object belongs to another log.
absl::StatusOr<bool> ExtendLog(log::Log& log, const ArchivedEntries& object);

// Discards the log, and starts it with the entries of `object`. The caller has proof that the
// records before the object are deleted. Otherwise as ExtendLog.
absl::Status RestartLog(log::Log& log, const ArchivedEntries& object);

}  // namespace cairn::archive

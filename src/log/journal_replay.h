// Replay: writes the journal's rows into their store files before Log::Open sees them.
//
// A row applies only to the file that has its stamp, and under one stamp a position never gets
// other bytes. So replay is idempotent. docs/formats/journal.md has the decision table.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "env/file_system.h"
#include "log/journal_scan.h"
#include "log/store_header.h"

namespace cairn::log {

struct LogReplay {
  std::string directory;
  std::vector<ScannedRow> rows;
  // The log's topic and partition. Without them, a store that has lost its header is an error.
  std::optional<StoreHeader> identity = {};
  // The result. OK: each row is durable in its store, or obsolete, or lost and below the durable
  // mark, where Log::Open reports it as damage. DATA_LOSS: a store file is missing.
  absl::Status status = {};
};

// Replays the logs, and syncs their files in parallel. No log may be open for writing. Blocking.
void ReplayLogs(env::FileSystem& fs, std::span<LogReplay> logs);

}  // namespace cairn::log

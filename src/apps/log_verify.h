// Checks store files: every header, every body, every record, and that nothing is missing between
// them.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "apps/stored_log.h"

namespace cairn::apps {

struct Finding {
  std::string file;
  uint64_t position = 0;
  uint64_t offset = 0;  // of the first record concerned
  std::string what;     // with expected and found
};

struct VerifyResult {
  uint64_t files = 0;
  uint64_t bytes = 0;
  uint64_t entries = 0;
  uint64_t records = 0;
  std::vector<Finding> findings;
  // Tails that were never acknowledged; the next start cuts them.
  std::vector<Finding> torn_tails;
  // Store files that an interrupted operation has left; the next start removes them.
  std::vector<std::string> leftovers;
};

// Adds what it finds in `stored` to `result`. Tells `on_progress` now and then how many bytes of
// all it has looked at. Errors: only of the file system.
absl::Status VerifyLog(
    env::FileSystem& fs, const StoredLog& stored, const JournalOverlay& journal,
    VerifyResult& result, const std::function<void(uint64_t bytes)>& on_progress = [](uint64_t) {});

}  // namespace cairn::apps

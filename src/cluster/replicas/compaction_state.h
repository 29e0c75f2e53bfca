// The compaction state of a replica, in the file `compaction.snapshot` beside its log: how far the
// log is clean, and the marks that allow deletions to be dropped.
//
// Without the file, the next pass begins at the start of the log, which costs only time. See
// docs/formats/log-start.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "env/file_system.h"

namespace cairn::cluster {

struct CompactionState {
  uint32_t generation = 0;  // of the log (log::Log::generation)
  // Below `clean`, no record has a later one with its key.
  Offset clean;
  std::optional<Offset> last_record;  // the last one below `clean`
  // The newest mark that a pass has used: deletions before it are gone.
  Offset used_mark;

  // A mark says that every member of the group is clean up to an offset. It ages only while this
  // node runs, so a clock jump cannot end a retention early.
  struct Mark {
    Offset before;
    int64_t age_ms = 0;

    friend bool operator==(const Mark&, const Mark&) = default;
  };
  std::vector<Mark> marks;  // ascending, the oldest first

  // Notes a mark from the leader. Keeps only as many marks as the precision of `retention_ms`
  // needs. `age_ms` is negative when the next call of Age covers time before the mark. Returns true
  // if a row was added.
  bool NoteMark(Offset before, int64_t retention_ms, int64_t age_ms = 0);
  void Age(int64_t ms);
  // Deletions before this offset have been readable for long enough.
  Offset DeletionsBefore(int64_t retention_ms) const;

  friend bool operator==(const CompactionState&, const CompactionState&) = default;
};

std::string Encode(const CompactionState& state);
// Errors: DATA_LOSS.
absl::StatusOr<CompactionState> DecodeCompactionState(std::string_view text);

// Loads the state from a replica's directory. Blocking. A missing or damaged file gives the state
// of a log that was never compacted. Errors: those of the file system.
absl::StatusOr<CompactionState> LoadCompactionState(env::FileSystem& fs,
                                                    const std::string& directory,
                                                    uint32_t generation);
absl::Status StoreCompactionState(env::FileSystem& fs, const std::string& directory,
                                  const CompactionState& state);

}  // namespace cairn::cluster

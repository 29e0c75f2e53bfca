// ReadEntries: reads log entries from the archive, for replicas that lack them.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "archive/object_summary.h"
#include "env/object_store.h"
#include "log/entry.h"

namespace cairn::archive {

// The log entries [from, limit). `offset` is the base offset of the first one. If `from` is 0, the
// range begins with the object that contains `offset`.
struct EntryRange {
  Offset offset;
  Index from;
  Index limit;
  // Also reads the small objects after the first one, concurrently and up to kReadAheadBytes.
  bool reads_ahead = false;
};

// Consecutive entries: of one object, or of several with EntryRange::reads_ahead.
struct ArchivedEntries {
  Term term_before;                 // of the entry before the first one
  std::vector<log::Entry> entries;  // not empty; their checksums are verified
  ChainEnd end;                     // of the last object, for CheckContinues
};

// Reads a prefix of the range. `done` runs on the store's executor. Errors: those of the store;
// NOT_FOUND if the archive lacks the first entry, or has its records only through a link; DATA_LOSS
// with the object's name.
using EntriesDone = absl::AnyInvocable<void(absl::StatusOr<ArchivedEntries>)>;
void ReadEntries(env::ObjectStore& store, std::string folder, const EntryRange& range,
                 EntriesDone done);

}  // namespace cairn::archive

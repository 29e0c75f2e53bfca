// ReadEntries: entries of a log as its archive has them, for replicas that have lost them.
#pragma once

#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "archive/object_summary.h"
#include "env/object_store.h"
#include "log/entry.h"

namespace cairn::archive {

// Of a log: the entries [from, limit). The first one has, or would have, this offset.
// With `from` 0, the range begins with the object that has the offset.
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
  std::vector<log::Entry> entries;  // not empty; their checksums are right
  ChainEnd end;                     // of the last object, for CheckContinues
};

// Reads the first of them, as many as one object has. `done` runs on the store's executor; `store`
// outlives that. Errors: of the store; NOT_FOUND when the archive does not have the first one, or
// only as a record of another log, from which this one was restored; DATA_LOSS with the object's
// name.
using EntriesDone = absl::AnyInvocable<void(absl::StatusOr<ArchivedEntries>)>;
void ReadEntries(env::ObjectStore& store, std::string folder, const EntryRange& range,
                 EntriesDone done);

}  // namespace cairn::archive

// ArchiveLoader: reads the entries that leaders refer to from the archive (docs/adr/0038).
//
// An object holds many references, so the loader keeps the rest of each group's last object. That
// takes memory, so it serves only a few groups at a time.
//
// Belongs to one executor.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "archive/archived_entries.h"
#include "base/types.h"
#include "env/clock.h"
#include "env/scope.h"
#include "log/entry.h"

namespace cairn::cluster {

class ArchiveLoader {
 public:
  // As archive::ReadEntries. The callback may run on any thread.
  using Read = std::function<void(GroupId, const archive::EntryRange&, archive::EntriesDone)>;
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::vector<log::Entry>>)>;

  // `clock` and `loop` outlive the loader.
  ArchiveLoader(const env::Clock& clock, env::Executor& loop, Read read);

  // Reads all entries of `range`, which is not empty. Errors: ABORTED while the loader is busy;
  // NOT_FOUND and DATA_LOSS as archive::ReadEntries; others when the store fails or is too slow,
  // and then for every call within a minute.
  void Load(GroupId group, const archive::EntryRange& range, Done done);
  // No callback runs afterwards.
  void Stop();

 private:
  struct Slot {
    std::deque<log::Entry> kept;  // the rest of the last object
    uint64_t serial = 0;          // of the last call
    // While a call is under way:
    Done done;
    archive::EntryRange missing;
    std::vector<log::Entry> loaded;
    size_t loaded_bytes = 0;
    int64_t began_ms = 0;
  };

  int64_t NowMs() const { return clock_.MonotonicNs() / 1'000'000; }
  // Null when that call is over.
  Slot* FindLoading(GroupId group, uint64_t serial);
  void Continue(GroupId group, Slot& slot);
  void OnRead(GroupId group, uint64_t serial, absl::StatusOr<archive::ArchivedEntries> read);
  void Finish(GroupId group, Slot& slot);
  void Fail(GroupId group, const absl::Status& why);

  const env::Clock& clock_;
  const Read read_;
  env::Scope scope_;
  std::map<GroupId, Slot> slots_;
  uint64_t next_serial_ = 1;
  absl::Status store_failure_;
  int64_t store_failed_ms_ = 0;
};

}  // namespace cairn::cluster

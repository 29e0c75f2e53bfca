// RepairObject: writes an object of a chain anew, from the log that its records came from.
//
// The others of the chain stay as they are: the new object begins where the one before it ends, and
// ends where the next one begins.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "archive/archiver.h"

namespace cairn::archive {

struct ObjectRepair {
  Archiver::Dependencies dependencies;
  Archiver::Options options;
  CommittedLog committed;
  // Where the chain ends, when the archiver knows it: the last object has no next one.
  std::optional<Offset> chain_end;
  Offset first;  // of the object
};

// `done` runs on the loop. Errors: NOT_FOUND when no object begins there; DATA_LOSS when the one
// before it is damaged, too; FAILED_PRECONDITION when the log lacks some of its records; of the
// store.
void RepairObject(ObjectRepair repair, absl::AnyInvocable<void(absl::Status)> done);

}  // namespace cairn::archive

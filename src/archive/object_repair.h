// RepairObject: rewrites a corrupt or missing object from the local log.
//
// The chain's other objects stay as they are: the new object begins where the previous object ends,
// and ends where the next object begins.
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
  // The chain's end, if the archiver knows it. Needed for the last object, which has no successor.
  std::optional<Offset> chain_end;
  Offset first;  // of the object
};

// `done` runs on the loop. Errors: NOT_FOUND when no object begins there; DATA_LOSS when the
// previous object is corrupt, too; FAILED_PRECONDITION when the log lacks some of its records; of
// the store.
void RepairObject(ObjectRepair repair, absl::AnyInvocable<void(absl::Status)> done);

}  // namespace cairn::archive

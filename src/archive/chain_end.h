// Where the chain of a partition ends, as the store has it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "archive/object_tail.h"
#include "env/object_store.h"

namespace cairn::archive {

// The last bytes of an object, which contain its tail unless the partition has many producers.
env::ByteRange LikelyTailRange(const env::ObjectInfo& object);

// Reads the end of one object: in one request, unless there are many producers. `done` runs on the
// store's executor; `store` outlives that. Errors: of the store; DATA_LOSS and UNIMPLEMENTED, with
// the object's name.
using TailDone = absl::AnyInvocable<void(absl::StatusOr<ObjectTail>)>;
void ReadTail(env::ObjectStore& store, const env::ObjectInfo& object, TailDone done);

// Finds the last object in `folder` that is named by a number, as ObjectName names them; nullopt
// when there is none. Looks behind `hint` first. Errors: of the store.
using LastInfoDone = absl::AnyInvocable<void(absl::StatusOr<std::optional<env::ObjectInfo>>)>;
void FindLastInfo(env::ObjectStore& store, const std::string& folder, Offset hint,
                  LastInfoDone done);

struct LastObject {
  env::ObjectInfo info;
  ObjectTail tail;
};
// Finds the last object of the chain in `folder` and reads its end; nullopt when there is none.
// Looks behind `hint` first, an offset that the chain has probably passed: a long chain then takes
// one list. Errors: as ReadTail.
using LastObjectDone = absl::AnyInvocable<void(absl::StatusOr<std::optional<LastObject>>)>;
void FindLastObject(env::ObjectStore& store, const std::string& folder, Offset hint,
                    LastObjectDone done);

}  // namespace cairn::archive

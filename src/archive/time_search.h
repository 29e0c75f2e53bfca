// SearchTime: finds a record of a chain by its timestamp.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "archive/chain_reader.h"
#include "base/types.h"
#include "env/object_store.h"

namespace cairn::archive {

// Calls `done`, on the store's executor, with the first offset in `folder` whose record has a
// timestamp >= timestamp_ms, or with the chain's end if there is none. `start` is the log's start,
// and `end_hint` estimates that end. Reads the tails of a few objects, and the records through
// `reader`. Errors: those of the store and the reader, also if the record may be in a lost object.
void SearchTime(env::ObjectStore& store, std::string folder, std::shared_ptr<ChainReader> reader,
                Offset start, Offset end_hint, int64_t timestamp_ms,
                absl::AnyInvocable<void(absl::StatusOr<Offset>)> done);

}  // namespace cairn::archive

// Splits a batch, for a backup that must continue within it. A pure function.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "log/stored_batch.h"

namespace cairn::backup {

// An uncompressed batch that begins at `from`, which lies within `stored`. Its records keep their
// offsets. Errors: DATA_LOSS when the records cannot be read.
absl::StatusOr<log::StoredBatch> BatchTail(log::StoredBatch stored, uint64_t from);

}  // namespace cairn::backup

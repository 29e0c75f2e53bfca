// What a cluster knows about a chain without asking the store. It tells an incomplete copy of the
// archive from a chain whose next records have expired before their upload. See docs/adr/0103.
#pragma once

#include <algorithm>
#include <functional>

#include "absl/status/statusor.h"
#include "base/types.h"

namespace cairn::archive {

struct TrimmedRange {
  Offset deleted_before;  // a client has deleted the records before it
  Offset archived_end;    // the chain has reached it

  // The end of the records that only the archive may still have, if the log begins at
  // `disk_start`; 0 if there are none.
  Offset NeededEnd(Offset disk_start) const {
    const Offset end = std::min(archived_end, disk_start);
    return end > deleted_before ? end : Offset();
  }
};

// Errors: UNAVAILABLE while the range is unknown.
using TrimmedRangeSource = std::function<absl::StatusOr<TrimmedRange>()>;

inline absl::StatusOr<TrimmedRange> NothingTrimmed() { return TrimmedRange(); }

}  // namespace cairn::archive

// The marker that shows Kafka clients a gap at the end of a log (docs/adr/0043).
//
// A Kafka consumer advances only past batches that it receives, so it would never reach the end of
// a log whose last offsets have no records. It skips an abort marker, and advances past it.
#pragma once

#include "base/types.h"
#include "log/entry.h"

namespace cairn::kafka_rpc {

// An abort marker at `offset`, for one response. Its producer id is never allocated.
log::Entry MakeEndMarker(Offset offset, Term term);

}  // namespace cairn::kafka_rpc

// FetchPreload: loads records from other nodes or the archive before a slow client's Fetch reads.
//
// Such records usually arrive after the response that has asked for them, and are cached only
// briefly. A client that pauses between requests would never find them (docs/adr/0064).
//
// Belongs to the connection's loop.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "env/executor.h"
#include "kafka_rpc/records/fetch_reader.h"

namespace cairn::kafka_rpc {

// A client that pauses this long between requests cannot rely on the caches.
inline constexpr int64_t kSlowClientPauseNs = 500'000'000;

// Waits for the part that has gone unserved longest, and briefly for others. `parts` is not empty.
// Calls `done` later, within a few seconds: with null, or with that part if it has not arrived.
void PreloadParts(env::Executor& loop, std::vector<FetchPart*> parts,
                  absl::AnyInvocable<void(FetchPart* late)> done);

}  // namespace cairn::kafka_rpc

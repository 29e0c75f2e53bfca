// Learns the ends of logs on other nodes, before a Fetch response reports them.
#pragma once

#include <vector>

#include "absl/functional/any_invocable.h"
#include "env/executor.h"
#include "kafka_rpc/records/fetch_reader.h"

namespace cairn::kafka_rpc {

// Whether the leader of a part on another node must be asked first. Only on the loop.
bool NeedsEnd(const FetchPart& part);

// Runs `done` on `loop` when all leaders have answered, or after a short time.
void AwaitEnds(env::Executor& loop, const std::vector<FetchPart*>& parts,
               absl::AnyInvocable<void()> done);

}  // namespace cairn::kafka_rpc

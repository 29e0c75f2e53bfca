// Finds where logs begin. That can take a request to the archive or to the leader.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/types.h"
#include "broker/partition.h"
#include "env/executor.h"

namespace cairn::kafka_rpc {

// Returns nullopt if the start may have moved without this node's knowledge.
std::optional<Offset> CurrentStart(const broker::Partition& partition);

// One element for each partition; nullopt if its start was not found within two seconds.
using LogStarts = std::vector<std::optional<Offset>>;

// Call it on `loop`. `done` runs there once, possibly within the call.
void AwaitLogStarts(env::Executor& loop,
                    const std::vector<std::shared_ptr<broker::Partition>>& partitions,
                    absl::AnyInvocable<void(const LogStarts&)> done);

}  // namespace cairn::kafka_rpc

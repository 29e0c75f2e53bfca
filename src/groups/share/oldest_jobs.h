// Finds the age of a queue's backlog.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "groups/share/queue_report.h"

namespace cairn::groups {

class Coordinators;

inline constexpr int64_t kOldestJobsTimeoutNs = 1'000'000'000;

// Reads the first record from each partition's `oldest_offset` on, and sets that and `oldest_ms`.
// The time stays unknown where the read fails, or is not done within kOldestJobsTimeoutNs.
// Thread-safe; `done` runs on any thread.
void FindOldestJobs(Coordinators& coordinators, std::vector<QueuePartition> partitions,
                    absl::AnyInvocable<void(std::vector<QueuePartition>)> done);

}  // namespace cairn::groups

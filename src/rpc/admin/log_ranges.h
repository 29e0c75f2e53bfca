// The offsets of partitions as their leaders report them, for every place that shows offsets,
// record counts or lag. A follower may be behind, and does not serve a compacted partition.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "cluster/node/node.h"
#include "groups/lag.h"

namespace cairn::rpc {

using TopicPartition = std::pair<std::string, int32_t>;
using LogRanges = std::map<TopicPartition, groups::LogRange>;

// Short enough for a scrape or a page of the console to complete while a node is unreachable.
inline constexpr int64_t kLogRangesTimeoutNs = 1'000'000'000;

// Sends one request to each leader. The result omits partitions that do not exist, have no leader,
// or whose leader does not respond in time. Does not block. `done` runs on any thread, possibly
// within the call.
void FetchLogRanges(cluster::Node& node, const std::set<TopicPartition>& partitions,
                    absl::AnyInvocable<void(LogRanges&&)> done);

}  // namespace cairn::rpc

// The partitions that count towards a consumer group's lag.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/node/node.h"
#include "groups/group_records.h"
#include "groups/share/queue_report.h"
#include "rpc/admin/log_ranges.h"

namespace cairn::monitoring {

// The committed offset of each partition; nullopt: it has none.
using GroupOffsets = std::map<rpc::TopicPartition, std::optional<int64_t>>;

// The existing partitions that have a committed offset or are in one of the members' `assignments`,
// as in the RPC DescribeGroup. A recreated topic begins without offsets. While a group of consumers
// has no assignment, all partitions of its topics count, so that its lag does not shrink.
GroupOffsets CurrentOffsets(const cluster::Node& node, std::string_view protocol_type,
                            const std::vector<groups::CommittedOffset>& offsets,
                            const std::vector<std::string>& assignments);

// Gives each partition its lag, if its range is known.
void SetQueueRanges(const rpc::LogRanges& ranges, std::vector<groups::QueuePartition>& partitions);

}  // namespace cairn::monitoring

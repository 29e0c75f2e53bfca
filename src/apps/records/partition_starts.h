// Turns the --from of `cairn consume` into a start for each partition, before anything is printed.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "apps/records/start_position.h"
#include "cairn/admin.h"
#include "cairn/consumer.h"
#include "client/topic_ranges.h"
#include "client/topic_scan.h"

namespace cairn::apps {

// The start of the last `count` records of the partition in `options`, which it reads to count
// them. Blocking. Errors: CANCELLED after an interrupt; those of reading.
absl::StatusOr<StartAt> StartOfLast(const std::shared_ptr<Client>& client,
                                    const ConsumerOptions& options, const client::LogRange& range,
                                    uint64_t count);

// Returns a start for each of `partitions`, of the topic in `options`. For -N, it reads the last
// records to count them. Blocking. Errors: OUT_OF_RANGE for an offset that one of several
// partitions lacks; CANCELLED after an interrupt; those of TopicRanges and of reading.
absl::StatusOr<std::vector<client::PartitionStart>> FindPartitionStarts(
    const std::shared_ptr<Client>& client, const ConsumerOptions& options,
    const StartPosition& position, const std::vector<PartitionInfo>& partitions,
    client::TopicRanges& ranges);

}  // namespace cairn::apps

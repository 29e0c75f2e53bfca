// Requests about the logs of source partitions.
//
// Each function sends one request per leader, and returns one result for each partition that it was
// given, in the same order. A partition appears at most once.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "mirror/source/committed_batches.h"
#include "mirror/source/kafka_client.h"
#include "mirror/source/source_topics.h"

namespace cairn::mirror {

struct SourceRange {
  uint64_t start = 0;
  uint64_t stable_end = 0;  // before the first open transaction
  uint64_t end = 0;

  friend bool operator==(const SourceRange&, const SourceRange&) = default;
};

std::vector<absl::StatusOr<SourceRange>> ReadSourceRanges(KafkaClient& kafka,
                                                          const std::vector<const Route*>& routes);
// For all partitions of a topic.
std::vector<absl::StatusOr<SourceRange>> ReadSourceRanges(KafkaClient& kafka,
                                                          const SourceTopic& topic);

// The first offset with a timestamp from `timestamp_ms` on; nullopt if there is none.
absl::StatusOr<std::optional<uint64_t>> FindSourceOffset(KafkaClient& kafka, const Route& route,
                                                         int64_t timestamp_ms);

// Only their high watermarks.
std::vector<absl::StatusOr<uint64_t>> ReadSourceEnds(KafkaClient& kafka,
                                                     const std::vector<const Route*>& routes);
// Those of all partitions in `metadata`, by topic and partition; or the first error.
absl::StatusOr<std::map<std::pair<std::string, int32_t>, uint64_t>> ReadSourceEnds(
    KafkaClient& kafka, const SourceMetadata& metadata);

struct FetchLimits {
  int32_t wait_ms = 0;
  int32_t partition_bytes = 0;
  int32_t total_bytes = 0;
};
struct Fetched {
  Chunk chunk;
  int64_t high_watermark = kafka::kNoOffset;
};

// Reads committed records from `offsets`. Errors: also OUT_OF_RANGE; as DecodeCommitted.
std::vector<absl::StatusOr<Fetched>> Fetch(KafkaClient& kafka,
                                           const std::vector<const Route*>& routes,
                                           const std::vector<uint64_t>& offsets,
                                           FetchLimits limits);

// The offset at which each of `epochs` ends in the leader's log; kNoOffset if that is unknown.
std::vector<absl::StatusOr<int64_t>> ReadEpochEnds(KafkaClient& kafka,
                                                   const std::vector<const Route*>& routes,
                                                   const std::vector<int32_t>& epochs);

// Appends one encoded batch to each partition with acks=all, and returns its base offset.
std::vector<absl::StatusOr<int64_t>> Produce(KafkaClient& kafka,
                                             const std::vector<const Route*>& routes,
                                             const std::vector<std::string>& batches);

// The last sequence that the partition remembers of a producer; -1 if it does not know it.
absl::StatusOr<int32_t> ReadLastSequence(KafkaClient& kafka, const Route& route, int64_t producer);

// A new producer id, whose epoch is 0.
absl::StatusOr<int64_t> NewProducerId(KafkaClient& kafka);

}  // namespace cairn::mirror

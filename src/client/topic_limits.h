// TopicLimits: the sizes and partitions that a topic accepts, as of its last description. Brokers
// updates them, and producers follow them. Thread-safe.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace cairn::client {

// A producer asks for a partition count again at this age. Until then, it and a new producer may
// write one key to different partitions.
inline constexpr auto kPartitionCountAge = std::chrono::seconds(3);

struct TopicLimits {
  // These defaults apply if a node names no limit.
  static constexpr size_t kDefaultRecordBytes = 1 << 20;
  static constexpr size_t kDefaultBatchBytes = 8 << 20;

  std::atomic<size_t> record_bytes = kDefaultRecordBytes;
  std::atomic<size_t> batch_bytes = kDefaultBatchBytes;
  std::atomic<int32_t> partition_count = 0;  // 0: unknown. It falls only for a recreated topic
};

}  // namespace cairn::client

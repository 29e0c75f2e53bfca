// TopicLimits: the sizes that a topic accepts, as of its last description. Brokers updates them,
// and producers read them for each record. Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>

namespace cairn::client {

struct TopicLimits {
  // These defaults apply if a node names no limit.
  static constexpr size_t kDefaultRecordBytes = 1 << 20;
  static constexpr size_t kDefaultBatchBytes = 8 << 20;

  std::atomic<size_t> record_bytes = kDefaultRecordBytes;
  std::atomic<size_t> batch_bytes = kDefaultBatchBytes;
};

}  // namespace cairn::client

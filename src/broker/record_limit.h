// The limits that Kafka configs cannot express, as entries in a list of configs.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "broker/stored_kafka_configs.h"
#include "broker/topic.h"

namespace cairn::broker {

inline constexpr std::string_view kRecordLimit = "max_record_bytes";
// A batch limit that was not set as max.message.bytes. It admits one record of the largest size.
inline constexpr std::string_view kNativeBatchLimit = "max_batch_bytes";

// Returns nullopt unless `text` is a valid limit.
inline std::optional<int64_t> ParseRecordLimit(std::string_view text) {
  int64_t bytes = 0;
  if (!ParseWhole(text, bytes) || bytes < 1 || bytes > kMaxTopicBatchBytes) return std::nullopt;
  return bytes;
}

}  // namespace cairn::broker

// The checked parameters of a ConsumeRequest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "base/uuid.h"
#include "broker/partition.h"
#include "log/v1/log.pb.h"

namespace cairn::rpc {

enum class ConsumeMode {
  kSingleRecord,  // field `record`, for Proglog's clients
  kRecords,       // field `records`
  kBatches,       // field `batches`
};

enum class StartAt { kOffset, kEarliest, kLatest, kTimestamp };

struct ConsumeInput {
  std::string topic;
  std::string requested_topic;  // as the request has it: "" for the default
  PartitionId partition;
  StartAt start = StartAt::kOffset;
  Offset offset;             // kOffset
  int64_t timestamp_ms = 0;  // kTimestamp
  ConsumeMode mode = ConsumeMode::kSingleRecord;
  size_t max_records = 1;  // of one response, in the mode kRecords
  size_t max_bytes = 0;    // of one response, about; 1 … kMaxResponseBytes
  bool stop_at_end = false;
  bool linearizable = false;  // ask the partition for a read barrier before anything is read
  std::optional<base::Uuid> topic_id;  // the topic must have this id
  bool refuse_beyond_end = false;      // kOffset: fail instead of waiting for the offset to come
  bool sparse = false;  // kBatches: the client skips the gaps that compaction has left
  broker::Isolation isolation = broker::Isolation::kCommitted;
  broker::ReadUntil::Gaps gaps = broker::ReadUntil::Gaps::kSkipped;
};

// Errors: INVALID_ARGUMENT for an unknown `start`, `consistency` or `isolation`, for max_records
// with as_batches, and for a topic_id that is no UUID.
absl::StatusOr<ConsumeInput> ReadConsumeRequest(const logapi::v1::ConsumeRequest& request);

}  // namespace cairn::rpc

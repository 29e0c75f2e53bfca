#include "mirror/back/back_batches.h"

#include <algorithm>
#include <utility>

#include "base/status_macros.h"
#include "kafka/record_batch.h"
#include "log/compression.h"
#include "mirror/batches.h"

namespace cairn::mirror {
namespace {

// Half of Kafka's default limit. A larger record is sent alone.
constexpr size_t kBackBatchBytes = 512 << 10;

}  // namespace

absl::StatusOr<std::deque<BackBatch>> ReadBackBatches(RecordCursor::ChunkReader reader,
                                                      const BackPosition& position, uint64_t end,
                                                      const BackFormat& format) {
  const size_t batch_bytes = std::min(format.max_message_bytes / 2, kBackBatchBytes);
  RecordCursor cursor(std::move(reader), {position.next, end});
  std::deque<BackBatch> batches;
  log::BatchBuilder builder;  // of the last batch
  log::RecordView record;
  std::string original;
  std::string encoded;
  for (size_t bytes = 0; bytes < format.read_ahead_bytes; bytes += encoded.size()) {
    CAIRN_ASSIGN_OR_RETURN(const bool more, cursor.Next());
    if (!more) break;
    record = cursor.record();
    if (position.is_shifted) {
      original = OffsetHeaderValue(format.producer_id, cursor.offset());
      record.headers.push_back({kOffsetHeader, original});
    }
    encoded.clear();
    EncodeRecord(record, record.timestamp_ms, builder.record_count(), encoded);
    if (!builder.empty() && (builder.size_bytes() + encoded.size() > batch_bytes ||
                             (!position.is_shifted && cursor.offset() != batches.back().end))) {
      batches.back().batch = builder.Take();
    }
    if (builder.empty()) batches.push_back({.first = cursor.offset()});
    builder.Add(record);
    batches.back().end = cursor.offset() + 1;
  }
  if (!builder.empty()) batches.back().batch = builder.Take();
  return batches;
}

bool CanKeepOffsets(const std::deque<BackBatch>& batches, uint64_t source_end, uint64_t max_gap) {
  uint64_t total = 0;
  for (const BackBatch& one : batches) {
    if (one.first < source_end) return false;
    const uint64_t gap = one.first - std::exchange(source_end, one.end);
    if (gap > 1 || max_gap == 0) total += gap;
  }
  return total <= max_gap;
}

absl::StatusOr<std::string> EncodeBackBatch(const BackBatch& from, int32_t sequence,
                                            const BackFormat& format) {
  log::Batch batch;
  for (const log::Codec codec : {log::Codec::kLz4, log::Codec::kGzip, log::Codec::kZstd}) {
    batch = from.batch;
    CAIRN_RETURN_IF_ERROR(log::CompressBatch(batch, codec));
    if (kafka::kBatchHeaderBytes + batch.records.size() <= format.max_message_bytes) break;
  }
  batch.producer_id = format.producer_id;
  batch.producer_epoch = 0;
  batch.base_sequence = sequence;
  const log::Entry entry = log::MakeBatchEntry(std::move(batch), Index(), Term(), Offset());
  std::string bytes(kafka::kBatchHeaderBytes, '\0');
  kafka::EncodeBatchHeader(entry.header, bytes.data());
  bytes += entry.body();
  return bytes;
}

}  // namespace cairn::mirror

#include "mirror/record_cursor.h"

#include <utility>

#include "base/status_macros.h"
#include "base/strings.h"
#include "mirror/batches.h"
#include "mirror/source/source_logs.h"

namespace cairn::mirror {
namespace {

// A broker may need a moment to load records from object storage.
constexpr int32_t kCursorWaitMs = 500;

}  // namespace

absl::StatusOr<bool> RecordCursor::NextBatch() {
  records_.reset();
  while (batches_read_ == chunk_.batches.size()) {
    const uint64_t from = chunk_.next;
    if (from >= range_.end) return false;
    CAIRN_ASSIGN_OR_RETURN(chunk_, reader_(from));
    batches_read_ = 0;
    if (chunk_.next <= from) return false;
  }
  log::StoredBatch& stored = chunk_.batches[batches_read_++];
  CAIRN_ASSIGN_OR_RETURN(plain_, PlainRecords(stored));
  records_.emplace(plain_, stored.batch.base_timestamp_ms);
  return true;
}

absl::StatusOr<bool> RecordCursor::Next() {
  while (true) {
    if (!records_) {
      CAIRN_ASSIGN_OR_RETURN(const bool has_batch, NextBatch());
      if (!has_batch) return false;
    }
    const log::StoredBatch& stored = chunk_.batches[batches_read_ - 1];
    const auto has_record = records_->Next(record_);
    if (!has_record.ok()) return CannotMirrorBatch(stored.base_offset, has_record.status());
    if (!*has_record) {
      records_.reset();
      continue;
    }
    has_append_time_ = stored.batch.append_time;
    if (has_append_time_) record_.timestamp_ms = stored.batch.max_timestamp_ms;
    offset_ = stored.base_offset + records_->offset_delta();
    if (offset_ >= range_.start) return offset_ < range_.end;
  }
}

RecordCursor::ChunkReader SourceReader(KafkaClient& kafka, const Route& route, int32_t read_bytes) {
  return [&kafka, &route, read_bytes](uint64_t from) -> absl::StatusOr<Chunk> {
    const int64_t deadline_ms = kafka.access().NowMs() + kafka.access().timeout_ms;
    while (kafka.access().NowMs() < deadline_ms) {
      auto fetched = Fetch(kafka, {&route}, {from}, {kCursorWaitMs, read_bytes, read_bytes});
      if (!fetched[0].ok()) return fetched[0].status();
      if (fetched[0]->chunk.next > from) return std::move(fetched[0]->chunk);
    }
    return SourceError(absl::StatusCode::kUnavailable,
                       base::StrCat("the source returns nothing at offset ", from));
  };
}

RecordCursor::ChunkReader TargetReader(const client::MirrorTarget& target,
                                       const broker::TopicInfo& topic, int32_t partition) {
  return [&target, &topic, partition](uint64_t from) -> absl::StatusOr<Chunk> {
    Chunk chunk{.next = from};
    CAIRN_ASSIGN_OR_RETURN(chunk.batches,
                           target.Read(topic, partition, from, RecordCursor::kReadBytes));
    if (!chunk.batches.empty()) chunk.next = chunk.batches.back().end_offset();
    return chunk;
  };
}

}  // namespace cairn::mirror

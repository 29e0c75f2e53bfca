#include "mirror/batches.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "log/compression.h"
#include "log/entry.h"
#include "mirror/errors.h"

namespace cairn::mirror {
namespace {

void PutVarint(int64_t value, std::string& to) {
  char bytes[base::kMaxVarintBytes];
  to.append(bytes, base::EncodeVarint(bytes, value));
}

void PutBytes(std::optional<std::string_view> bytes, std::string& to) {
  PutVarint(bytes ? static_cast<int64_t>(bytes->size()) : -1, to);
  if (bytes) to += *bytes;
}

// Drops the records before `from`, and gives all records the append time if the batch has one.
absl::Status Rewrite(uint64_t from, log::StoredBatch& stored) {
  log::Batch& batch = stored.batch;
  const std::string original = std::exchange(batch.records, {});
  const uint64_t skipped = from - stored.base_offset;
  log::RecordsReader reader(original, 0);
  log::RecordView record;
  uint32_t kept = 0;
  while (true) {
    const auto more = reader.Next(record);
    if (!more.ok()) return CannotMirrorBatch(stored.base_offset, more.status());
    if (!*more) break;
    if (reader.offset_delta() < skipped) continue;
    EncodeRecord(record, batch.append_time ? 0 : record.timestamp_ms,
                 reader.offset_delta() - skipped, batch.records);
    ++kept;
  }
  if (batch.append_time) batch.base_timestamp_ms = batch.max_timestamp_ms;
  stored.base_offset = from;
  batch.record_count -= static_cast<uint32_t>(skipped);
  batch.removed = batch.record_count - kept;
  return absl::OkStatus();
}

// Makes the batch begin at `from`, which lies within it, and gives it one of `codecs`.
absl::Status Adapt(uint64_t from, Codecs codecs, log::StoredBatch& stored) {
  log::Batch& batch = stored.batch;
  const bool lacks_codec = codecs == Codecs::kLz4AndZstd &&
                           (batch.codec == log::Codec::kGzip || batch.codec == log::Codec::kSnappy);
  const bool needs_rewrite = from > stored.base_offset || batch.append_time;
  if (lacks_codec || needs_rewrite) {
    const log::Codec codec = lacks_codec ? log::Codec::kLz4 : batch.codec;
    CAIRN_ASSIGN_OR_RETURN(batch.records, PlainRecords(stored));
    batch.codec = log::Codec::kNone;
    if (needs_rewrite) CAIRN_RETURN_IF_ERROR(Rewrite(from, stored));
    if (codec != log::Codec::kNone && !batch.records.empty()) {
      CAIRN_RETURN_IF_ERROR(log::CompressBatch(batch, codec));
    }
  }
  // Some producers write a wrong maximum, so the node computes it.
  if (!batch.records.empty()) batch.max_timestamp_ms = log::kUnknownTimestampMs;
  return absl::OkStatus();
}

}  // namespace

absl::Status CannotMirrorBatch(uint64_t offset, const absl::Status& why) {
  return Stopped(
      base::StrCat("the batch at offset ", offset, " cannot be mirrored: ", why.message()));
}

absl::StatusOr<std::string> PlainRecords(log::StoredBatch& stored) {
  log::Batch& batch = stored.batch;
  if (batch.codec == log::Codec::kNone) return std::exchange(batch.records, {});
  auto plain = log::Decompress(batch.codec, batch.records, log::kMaxBodyBytes);
  if (!plain.ok()) return CannotMirrorBatch(stored.base_offset, plain.status());
  return plain;
}

void EncodeRecord(const log::RecordView& record, int64_t timestamp_delta, uint64_t offset_delta,
                  std::string& section) {
  std::string body(1, '\0');  // the attributes
  PutVarint(timestamp_delta, body);
  PutVarint(static_cast<int64_t>(offset_delta), body);
  PutBytes(record.key, body);
  PutBytes(record.value, body);
  PutVarint(static_cast<int64_t>(record.headers.size()), body);
  for (const log::HeaderView& header : record.headers) {
    PutBytes(header.name, body);
    PutBytes(header.value, body);
  }
  PutBytes(body, section);
}

void CoverGap(uint64_t from, uint64_t to, const BatchSink& sink) {
  while (from < to) {
    const auto offsets = static_cast<uint32_t>(std::min<uint64_t>(to - from, kMaxGapOffsets));
    sink({.batch = {.record_count = offsets,
                    .removed = offsets,
                    .base_timestamp_ms = log::kNoRecordTimestampMs,
                    .max_timestamp_ms = log::kNoRecordTimestampMs},
          .base_offset = from});
    from += offsets;
  }
}

absl::Status CoverChunk(Chunk chunk, uint64_t from, Codecs codecs, const BatchSink& sink) {
  for (log::StoredBatch& stored : chunk.batches) {
    CoverGap(from, stored.base_offset, sink);
    from = std::max(from, stored.base_offset);
    CAIRN_RETURN_IF_ERROR(Adapt(from, codecs, stored));
    if (stored.batch.records.empty()) continue;  // its last offsets become part of the next gap
    from = stored.end_offset();
    sink(std::move(stored));
  }
  CoverGap(from, chunk.next, sink);
  return absl::OkStatus();
}

}  // namespace cairn::mirror

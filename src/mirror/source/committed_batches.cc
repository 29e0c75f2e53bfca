#include "mirror/source/committed_batches.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "base/crc32c.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "kafka/big_endian.h"
#include "kafka/record_batch.h"
#include "log/records.h"
#include "mirror/errors.h"

namespace cairn::mirror {
namespace {

// https://kafka.apache.org/documentation/#recordbatch
constexpr size_t kLengthEnd = 12;  // the length counts the bytes after it
constexpr size_t kMagicPosition = 16;
constexpr size_t kChecksumEnd = 21;  // the checksum covers the bytes after it
constexpr uint16_t kCodecMask = 7;
constexpr uint16_t kTransactionalBit = 1 << 4;
constexpr uint16_t kControlBit = 1 << 5;

// Takes big-endian numbers from bytes that are known to be long enough.
class HeaderFields {
 public:
  explicit HeaderFields(std::string_view bytes) : next_(bytes.data()) {}

  template <typename T>
  T Take() {
    return kafka::LoadBigEndian<T>(std::exchange(next_, next_ + sizeof(T)));
  }

 private:
  const char* next_;
};

struct SourceBatch {
  log::StoredBatch stored;
  int32_t leader_epoch = 0;
  uint16_t attributes = 0;
  int64_t producer_id = 0;
  int32_t base_sequence = 0;
};

absl::Status CorruptBatch(int64_t offset) {
  return SourceError(absl::StatusCode::kUnavailable,
                     base::StrCat("the source's batch at offset ", offset, " is corrupt"));
}

absl::StatusOr<SourceBatch> DecodeSourceBatch(std::string_view bytes) {
  HeaderFields fields(bytes);
  const auto base_offset = fields.Take<int64_t>();
  if (bytes.size() <= kMagicPosition) return CorruptBatch(base_offset);
  if (const char magic = bytes[kMagicPosition]; magic != 2) {
    return Stopped(base::StrCat("offset ", base_offset, " has message format ", int{magic},
                                ", and only format 2 can be mirrored"));
  }
  if (bytes.size() < kafka::kBatchHeaderBytes) return CorruptBatch(base_offset);
  SourceBatch result;
  log::Batch& batch = result.stored.batch;
  fields.Take<int32_t>();  // the length
  result.leader_epoch = fields.Take<int32_t>();
  fields.Take<int8_t>();  // the format
  const auto checksum = fields.Take<uint32_t>();
  result.attributes = fields.Take<uint16_t>();
  const int64_t offsets = int64_t{fields.Take<int32_t>()} + 1;
  batch.base_timestamp_ms = fields.Take<int64_t>();
  batch.max_timestamp_ms = fields.Take<int64_t>();
  result.producer_id = fields.Take<int64_t>();
  fields.Take<int16_t>();  // the producer's epoch
  result.base_sequence = fields.Take<int32_t>();
  const auto records = fields.Take<int32_t>();
  if (checksum != base::Crc32c(bytes.substr(kChecksumEnd)) || base_offset < 0 || offsets < 1 ||
      records < 0 || records > offsets ||
      (result.attributes & kCodecMask) > static_cast<uint16_t>(log::Codec::kZstd)) {
    return CorruptBatch(base_offset);
  }
  result.stored.base_offset = static_cast<uint64_t>(base_offset);
  batch.record_count = static_cast<uint32_t>(offsets);
  batch.removed = static_cast<uint32_t>(offsets - records);
  batch.codec = static_cast<log::Codec>(result.attributes & kCodecMask);
  batch.append_time = (result.attributes & log::kAppendTimeAttribute) != 0;
  batch.records = bytes.substr(kafka::kBatchHeaderBytes);
  return result;
}

// Follows the aborted transactions through the batches of one response, as a Kafka consumer does.
class AbortedTransactions {
 public:
  explicit AbortedTransactions(std::vector<kafka::FetchResponse::Aborted> aborted)
      : upcoming_(std::move(aborted)) {
    std::ranges::sort(upcoming_, std::greater(), &kafka::FetchResponse::Aborted::first_offset);
  }

  // Whether the next batch holds committed records.
  absl::StatusOr<bool> IsCommittedData(const SourceBatch& next) {
    while (!upcoming_.empty() &&
           std::cmp_less(upcoming_.back().first_offset, next.stored.end_offset())) {
      producers_.insert(upcoming_.back().producer_id);
      upcoming_.pop_back();
    }
    const log::Batch& batch = next.stored.batch;
    if (batch.removed == batch.record_count) return false;
    if ((next.attributes & kControlBit) == 0) {
      return (next.attributes & kTransactionalBit) == 0 || !producers_.contains(next.producer_id);
    }
    log::RecordView marker;  // its key is a version and a type of two bytes each; 0 is an abort
    const auto read = log::RecordsReader(batch.records, 0).Next(marker);
    if (!read.ok() || !marker.key || marker.key->size() < 2 * sizeof(int16_t)) {
      return CorruptBatch(static_cast<int64_t>(next.stored.base_offset));
    }
    if (kafka::LoadBigEndian<int16_t>(marker.key->data() + sizeof(int16_t)) == 0) {
      producers_.erase(next.producer_id);
    }
    return false;
  }

 private:
  std::vector<kafka::FetchResponse::Aborted> upcoming_;  // the next one is last
  std::set<int64_t> producers_;
};

absl::Status AddToChunk(std::string_view bytes, AbortedTransactions& aborted, Chunk& chunk) {
  CAIRN_ASSIGN_OR_RETURN(SourceBatch next, DecodeSourceBatch(bytes));
  CAIRN_ASSIGN_OR_RETURN(const bool is_committed, aborted.IsCommittedData(next));
  if (next.stored.end_offset() <= chunk.next) return absl::OkStatus();
  if (next.stored.base_offset > chunk.next || next.stored.batch.removed > 0) {
    chunk.is_compacted = true;
  }
  chunk.next = next.stored.end_offset();
  chunk.last_epoch = next.leader_epoch;
  if (next.producer_id >= 0 && (next.attributes & (kTransactionalBit | kControlBit)) == 0) {
    chunk.written.push_back(
        {next.producer_id, next.base_sequence, next.stored.base_offset, chunk.next});
  }
  if (is_committed) chunk.batches.push_back(std::move(next.stored));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Chunk> DecodeCommitted(std::string_view records,
                                      std::vector<kafka::FetchResponse::Aborted> aborted,
                                      uint64_t from) {
  Chunk chunk{.next = from};
  AbortedTransactions transactions(std::move(aborted));
  while (records.size() >= kLengthEnd) {
    const size_t size =
        kLengthEnd + kafka::LoadBigEndian<uint32_t>(records.data() + sizeof(int64_t));
    if (size > records.size()) break;
    if (absl::Status added = AddToChunk(records.substr(0, size), transactions, chunk);
        !added.ok()) {
      if (chunk.next == from) return added;
      break;
    }
    records.remove_prefix(size);
  }
  return chunk;
}

}  // namespace cairn::mirror

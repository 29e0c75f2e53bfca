#include "kafka/record_batch.h"

#include <cstdint>

#include "base/crc32c.h"
#include "base/crc32c_combine.h"
#include "base/strings.h"
#include "kafka/big_endian.h"

namespace cairn::kafka {
namespace {

enum : size_t {
  kBaseOffsetAt = 0,
  kLengthAt = 8,  // of what follows it
  kLeaderEpochAt = 12,
  kMagicAt = 16,
  kCrcAt = 17,  // of all that follows it
  kAttributesAt = 21,
  kLastOffsetDeltaAt = 23,
  kBaseTimestampAt = 27,
  kMaxTimestampAt = 35,
  kProducerIdAt = 43,
  kProducerEpochAt = 51,
  kBaseSequenceAt = 53,
  kRecordCountAt = 57,
};
constexpr size_t kSummedHeaderBytes = kBatchHeaderBytes - kAttributesAt;
constexpr int8_t kMagic = 2;

// Bits of the attributes.
constexpr uint16_t kCodecBits = 7;
constexpr uint16_t kOwnAttributes = log::kHiddenAttribute | log::kShortWindowAttribute;

constexpr int32_t kMaxRecords = 1 << 20;  // as log::BatchLimits

template <typename T>
T Load(std::string_view bytes, size_t at) {
  return LoadBigEndian<T>(bytes.data() + at);
}

std::optional<Refusal> CheckAttributes(uint16_t attributes) {
  if ((attributes & kCodecBits) > static_cast<uint16_t>(log::Codec::kZstd)) {
    return Refusal{ErrorCode::kUnsupportedCompression,
                   base::StrCat("unknown compression ", attributes & kCodecBits)};
  }
  if ((attributes & log::kAppendTimeAttribute) != 0) {
    return Refusal{ErrorCode::kInvalidTimestamp, "only the broker can set the log append time"};
  }
  if ((attributes & ~(kCodecBits | log::kTransactionalAttribute)) != 0) {
    return Refusal{ErrorCode::kInvalidRecord,
                   base::StrCat("unknown attributes of the batch: ", attributes)};
  }
  return std::nullopt;
}

}  // namespace

std::optional<Refusal> DecodeBatch(std::string_view bytes, log::Batch& batch) {
  if (bytes.size() <= kMagicAt) {
    return Refusal{ErrorCode::kInvalidRecord,
                   base::StrCat("a batch of ", bytes.size(), " bytes has an incomplete header")};
  }
  // Older formats have other headers, but this byte at the same place.
  if (const auto magic = Load<int8_t>(bytes, kMagicAt); magic != kMagic) {
    return Refusal{ErrorCode::kInvalidRecord,
                   base::StrCat("message format ", int{magic}, " is not supported, only 2")};
  }
  if (bytes.size() < kBatchHeaderBytes) {
    return Refusal{ErrorCode::kInvalidRecord,
                   base::StrCat("a batch of ", bytes.size(), " bytes has an incomplete header")};
  }
  const auto length = Load<int32_t>(bytes, kLengthAt);
  if (const auto expected = static_cast<int64_t>(bytes.size() - kLeaderEpochAt);
      length != expected) {
    return Refusal{ErrorCode::kInvalidRecord,
                   base::StrCat("the batch declares a length of ", length, " bytes, but ", expected,
                                " follow; send one batch per partition")};
  }
  const std::string_view records = bytes.substr(kBatchHeaderBytes);
  const uint32_t records_crc = base::Crc32c(records);
  const uint32_t crc = base::CombineCrc32c(
      base::Crc32c(bytes.substr(kAttributesAt, kSummedHeaderBytes)), records_crc, records.size());
  if (crc != Load<uint32_t>(bytes, kCrcAt)) {
    return Refusal{ErrorCode::kCorruptMessage, "the checksum of the batch is wrong"};
  }
  const auto attributes = Load<uint16_t>(bytes, kAttributesAt);
  if (auto refusal = CheckAttributes(attributes)) return refusal;
  const auto count = Load<int32_t>(bytes, kRecordCountAt);
  if (count < 1 || count > kMaxRecords) {
    return Refusal{
        ErrorCode::kInvalidRecord,
        base::StrCat("a batch of ", count, " records; from 1 to ", kMaxRecords, " are allowed")};
  }
  if (const auto delta = Load<int32_t>(bytes, kLastOffsetDeltaAt); delta != count - 1) {
    return Refusal{ErrorCode::kInvalidRecord,
                   base::StrCat("the last offset delta is ", delta, " for ", count, " records")};
  }
  batch.codec = static_cast<log::Codec>(attributes & kCodecBits);
  batch.record_count = static_cast<uint32_t>(count);
  batch.base_timestamp_ms = Load<int64_t>(bytes, kBaseTimestampAt);
  batch.max_timestamp_ms = log::kUnknownTimestampMs;
  // Without an id, epoch and sequence mean nothing: some clients leave them at 0.
  if (const auto producer = Load<int64_t>(bytes, kProducerIdAt); producer >= 0) {
    batch.producer_id = producer;
    batch.producer_epoch = Load<int16_t>(bytes, kProducerEpochAt);
    batch.base_sequence = Load<int32_t>(bytes, kBaseSequenceAt);
  }
  if ((attributes & log::kTransactionalAttribute) != 0) {
    if (batch.producer_id == log::kNoProducerId) {
      return Refusal{ErrorCode::kInvalidRecord, "a transactional batch has no producer id"};
    }
    batch.transaction.role = log::TransactionRole::kRecords;
  }
  batch.records.assign(records);
  batch.records_crc = records_crc;
  batch.from_kafka = true;
  return std::nullopt;
}

std::optional<BatchProducer> TransactionalProducerOf(std::string_view bytes) {
  if (bytes.size() < kBatchHeaderBytes || Load<int8_t>(bytes, kMagicAt) != kMagic ||
      (Load<uint16_t>(bytes, kAttributesAt) & log::kTransactionalAttribute) == 0) {
    return std::nullopt;
  }
  return BatchProducer{Load<int64_t>(bytes, kProducerIdAt), Load<int16_t>(bytes, kProducerEpochAt)};
}

void EncodeBatchHeader(const log::EntryHeader& entry, char* to) {
  StoreBigEndian(to + kBaseOffsetAt, entry.base_offset.value());
  StoreBigEndian(to + kLengthAt,
                 static_cast<uint32_t>(kBatchHeaderBytes - kLeaderEpochAt) + entry.body_bytes);
  StoreBigEndian(to + kLeaderEpochAt, entry.term.value());
  StoreBigEndian(to + kMagicAt, kMagic);
  StoreBigEndian(to + kAttributesAt, static_cast<uint16_t>(entry.attributes & ~kOwnAttributes));
  StoreBigEndian(to + kLastOffsetDeltaAt, entry.record_count - 1);
  StoreBigEndian(to + kBaseTimestampAt, entry.base_timestamp_ms);
  StoreBigEndian(to + kMaxTimestampAt, entry.max_timestamp_ms);
  StoreBigEndian(to + kProducerIdAt, entry.producer_id);
  StoreBigEndian(to + kProducerEpochAt, entry.producer_epoch);
  StoreBigEndian(to + kBaseSequenceAt, entry.is_marker() ? log::kNoSequence : entry.base_sequence);
  StoreBigEndian(to + kRecordCountAt, entry.records_left());
  StoreBigEndian(to + kCrcAt,
                 base::CombineCrc32c(base::Crc32c({to + kAttributesAt, kSummedHeaderBytes}),
                                     entry.body_crc, entry.body_bytes));
}

}  // namespace cairn::kafka

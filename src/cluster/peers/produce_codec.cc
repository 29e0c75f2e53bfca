#include "cluster/peers/produce_codec.h"

#include <algorithm>
#include <cstdint>

#include "base/bytes.h"
#include "base/strings.h"
#include "base/trace_context.h"

namespace cairn::cluster {
namespace {

using base::LoadLittleEndian;
using base::StoreLittleEndian;

enum : size_t {
  kGroupAt = 0,
  kExpectedAt = 8,
  kCountAt = 16,
  kCodecAt = 20,
  kBaseTimestampAt = 21,
  kMaxTimestampAt = 29,
  kProducerIdAt = 37,
  kEpochAt = 45,
  kSequenceAt = 47,
  kRecordsAt = 51,
};
constexpr uint64_t kNoExpectedOffset = UINT64_MAX;
// Flags in the codec byte. kTraced: a trace context precedes the records. kThinned: the count of
// removed records (4) precedes them.
constexpr uint8_t kTraced = 0x80;
constexpr uint8_t kThinned = 0x40;
// Members of log::Batch. Nodes before 0.4 reject these flags.
constexpr uint8_t kMayBeginAnywhere = 0x20;
constexpr uint8_t kFromKafka = 0x10;
constexpr uint8_t kHasAppendTime = 0x08;
constexpr uint8_t kCodecMask = 0x07;

// Flags after the sender.
constexpr uint8_t kPrivilegedSender = 0x01;
constexpr uint8_t kInTransaction = 0x02;
constexpr uint8_t kIsCopy = 0x04;

enum : size_t { kOffsetAt = 0, kTimestampAt = 8, kDuplicateAt = 16, kResultBytes = 17 };

}  // namespace

std::string Encode(const ForwardedProduce& produce) {
  const log::Batch& batch = produce.batch;
  std::string bytes;
  const bool traced = batch.trace.sampled && batch.trace.valid();
  const bool thinned = batch.removed > 0;
  const size_t header_bytes = kRecordsAt + (traced ? base::kTraceContextBytes : 0);
  constexpr size_t kMaxOptionalBytes = 46;  // so that no later field copies the records again
  bytes.reserve(header_bytes + batch.records.size() + batch.sender.name.size() + kMaxOptionalBytes);
  bytes.resize(header_bytes);
  char* const to = bytes.data();
  StoreLittleEndian<uint64_t>(to + kGroupAt, produce.group.value());
  StoreLittleEndian<uint64_t>(to + kExpectedAt, produce.expected_offset
                                                    ? produce.expected_offset->value()
                                                    : kNoExpectedOffset);
  StoreLittleEndian<uint32_t>(to + kCountAt, batch.record_count);
  StoreLittleEndian<uint8_t>(
      to + kCodecAt, static_cast<uint8_t>(static_cast<uint8_t>(batch.codec) |
                                          (traced ? kTraced : 0) | (thinned ? kThinned : 0) |
                                          (batch.may_begin_anywhere ? kMayBeginAnywhere : 0) |
                                          (batch.from_kafka ? kFromKafka : 0) |
                                          (batch.append_time ? kHasAppendTime : 0)));
  StoreLittleEndian<int64_t>(to + kBaseTimestampAt, batch.base_timestamp_ms);
  StoreLittleEndian<int64_t>(to + kMaxTimestampAt, batch.max_timestamp_ms);
  StoreLittleEndian<int64_t>(to + kProducerIdAt, batch.producer_id);
  StoreLittleEndian<int16_t>(to + kEpochAt, batch.producer_epoch);
  StoreLittleEndian<int32_t>(to + kSequenceAt, batch.base_sequence);
  if (traced) base::EncodeTraceContext(batch.trace, to + kRecordsAt);
  if (thinned) base::AppendLittleEndian<uint32_t>(bytes, batch.removed);
  bytes += batch.records;
  return bytes;
}

absl::StatusOr<ForwardedProduce> DecodeForwardedProduce(std::string_view bytes) {
  if (bytes.size() < kRecordsAt) {
    return absl::InvalidArgumentError(
        base::StrCat("a forwarded produce request of ", bytes.size(), " bytes"));
  }
  const char* const from = bytes.data();
  ForwardedProduce produce;
  produce.group = GroupId(LoadLittleEndian<uint64_t>(from + kGroupAt));
  const auto expected = LoadLittleEndian<uint64_t>(from + kExpectedAt);
  if (expected != kNoExpectedOffset) produce.expected_offset = Offset(expected);
  log::Batch& batch = produce.batch;
  batch.record_count = LoadLittleEndian<uint32_t>(from + kCountAt);
  const auto codec_and_flag = LoadLittleEndian<uint8_t>(from + kCodecAt);
  const bool traced = (codec_and_flag & kTraced) != 0;
  const bool thinned = (codec_and_flag & kThinned) != 0;
  batch.may_begin_anywhere = (codec_and_flag & kMayBeginAnywhere) != 0;
  batch.from_kafka = (codec_and_flag & kFromKafka) != 0;
  batch.append_time = (codec_and_flag & kHasAppendTime) != 0;
  const auto codec = static_cast<uint8_t>(codec_and_flag & kCodecMask);
  if (codec > static_cast<uint8_t>(log::Codec::kZstd)) {
    return absl::InvalidArgumentError(base::StrCat("unknown codec ", static_cast<int>(codec)));
  }
  batch.codec = static_cast<log::Codec>(codec);
  batch.base_timestamp_ms = LoadLittleEndian<int64_t>(from + kBaseTimestampAt);
  batch.max_timestamp_ms = LoadLittleEndian<int64_t>(from + kMaxTimestampAt);
  batch.producer_id = LoadLittleEndian<int64_t>(from + kProducerIdAt);
  batch.producer_epoch = LoadLittleEndian<int16_t>(from + kEpochAt);
  batch.base_sequence = LoadLittleEndian<int32_t>(from + kSequenceAt);
  bytes.remove_prefix(kRecordsAt);
  if (traced) {
    if (bytes.size() < base::kTraceContextBytes) {
      return absl::InvalidArgumentError("a forwarded produce request ends in its trace context");
    }
    const auto trace = base::DecodeTraceContext(bytes.substr(0, base::kTraceContextBytes));
    if (trace && trace->sampled) batch.trace = *trace;
    bytes.remove_prefix(base::kTraceContextBytes);
  }
  if (thinned) {
    if (bytes.size() < sizeof(uint32_t)) {
      return absl::InvalidArgumentError("a forwarded produce request ends before its records");
    }
    batch.removed = LoadLittleEndian<uint32_t>(bytes.data());
    bytes.remove_prefix(sizeof(uint32_t));
  }
  batch.records = bytes;
  return produce;
}

std::string EncodeTransactional(const ForwardedProduce& produce) {
  const log::BatchTransaction& transaction = produce.batch.transaction;
  std::string bytes = Encode(produce);
  base::AppendLittleEndian(bytes, static_cast<uint8_t>(transaction.role));
  base::AppendLittleEndian(bytes, transaction.number);
  base::AppendLittleEndian(bytes, transaction.coordinator_epoch);
  return bytes;
}

absl::StatusOr<ForwardedProduce> DecodeTransactionalProduce(std::string_view bytes) {
  constexpr size_t kTransactionBytes = 13;
  const size_t end = bytes.size() - std::min(bytes.size(), kTransactionBytes);
  auto produce = DecodeForwardedProduce(bytes.substr(0, end));
  if (!produce.ok()) return produce;
  const auto role = static_cast<log::TransactionRole>(bytes[end]);
  if (role == log::TransactionRole::kNone || role > log::TransactionRole::kAbortHanging) {
    return absl::InvalidArgumentError("a forwarded batch has an unknown role in its transaction");
  }
  produce->batch.transaction = {.role = role,
                                .number = LoadLittleEndian<int64_t>(&bytes[end + 1]),
                                .coordinator_epoch = LoadLittleEndian<int32_t>(&bytes[end + 9])};
  return produce;
}

std::string EncodeWithSender(const ForwardedProduce& produce) {
  const base::PoolUser& sender = produce.batch.sender;
  const bool transactional = produce.batch.transaction.role != log::TransactionRole::kNone;
  std::string bytes = transactional ? EncodeTransactional(produce) : Encode(produce);
  bytes += sender.name;
  base::AppendLittleEndian(bytes, static_cast<uint32_t>(sender.name.size()));
  bytes += static_cast<char>((sender.privileged ? kPrivilegedSender : 0) |
                             (transactional ? kInTransaction : 0) |
                             (produce.batch.is_copy ? kIsCopy : 0));
  return bytes;
}

absl::StatusOr<ForwardedProduce> DecodeProduceWithSender(std::string_view bytes) {
  constexpr size_t kLengthAndFlagsBytes = 5;
  const size_t name_end = bytes.size() - std::min(bytes.size(), kLengthAndFlagsBytes);
  if (name_end == 0 || LoadLittleEndian<uint32_t>(&bytes[name_end]) > name_end) {
    return absl::InvalidArgumentError("a forwarded produce request ends before its sender");
  }
  const size_t name_at = name_end - LoadLittleEndian<uint32_t>(&bytes[name_end]);
  const auto flags = static_cast<uint8_t>(bytes.back());
  const std::string_view request = bytes.substr(0, name_at);
  auto produce = (flags & kInTransaction) != 0 ? DecodeTransactionalProduce(request)
                                               : DecodeForwardedProduce(request);
  if (!produce.ok()) return produce;
  produce->batch.is_copy = (flags & kIsCopy) != 0;
  produce->batch.sender = {.name = std::string(bytes.substr(name_at, name_end - name_at)),
                           .privileged = (flags & kPrivilegedSender) != 0};
  return produce;
}

std::string EncodeInChain(const ForwardedProduce& produce) {
  const log::ChainPosition& position = produce.batch.chain;
  std::string bytes = EncodeWithSender(produce);
  base::AppendLittleEndian(bytes, position.chain);
  base::AppendLittleEndian(bytes, position.number);
  base::AppendLittleEndian(bytes, position.predecessor);
  return bytes;
}

absl::StatusOr<ForwardedProduce> DecodeProduceInChain(std::string_view bytes) {
  constexpr size_t kPositionBytes = 24;
  const size_t end = bytes.size() - std::min(bytes.size(), kPositionBytes);
  auto produce = DecodeProduceWithSender(bytes.substr(0, end));
  if (!produce.ok()) return produce;

  produce->batch.chain = {.chain = LoadLittleEndian<uint64_t>(&bytes[end]),
                          .number = LoadLittleEndian<uint64_t>(&bytes[end + 8]),
                          .predecessor = LoadLittleEndian<uint64_t>(&bytes[end + 16])};
  return produce;
}

std::string Encode(const broker::ProduceResult& result) {
  std::string bytes(kResultBytes, '\0');
  StoreLittleEndian<uint64_t>(bytes.data() + kOffsetAt, result.base_offset.value());
  StoreLittleEndian<int64_t>(bytes.data() + kTimestampAt, result.timestamp_ms);
  bytes[kDuplicateAt] = result.duplicate ? 1 : 0;
  return bytes;
}

absl::StatusOr<broker::ProduceResult> DecodeProduceResult(std::string_view bytes) {
  if (bytes.size() != kResultBytes) {
    return absl::InvalidArgumentError(base::StrCat("a produce answer of ", bytes.size(), " bytes"));
  }
  broker::ProduceResult result;
  result.base_offset = Offset(LoadLittleEndian<uint64_t>(bytes.data() + kOffsetAt));
  result.timestamp_ms = LoadLittleEndian<int64_t>(bytes.data() + kTimestampAt);
  result.duplicate = bytes[kDuplicateAt] != 0;
  return result;
}

}  // namespace cairn::cluster

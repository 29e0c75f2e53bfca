#include "sim/clients/kafka_batches.h"

#include <cstdint>
#include <memory>

#include "base/crc32c.h"
#include "kafka/big_endian.h"
#include "kafka/record_batch.h"

namespace cairn::sim {
namespace {

// Positions in the header of a batch. The length counts from the leader epoch, and the checksum
// covers the bytes from the attributes on.
constexpr size_t kBatchLengthAt = 8;
constexpr size_t kBatchEpochAt = 12;
constexpr size_t kBatchCrcAt = 17;
constexpr size_t kBatchAttributesAt = 21;
constexpr size_t kBatchLastDeltaAt = 23;
constexpr size_t kBatchTimestampAt = 27;
constexpr size_t kBatchRecordsAt = 57;

}  // namespace

std::string EncodeKafkaBatch(const log::Batch& batch) {
  std::string bytes(kafka::kBatchHeaderBytes, '\0');
  const bool transactional = batch.transaction.role != log::TransactionRole::kNone;
  kafka::EncodeBatchHeader(
      {.body_bytes = static_cast<uint32_t>(batch.records.size()),
       .body_crc = base::Crc32c(batch.records),
       .attributes = transactional ? log::kTransactionalAttribute : uint16_t{0},
       .record_count = batch.record_count,
       .base_timestamp_ms = batch.base_timestamp_ms,
       .max_timestamp_ms = batch.max_timestamp_ms,
       .producer_id = batch.producer_id,
       .producer_epoch = batch.producer_epoch,
       .base_sequence = batch.base_sequence},
      bytes.data());
  return bytes + batch.records;
}

absl::StatusOr<std::vector<log::Entry>> DecodeKafkaBatches(std::string_view bytes) {
  std::vector<log::Entry> batches;
  while (!bytes.empty()) {
    if (bytes.size() < kafka::kBatchHeaderBytes) return absl::DataLossError("an incomplete header");
    const char* const at = bytes.data();
    const size_t size = kBatchEpochAt + kafka::LoadBigEndian<uint32_t>(at + kBatchLengthAt);
    if (size < kafka::kBatchHeaderBytes || size > bytes.size()) {
      return absl::DataLossError("an incomplete batch");
    }
    const std::string_view batch = bytes.substr(0, size);
    if (base::Crc32c(batch.substr(kBatchAttributesAt)) !=
        kafka::LoadBigEndian<uint32_t>(at + kBatchCrcAt)) {
      return absl::DataLossError("a batch with a wrong checksum");
    }
    const uint32_t offsets = kafka::LoadBigEndian<uint32_t>(at + kBatchLastDeltaAt) + 1;
    const std::string_view body = batch.substr(kafka::kBatchHeaderBytes);
    batches.push_back(
        {.header = {.body_bytes = static_cast<uint32_t>(body.size()),
                    .attributes = kafka::LoadBigEndian<uint16_t>(at + kBatchAttributesAt),
                    .term = Term(kafka::LoadBigEndian<int32_t>(at + kBatchEpochAt)),
                    .base_offset = Offset(kafka::LoadBigEndian<uint64_t>(at)),
                    .record_count = offsets,
                    .removed = offsets - kafka::LoadBigEndian<uint32_t>(at + kBatchRecordsAt),
                    .base_timestamp_ms = kafka::LoadBigEndian<int64_t>(at + kBatchTimestampAt)},
         .buffer = std::make_shared<const std::string>(body)});
    bytes.remove_prefix(size);
  }
  return batches;
}

}  // namespace cairn::sim

// Kafka's record batch: 61 bytes of header, and the records as log/records.h has them.
//
// Beside the leader's epoch and the offsets, which are the log's, everything in the header is kept
// by cairn's entries. So a batch that Kafka's clients sent is stored and given back byte for byte,
// and neither side's records are encoded again for the other.
// https://kafka.apache.org/documentation/#recordbatch
#pragma once

#include <cstddef>
#include <optional>
#include <string_view>

#include "kafka/error_code.h"
#include "log/batch.h"
#include "log/entry.h"

namespace cairn::kafka {

inline constexpr size_t kBatchHeaderBytes = 61;

// Reads the one batch that `bytes` must be, and sums it once: what the checksum covers is what the
// client had. log::ValidateBatch looks at the records, and finds the largest timestamp, which not
// all clients count. Returns why the batch is refused, if it is; `batch` is then half filled.
std::optional<Refusal> DecodeBatch(std::string_view bytes, log::Batch& batch);

struct BatchProducer {
  int64_t id = log::kNoProducerId;
  int16_t epoch = log::kNoProducerEpoch;

  friend bool operator==(const BatchProducer&, const BatchProducer&) = default;
};
// The producer in the header of a batch, if that is transactional. Checks nothing else.
std::optional<BatchProducer> TransactionalProducerOf(std::string_view bytes);

// Writes the header of the batch that an entry of kind batch holds: kBatchHeaderBytes, which stand
// before the entry's body. O(log size): the checksum comes from the entry's.
void EncodeBatchHeader(const log::EntryHeader& entry, char* to);

}  // namespace cairn::kafka

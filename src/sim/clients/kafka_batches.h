// Kafka record batches as a client writes and reads them.
// https://kafka.apache.org/documentation/#recordbatch
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "log/batch.h"
#include "log/entry.h"

namespace cairn::sim {

// The records field of a Produce request.
std::string EncodeKafkaBatch(const log::Batch& batch);

// The batches in the records field of a Fetch response, with offsets, term, attributes and base
// timestamp. Errors: DATA_LOSS for an incomplete batch or a wrong checksum.
absl::StatusOr<std::vector<log::Entry>> DecodeKafkaBatches(std::string_view bytes);

}  // namespace cairn::sim

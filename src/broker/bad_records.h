// Names the records for which a batch is rejected, in the batch's error (KIP-467). An application
// can then send the other records again. Any thread.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "log/records.h"

namespace cairn::broker {

// `error` with the positions of the records for which `is_bad` holds, or of the first few hundred.
// `records` is the uncompressed section, of which a malformed end is not examined. The records
// have no headers when `is_bad` sees them.
absl::Status WithBadRecords(absl::Status error, std::string_view records, int64_t base_timestamp_ms,
                            absl::FunctionRef<bool(const log::RecordView&)> is_bad);

// The same for known positions, ascending.
absl::Status WithBadRecords(absl::Status error, const std::vector<int32_t>& bad);

// The positions in the batch, ascending. Empty for an error about the whole batch.
std::vector<int32_t> BadRecordsOf(const absl::Status& error);

}  // namespace cairn::broker

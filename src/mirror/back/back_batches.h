// Turns the records of a promoted partition into batches for its source. Pure, apart from the
// reader.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

#include "absl/status/statusor.h"
#include "log/batch.h"
#include "mirror/back/back_log.h"

namespace cairn::mirror {

// The records in the offsets [first, end) of the promoted topic, uncompressed. Unless the partition
// is shifted, there is no gap between them.
struct BackBatch {
  log::Batch batch;
  uint64_t first = 0;
  uint64_t end = 0;
};

struct BackFormat {
  int64_t producer_id = 0;
  size_t max_message_bytes = 0;  // of the source topic
  size_t read_ahead_bytes = 0;   // for each partition
};

// The batches from position.next, up to `end` or about read_ahead_bytes; none if there is no
// record.
absl::StatusOr<std::deque<BackBatch>> ReadBackBatches(RecordCursor::ChunkReader reader,
                                                      const BackPosition& position, uint64_t end,
                                                      const BackFormat& format);

// Whether a source partition that ends at `source_end` can give the batches their own offsets. A
// single transaction marker between two batches does not count towards `max_gap`, unless that is 0.
bool CanKeepOffsets(const std::deque<BackBatch>& batches, uint64_t source_end, uint64_t max_gap);

// A Kafka record batch with lz4, or with a stronger codec if the source's limit requires it.
absl::StatusOr<std::string> EncodeBackBatch(const BackBatch& from, int32_t sequence,
                                            const BackFormat& format);

}  // namespace cairn::mirror

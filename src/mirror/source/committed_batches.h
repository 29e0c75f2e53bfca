// Decodes the record batches of a Kafka fetch response, and keeps only the committed records. Pure.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "kafka/messages_consume.h"
#include "log/stored_batch.h"

namespace cairn::mirror {

// The content of the offsets [from, next) of a partition.
struct Chunk {
  // The offsets [first, end) of a batch of an idempotent producer outside a transaction.
  struct Written {
    int64_t producer_id = 0;
    int32_t base_sequence = 0;
    uint64_t first = 0;
    uint64_t end = 0;
  };

  // Those with committed records, without producer ids. The first may begin before `from`.
  std::vector<log::StoredBatch> batches = {};
  uint64_t next = 0;
  // Whether compaction has removed something. Transaction markers and aborted records do not count.
  bool is_compacted = false;
  int32_t last_epoch = kafka::kNoEpoch;  // the leader epoch of the batch that ends at `next`
  std::vector<Written> written = {};     // including batches that compaction has emptied
};

// `records` may end with a part of a batch, which is ignored. A bad batch ends the chunk, and is an
// error if it is the first. Errors: UNAVAILABLE for a wrong checksum or header; MIRROR_STOPPED for
// message formats 0 and 1.
absl::StatusOr<Chunk> DecodeCommitted(std::string_view records,
                                      std::vector<kafka::FetchResponse::Aborted> aborted,
                                      uint64_t from);

}  // namespace cairn::mirror

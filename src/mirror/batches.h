// Converts source batches into the batches that a mirror topic stores. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "log/records.h"
#include "log/stored_batch.h"
#include "mirror/source/committed_batches.h"

namespace cairn::mirror {

// The most offsets that one batch may take (log::BatchLimits::max_records).
inline constexpr uint32_t kMaxGapOffsets = 1 << 20;

using BatchSink = std::function<void(log::StoredBatch)>;

// Passes `sink` batches without records for the offsets [from, to).
void CoverGap(uint64_t from, uint64_t to, const BatchSink& sink);

// Nodes before 0.5 accept neither gzip nor snappy from a mirror, so these become lz4.
enum class Codecs : uint8_t { kAll, kLz4AndZstd };

// Passes `sink` batches that take exactly the offsets [from, chunk.next). Errors: MIRROR_STOPPED
// for a batch that cannot be decoded; the batches before it have been passed.
absl::Status CoverChunk(Chunk chunk, uint64_t from, Codecs codecs, const BatchSink& sink);

// The uncompressed records section. Errors: MIRROR_STOPPED naming the offset.
absl::StatusOr<std::string> PlainRecords(log::StoredBatch& stored);

// Appends a record to a records section (log/records.h).
void EncodeRecord(const log::RecordView& record, int64_t timestamp_delta, uint64_t offset_delta,
                  std::string& section);

// The error for a batch whose records cannot be read or stored.
absl::Status CannotMirrorBatch(uint64_t offset, const absl::Status& why);

}  // namespace cairn::mirror

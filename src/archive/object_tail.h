// The end of an object, behind its entries: index, producers, summary and trailer. Byte by byte in
// docs/formats/archive.md.
//
// Whoever has the last bytes of an object knows what is in it, and where.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "archive/object_summary.h"
#include "log/sparse_index.h"
#include "log/store_header.h"

namespace cairn::archive {

inline constexpr uint16_t kObjectFormatVersion = 1;
// Releases before 0.4 reject it: they would restore aborted records.
inline constexpr uint16_t kTransactionalObjectFormat = 2;
inline constexpr size_t kTrailerBytes = 32;
// Index entries are this far apart: a reader asks the store for more at once.
inline constexpr uint32_t kObjectIndexIntervalBytes = 256 << 10;

struct ObjectTail {
  uint32_t store_bytes = 0;  // the header block and the entries; 0: a skip or a link
  std::vector<log::IndexEntry> index;
  // What the partition remembers of its producers after the last entry: a producers.snapshot.
  std::string producers;
  ObjectSummary summary;

  bool operator==(const ObjectTail&) const = default;
};

// The header block of the object's store, but for its base_term, which the block alone has.
log::StoreHeader StoreHeaderOf(const ObjectSummary& summary);

std::string EncodeTail(const ObjectTail& tail);

// How long the tail is, from the last kTrailerBytes of an object of `object_bytes`.
// Errors: DATA_LOSS; UNIMPLEMENTED, naming both versions, for a newer format.
absl::StatusOr<uint64_t> TailBytes(std::string_view trailer, uint64_t object_bytes);

// Reads the tail of an object of `object_bytes`; `bytes` has TailBytes. Errors: as TailBytes.
absl::StatusOr<ObjectTail> DecodeTail(std::string_view bytes, uint64_t object_bytes);

// As DecodeTail, but `suffix` may begin before the tail.
absl::StatusOr<ObjectTail> DecodeTailIn(std::string_view suffix, uint64_t object_bytes);

}  // namespace cairn::archive

// The tail of an object, which follows its entries: index, producers, summary and trailer. The
// format is in docs/formats/archive.md.
//
// The tail alone describes the object's contents and their positions.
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
// The distance between index entries. Downloads are larger, so a denser index would not help.
inline constexpr uint32_t kObjectIndexIntervalBytes = 256 << 10;

struct ObjectTail {
  uint32_t store_bytes = 0;  // the header block and the entries; 0: a skip or a link
  std::vector<log::IndexEntry> index;
  // The producer state after the last entry, in the format of producers.snapshot.
  std::string producers;
  ObjectSummary summary;

  bool operator==(const ObjectTail&) const = default;
};

// Reconstructs the object's header block, except for base_term, which the summary lacks.
log::StoreHeader StoreHeaderOf(const ObjectSummary& summary);

std::string EncodeTail(const ObjectTail& tail);

// The tail's size, from the last kTrailerBytes of an object of `object_bytes`. Errors: DATA_LOSS;
// UNIMPLEMENTED, naming both versions, for a newer format.
absl::StatusOr<uint64_t> TailBytes(std::string_view trailer, uint64_t object_bytes);

// Decodes `bytes`, which are exactly the tail of an object of `object_bytes`. Errors: as TailBytes.
absl::StatusOr<ObjectTail> DecodeTail(std::string_view bytes, uint64_t object_bytes);

// As DecodeTail, but `suffix` may begin before the tail.
absl::StatusOr<ObjectTail> DecodeTailIn(std::string_view suffix, uint64_t object_bytes);

}  // namespace cairn::archive

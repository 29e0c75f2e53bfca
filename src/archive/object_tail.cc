#include "archive/object_tail.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_format.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "log/index_entry_codec.h"

namespace cairn::archive {
namespace {

using base::AppendLittleEndian;
using base::LoadLittleEndian;

constexpr std::string_view kTrailerMagic = "cairnarc";

// The sizes that the trailer has.
struct PartSizes {
  uint32_t store = 0;
  uint32_t index = 0;
  uint32_t producers = 0;
  uint32_t summary = 0;

  uint64_t tail() const { return uint64_t{index} + producers + summary + kTrailerBytes; }
};

absl::StatusOr<PartSizes> DecodeTrailer(std::string_view trailer, uint64_t object_bytes) {
  if (trailer.size() != kTrailerBytes || !trailer.starts_with(kTrailerMagic)) {
    return absl::DataLossError("not an archive object: the magic \"cairnarc\" is missing");
  }
  const char* from = trailer.data() + kTrailerMagic.size();
  if (const auto version = LoadLittleEndian<uint16_t>(from);
      version != kObjectFormatVersion && version != kTransactionalObjectFormat) {
    return absl::UnimplementedError(base::StrCat(
        "archive format version ", version, "; this version of cairn supports version ",
        kObjectFormatVersion, " and ", kTransactionalObjectFormat, ". Use a newer cairn"));
  }
  const PartSizes sizes{.store = LoadLittleEndian<uint32_t>(from + 4),
                        .index = LoadLittleEndian<uint32_t>(from + 8),
                        .producers = LoadLittleEndian<uint32_t>(from + 12),
                        .summary = LoadLittleEndian<uint32_t>(from + 16)};
  if (sizes.store + sizes.tail() != object_bytes) {
    return absl::DataLossError(base::StrCat("the object has ", object_bytes, " bytes; its parts ",
                                            sizes.store + sizes.tail()));
  }
  return sizes;
}

}  // namespace

log::StoreHeader StoreHeaderOf(const ObjectSummary& summary) {
  return {.topic_id = summary.chain.topic_id,
          .partition = summary.chain.partition,
          .generation = 0,  // never used by a local log
          .base_offset = summary.first_offset,
          .base_index = summary.first_index,
          .base_term = {},
          .created_ms = summary.written_ms};
}

std::string EncodeTail(const ObjectTail& tail) {
  const log::StoreHeader store = StoreHeaderOf(tail.summary);
  std::string out;
  uint32_t entries = 0;
  for (const log::IndexEntry& entry : tail.index) {
    std::array<char, log::kIndexEntryBytes> bytes;
    // An entry that cannot be encoded is omitted, and readers begin at the previous one.
    if (log::EncodeIndexEntry(entry, entries, store, bytes.data())) {
      out.append(bytes.data(), bytes.size());
      ++entries;
    }
  }
  const size_t index_bytes = out.size();
  out += tail.producers;
  const std::string summary = EncodeSummary(tail.summary);
  out += summary;
  out += kTrailerMagic;
  AppendLittleEndian(
      out, tail.summary.transactional ? kTransactionalObjectFormat : kObjectFormatVersion);
  AppendLittleEndian<uint16_t>(out, 0);
  AppendLittleEndian(out, tail.store_bytes);
  AppendLittleEndian(out, static_cast<uint32_t>(index_bytes));
  AppendLittleEndian(out, static_cast<uint32_t>(tail.producers.size()));
  AppendLittleEndian(out, static_cast<uint32_t>(summary.size()));
  AppendLittleEndian(out, base::Crc32c(out));
  return out;
}

absl::StatusOr<uint64_t> TailBytes(std::string_view trailer, uint64_t object_bytes) {
  CAIRN_ASSIGN_OR_RETURN(const PartSizes sizes, DecodeTrailer(trailer, object_bytes));
  return sizes.tail();
}

absl::StatusOr<ObjectTail> DecodeTail(std::string_view bytes, uint64_t object_bytes) {
  if (bytes.size() < kTrailerBytes) return absl::DataLossError("the object's footer is truncated");
  CAIRN_ASSIGN_OR_RETURN(const PartSizes sizes,
                         DecodeTrailer(bytes.substr(bytes.size() - kTrailerBytes), object_bytes));
  if (bytes.size() != sizes.tail()) return absl::DataLossError("the object's footer is truncated");
  const auto expected = LoadLittleEndian<uint32_t>(bytes.data() + bytes.size() - 4);
  if (const uint32_t found = base::Crc32c(bytes.substr(0, bytes.size() - 4)); found != expected) {
    return absl::DataLossError(absl::StrFormat(
        "CRC32C of the object's footer: expected %08x, found %08x", expected, found));
  }
  ObjectTail tail;
  tail.store_bytes = sizes.store;
  tail.producers = std::string(bytes.substr(sizes.index, sizes.producers));
  CAIRN_ASSIGN_OR_RETURN(tail.summary,
                         DecodeSummary(bytes.substr(sizes.index + sizes.producers, sizes.summary)));
  if (tail.summary.has_entries() != (sizes.store > 0)) {
    return absl::DataLossError("the object's summary does not match its contents");
  }
  const log::StoreHeader store = StoreHeaderOf(tail.summary);
  for (uint32_t i = 0; i < sizes.index / log::kIndexEntryBytes; ++i) {
    const auto entry =
        log::DecodeIndexEntry(bytes.data() + size_t{i} * log::kIndexEntryBytes, i, store);
    if (!entry) return absl::DataLossError(base::StrCat("entry ", i, " of the object's index"));
    tail.index.push_back(*entry);
  }
  if (sizes.index % log::kIndexEntryBytes != 0) {
    return absl::DataLossError("the object's index ends within an entry");
  }
  return tail;
}

absl::StatusOr<ObjectTail> DecodeTailIn(std::string_view suffix, uint64_t object_bytes) {
  const auto last = [suffix](size_t bytes) {
    return suffix.substr(suffix.size() - std::min(bytes, suffix.size()));
  };
  CAIRN_ASSIGN_OR_RETURN(const uint64_t tail_bytes, TailBytes(last(kTrailerBytes), object_bytes));
  return DecodeTail(last(tail_bytes), object_bytes);
}

}  // namespace cairn::archive

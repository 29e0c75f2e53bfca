#include "archive/object_check.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/status_macros.h"
#include "base/strings.h"

namespace cairn::archive {
namespace {

absl::Status Damaged(uint64_t position, std::string_view why) {
  return absl::DataLossError(base::StrCat("at byte ", position, ": ", why));
}

}  // namespace

absl::StatusOr<ObjectTail> CheckObject(
    std::string_view object,
    absl::FunctionRef<void(const log::EntryHeader&, std::string_view body)> visit) {
  if (object.size() < kTrailerBytes) return Damaged(0, "the object is truncated");
  CAIRN_ASSIGN_OR_RETURN(ObjectTail tail, DecodeTailIn(object, object.size()));
  if (!tail.summary.has_entries()) return tail;

  const std::string_view store = object.substr(0, tail.store_bytes);
  CAIRN_ASSIGN_OR_RETURN(const log::StoreHeader header, log::DecodeStoreHeader(store));
  log::StoreHeader expected = StoreHeaderOf(tail.summary);
  expected.base_term = header.base_term;
  expected.format = header.format;
  if (header != expected) return Damaged(0, "the header does not match the object's summary");

  ObjectSummary found = tail.summary;
  found.records = 0;
  found.max_timestamp_ms.reset();
  ChainEnd end{.offset = header.base_offset,
               .index = header.base_index,
               .term = header.base_term,
               .max_timestamp_ms = tail.summary.end.max_timestamp_ms,
               .log_start = tail.summary.end.log_start,
               .bytes = tail.summary.end.bytes,
               .lacks_before = tail.summary.end.lacks_before};
  auto indexed = tail.index.begin();
  uint64_t position = log::kStoreHeaderBytes;
  while (position < store.size()) {
    const std::string_view rest = store.substr(position);
    if (rest.size() < log::kEntryHeaderBytes) return Damaged(position, "an entry is truncated");
    const auto entry = log::DecodeEntryHeader(rest, header.SeedAt(position));
    if (!entry.ok()) return Damaged(position, base::StdView(entry.status().message()));
    const std::string_view body = rest.substr(log::kEntryHeaderBytes, entry->body_bytes);
    if (body.size() != entry->body_bytes) return Damaged(position, "an entry is truncated");
    if (base::Crc32c(body) != entry->body_crc) return Damaged(position, "an entry's body CRC32C");
    if (entry->index != end.index || entry->base_offset != end.offset || entry->term < end.term) {
      return Damaged(position, "the entry does not follow the one before it");
    }
    if (indexed != tail.index.end() && indexed->position == position) {
      if (indexed->index != entry->index || indexed->offset != entry->base_offset) {
        return Damaged(position, "the index has another entry here");
      }
      ++indexed;
    }
    end.offset = entry->end_offset();
    end.index = entry->index + 1;
    end.term = entry->term;
    end.body_crc = entry->body_crc;
    if (entry->kind == log::EntryKind::kBatch) {
      found.records += entry->record_count;
      found.max_timestamp_ms =
          std::max(found.max_timestamp_ms.value_or(INT64_MIN), entry->max_timestamp_ms);
    }
    visit(*entry, body);
    position += log::kEntryHeaderBytes + entry->body_bytes;
  }
  found.end = end;
  if (found != tail.summary) return Damaged(position, "the summary does not match the entries");
  if (indexed != tail.index.end()) return Damaged(position, "the index points between entries");
  return tail;
}

}  // namespace cairn::archive

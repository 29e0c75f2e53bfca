#include "consensus/peer/archive_link.h"

#include <string>

#include "base/bytes.h"
#include "base/crc32c.h"

namespace cairn::consensus {

// Not over the encoded headers: a CRC of data together with its own CRC is weak.
uint32_t DigestOf(std::span<const log::Entry> entries) {
  uint32_t digest = 0;
  std::string fields;
  const auto append = [&fields](auto... values) {
    (base::AppendLittleEndian(fields, static_cast<uint64_t>(values)), ...);
  };
  for (const log::Entry& entry : entries) {
    const log::EntryHeader& header = entry.header;
    fields.clear();
    append(header.kind, header.body_bytes, header.body_crc, header.attributes, header.term.value(),
           header.index.value(), header.base_offset.value(), header.record_count, header.removed,
           header.base_timestamp_ms, header.max_timestamp_ms, header.producer_id,
           header.producer_epoch, header.base_sequence);
    digest = base::ExtendCrc32c(digest, fields);
  }
  return digest;
}

}  // namespace cairn::consensus

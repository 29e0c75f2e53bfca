#include "archive/opened_object.h"

#include "base/crc32c.h"
#include "base/strings.h"

namespace cairn::archive {

absl::StatusOr<std::shared_ptr<const Block>> OpenedObject::Parse(const Span& span,
                                                                 std::string bytes) const {
  const env::ByteRange range = span.range;
  const auto damaged = [&](size_t at, std::string_view why) {
    return absl::DataLossError(base::StrCat(name, ": at byte ", range.first + at, ": ", why));
  };
  const auto buffer = std::make_shared<const std::string>(std::move(bytes));
  if (buffer->size() != range.size_bytes) return damaged(buffer->size(), "the object is truncated");
  auto block = std::make_shared<Block>();
  block->first = block->end = span.first;
  block->bytes = buffer->size();
  for (size_t at = 0; at < buffer->size();) {
    const std::string_view rest = std::string_view(*buffer).substr(at);
    if (rest.size() < log::kEntryHeaderBytes) return damaged(at, "an entry is truncated");
    const auto entry = log::DecodeEntryHeader(rest, header.SeedAt(range.first + at));
    if (!entry.ok()) return damaged(at, base::StdView(entry.status().message()));
    const std::string_view body = rest.substr(log::kEntryHeaderBytes, entry->body_bytes);
    if (body.size() != entry->body_bytes) return damaged(at, "an entry is truncated");
    if (base::Crc32c(body) != entry->body_crc) return damaged(at, "an entry's body CRC32C");
    if (entry->base_offset != block->end) return damaged(at, "an entry is out of sequence");
    if (block->end >= limit) break;  // what follows belongs to another chain
    if (entry->kind == log::EntryKind::kBatch) {
      block->batches.push_back(
          {.header = *entry, .buffer = buffer, .body_position = at + log::kEntryHeaderBytes});
    }
    block->end = entry->end_offset();
    at += log::kEntryHeaderBytes + entry->body_bytes;
  }
  if (block->batches.empty()) return damaged(0, "there are no records");
  return block;
}

std::shared_ptr<const Block> ParseWholeObject(std::string_view content, Offset chain_end) {
  const auto tail = DecodeTailIn(content, content.size());
  if (!tail.ok() || tail->store_bytes <= log::kStoreHeaderBytes) return nullptr;
  const OpenedObject object("", *tail, chain_end);
  const env::ByteRange range{.first = log::kStoreHeaderBytes,
                             .size_bytes = tail->store_bytes - log::kStoreHeaderBytes};
  return object
      .Parse({object.summary.first_offset, object.limit, range},
             std::string(content.substr(range.first, range.size_bytes)))
      .value_or(nullptr);
}

std::shared_ptr<const Block> JoinBlocks(const std::vector<std::shared_ptr<const Block>>& blocks) {
  if (blocks.size() == 1) return blocks.front();
  auto joined = std::make_shared<Block>();
  joined->first = blocks.front()->first;
  joined->end = blocks.back()->end;
  for (const auto& block : blocks) joined->bytes += block->bytes;
  const auto buffer = std::make_shared<std::string>();
  buffer->reserve(joined->bytes);
  for (const auto& block : blocks) {
    for (const log::Entry& batch : block->batches) {
      joined->batches.push_back({.header = batch.header,
                                 .buffer = buffer,
                                 .body_position = buffer->size() + batch.body_position});
    }
    *buffer += *block->batches.front().buffer;
  }
  return joined;
}

}  // namespace cairn::archive

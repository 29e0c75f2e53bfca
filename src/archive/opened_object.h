// An archived object whose index a ChainReader has read: where its blocks lie, and how to parse
// one.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "archive/block_cache.h"
#include "archive/object_tail.h"
#include "env/object_store.h"

namespace cairn::archive {

struct OpenedObject {
  struct Start {
    Offset first;
    uint32_t position;  // in the object
  };
  std::string name;
  ObjectSummary summary;
  Offset limit;  // the end of the offsets that belong to the chain
  log::StoreHeader header;
  std::vector<Start> starts;  // where a block may begin
  uint32_t store_bytes = 0;

  OpenedObject(std::string n, const ObjectTail& tail, Offset chain_end)
      : name(std::move(n)),
        summary(tail.summary),
        limit(std::min(tail.summary.end.offset, chain_end)),
        header(StoreHeaderOf(tail.summary)),
        store_bytes(tail.store_bytes) {
    starts.push_back({summary.first_offset, log::kStoreHeaderBytes});
    for (const log::IndexEntry& entry : tail.index) {
      if (entry.position > starts.back().position) starts.push_back({entry.offset, entry.position});
    }
  }

  struct Span {
    Offset first;
    Offset end;
    env::ByteRange range;
  };
  // The block of about `block_bytes` that begins with, or shortly before, the offset.
  Span SpanOf(Offset offset, size_t block_bytes) const {
    const auto start = std::ranges::upper_bound(starts, offset, {}, &Start::first) - 1;
    const auto next = std::ranges::lower_bound(start + 1, starts.end(),
                                               start->position + block_bytes, {}, &Start::position);
    const Start end = next == starts.end() ? Start{limit, store_bytes} : *next;
    return {.first = start->first,
            .end = std::min(end.first, limit),
            .range = {.first = start->position, .size_bytes = end.position - start->position}};
  }

  absl::StatusOr<std::shared_ptr<const Block>> Parse(const Span& span, std::string bytes) const;
};

// The batches of a whole object, up to `chain_end`. Null if it is corrupt or has none.
std::shared_ptr<const Block> ParseWholeObject(std::string_view content, Offset chain_end);

// Copies consecutive blocks into one. `blocks` is not empty.
std::shared_ptr<const Block> JoinBlocks(const std::vector<std::shared_ptr<const Block>>& blocks);

}  // namespace cairn::archive

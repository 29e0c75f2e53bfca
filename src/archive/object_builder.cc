#include "archive/object_builder.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace cairn::archive {

ObjectBuilder::ObjectBuilder(ChainIdentity chain, const ChainEnd& end, Index first, Term base_term,
                             const Writer& writer, std::unique_ptr<ProducerTrail> producers)
    : producers_(std::move(producers)), next_(first) {
  CAIRN_CHECK(first >= end.index, "a chain goes forward");
  summary_.chain = std::move(chain);
  summary_.first_offset = end.offset;
  summary_.first_index = first;
  summary_.end = end;
  summary_.end.index = first;
  summary_.written_ms = writer.now_ms;
  summary_.written_by = writer.node;
  summary_.covers_ms = writer.covers_ms;
  store_ = StoreHeaderOf(summary_);
  store_.base_term = base_term;
}

bool ObjectBuilder::Add(const log::Entry& entry) {
  const log::EntryHeader& header = entry.header;
  CAIRN_CHECK(header.index == next_, "entries of a log are contiguous");
  // The index has 32 bits for an offset within its object.
  if (!empty() && (size_bytes() + held_bytes_ + entry.size_bytes() > kObjectBytes ||
                   header.base_offset - summary_.first_offset > UINT32_MAX)) {
    return false;
  }
  ++next_;
  if (header.kind != log::EntryKind::kBatch) {
    held_.push_back(entry);
    held_bytes_ += entry.size_bytes();
    return true;
  }
  for (const log::Entry& held : std::exchange(held_, {})) Append(held);
  held_bytes_ = 0;
  Append(entry);
  return true;
}

void ObjectBuilder::Append(const log::Entry& entry) {
  const uint64_t position = size_bytes();
  log::EntryHeader header = entry.header;
  CAIRN_CHECK(header.base_offset == summary_.end.offset, "entries of a log are contiguous");
  // An object is stored whole or not at all, so all bytes before the entry are durable with it.
  header.durable_bytes = static_cast<uint32_t>(position);
  log::EncodeEntryHeader(header, store_.SeedAt(position), entries_.Extend(log::kEntryHeaderBytes));
  entries_.Append(entry.buffer, entry.body_position, header.body_bytes);

  ChainEnd& end = summary_.end;
  if (header.removed > 0) {
    store_.format = log::kCleanedStoreFormat;
    if (!header.is_transaction_gap()) end.lacks_before = header.end_offset();
  }
  summary_.transactional = summary_.transactional || header.transactional();
  if (header.hidden() || header.is_marker()) summary_.hidden_records += header.record_count;
  end.offset = header.end_offset();
  end.index = header.index + 1;
  end.term = header.term;
  end.body_crc = header.body_crc;
  if (header.kind == log::EntryKind::kBatch) {
    summary_.records += header.record_count;
    summary_.max_timestamp_ms =
        std::max(summary_.max_timestamp_ms.value_or(INT64_MIN), header.max_timestamp_ms);
    end.max_timestamp_ms =
        std::max(end.max_timestamp_ms.value_or(INT64_MIN), header.max_timestamp_ms);
    producers_->Note(header);
  }
  if (!indexed_ || position >= *indexed_ + kObjectIndexIntervalBytes) {
    indexed_ = position;
    tail_.index.push_back({.offset = header.base_offset,
                           .index = header.index,
                           .position = static_cast<uint32_t>(position),
                           .term = header.term,
                           .max_timestamp_ms = summary_.max_timestamp_ms.value_or(INT64_MIN)});
  }
}

BuiltObject ObjectBuilder::Finish() {
  CAIRN_CHECK(!empty(), "an object has a batch");
  tail_.store_bytes = static_cast<uint32_t>(size_bytes());
  summary_.end.bytes += tail_.store_bytes;
  tail_.producers = producers_->Encode(summary_.end.offset);
  entries_.Append(EncodeTail(tail_));
  const uint64_t object_bytes = size_bytes();
  std::vector<env::Slice> content;
  content.emplace_back(log::EncodeStoreHeader(store_));
  for (env::Slice& slice : entries_.Take()) content.push_back(std::move(slice));
  return {.content = std::move(content),
          .size_bytes = object_bytes,
          .summary = summary_,
          .producers = std::move(tail_.producers)};
}

namespace {

// An object that consists only of its tail.
BuiltObject BuildWithoutEntries(ObjectTail tail) {
  std::string bytes = EncodeTail(tail);
  BuiltObject built{.content = {},
                    .size_bytes = bytes.size(),
                    .summary = std::move(tail.summary),
                    .producers = std::move(tail.producers)};
  built.content.emplace_back(std::move(bytes));
  return built;
}

}  // namespace

BuiltObject BuildSkip(ChainIdentity chain, const ChainEnd& end, const ChainEnd& start,
                      const ObjectBuilder::Writer& writer, std::string producers) {
  CAIRN_CHECK(start.offset > end.offset, "a skip is at least one offset long");
  ObjectTail tail;
  tail.producers = std::move(producers);
  tail.summary = {.chain = std::move(chain),
                  .first_offset = end.offset,
                  .first_index = end.index,
                  .end = start,
                  .written_ms = writer.now_ms,
                  .written_by = writer.node,
                  .covers_ms = writer.covers_ms};
  tail.summary.end.max_timestamp_ms = end.max_timestamp_ms;
  tail.summary.end.log_start = start.offset;
  tail.summary.end.bytes = end.bytes;
  return BuildWithoutEntries(std::move(tail));
}

BuiltObject BuildLink(ChainIdentity chain, Offset first, const ChainEnd& end, std::string origin,
                      const ObjectBuilder::Writer& writer, std::string producers) {
  CAIRN_CHECK(end.offset > first, "a link is at least one offset long");
  ObjectTail tail;
  tail.producers = std::move(producers);
  tail.summary = {.chain = std::move(chain),
                  .first_offset = first,
                  .first_index = Index(1),  // the restored partition has a new log
                  .end = {.offset = end.offset,
                          .max_timestamp_ms = end.max_timestamp_ms,
                          .log_start = first,
                          .bytes = end.bytes},
                  .max_timestamp_ms = end.max_timestamp_ms,
                  .written_ms = writer.now_ms,
                  .written_by = writer.node,
                  .origin = std::move(origin)};
  return BuildWithoutEntries(std::move(tail));
}

}  // namespace cairn::archive

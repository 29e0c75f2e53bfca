#include "sim/checks/table_history.h"

#include <algorithm>

#include "base/strings.h"

namespace cairn::sim {
namespace {

std::optional<uint64_t> HashOfValue(const LastValues::Value& value) {
  return value.text ? std::optional(HashBytes(*value.text)) : std::nullopt;
}

}  // namespace

void TableHistory::Written(const std::string& key, const LastValues::Value& value) {
  records_[value.offset] = {.key = key, .value_hash = HashOfValue(value)};
  Advance();
}

void TableHistory::Transactional(const log::EntryHeader& batch) {
  for (Offset at = batch.base_offset; at < batch.end_offset(); at = at + 1)
    transactional_.insert(at);
  if (batch.is_marker()) {
    open_.erase(batch.producer_id);
  } else {
    open_.try_emplace(batch.producer_id, batch.base_offset);
  }
  Advance();
}

void TableHistory::Advance() {
  while (records_.contains(known_end_) || transactional_.contains(known_end_))
    known_end_ = known_end_ + 1;
}

Offset TableHistory::stable_end() const {
  Offset end = known_end_;
  for (const auto& [producer, first] : open_) end = std::min(end, first);
  return end;
}

std::string TableHistory::Compare(const LastValues::Table& seen, Offset end,
                                  Offset deleted_before) const {
  std::map<std::string, Offset> last;
  for (const auto& [offset, record] : records_) {
    if (offset >= end) break;
    last[record.key] = offset;
  }
  for (const auto& [key, value] : seen) {
    if (!last.contains(key) && !transactional_.contains(value.offset))
      return base::StrCat(key, " was never written");
  }
  for (const auto& [key, offset] : last) {
    const std::optional<uint64_t> expected = records_.at(offset).value_hash;
    const auto found = seen.find(key);
    if (found == seen.end()) {
      if (!expected || offset < deleted_before) continue;
      return base::StrCat(key, " is missing, but was written at offset ", offset.value());
    }
    const LastValues::Value& value = found->second;
    if (value.offset == offset && HashOfValue(value) == expected) continue;
    // An older tombstone gives the same table as the last one.
    if (!value.text && (!expected || offset < deleted_before)) continue;
    return base::StrCat(key, " has the record of offset ", value.offset.value(), ", but was ",
                        expected ? "written" : "deleted", " at offset ", offset.value());
  }
  return "";
}

}  // namespace cairn::sim

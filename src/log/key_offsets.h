// KeyOffsets: where each key was written last, for compaction. The keys themselves are kept, no
// hashes of them: two keys are never taken for one.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "base/types.h"

namespace cairn::log {

class KeyOffsets {
 public:
  // May take about so much memory.
  explicit KeyOffsets(size_t memory_bytes) : memory_bytes_(memory_bytes) {}

  enum class Limit { kApplies, kIgnored };
  // The key is in a record at `offset`, which is behind all that were noted before. False, and
  // nothing is noted, when there is no room for another key.
  bool Note(std::string_view key, Offset offset, Limit limit);
  // nullopt: no record with this key was noted.
  std::optional<Offset> Find(std::string_view key) const;

  size_t size() const { return offsets_.size(); }
  size_t used_bytes() const { return used_bytes_; }

 private:
  const size_t memory_bytes_;
  size_t used_bytes_ = 0;
  absl::flat_hash_map<std::string, Offset> offsets_;
};

}  // namespace cairn::log

// Compares the records of a source partition with those of its mirror.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "mirror/context.h"
#include "mirror/record_cursor.h"

namespace cairn::mirror {

// A partition in one cluster.
struct ComparedLog {
  RecordCursor::ChunkReader read;
  // Returns the offsets that can be read at present.
  std::function<absl::StatusOr<Range>()> range;
  // Its records from here on were copied to the other log, which may have set its own timestamps.
  uint64_t copied_from = UINT64_MAX;
};

struct Difference {
  uint64_t offset = 0;
  std::string what;  // completes "at offset N, ..."

  std::string ToString() const;
};

struct Comparison {
  Range range;           // the offsets that both logs hold
  uint64_t records = 0;  // that were found equal
  std::optional<Difference> difference = std::nullopt;
};

// Records with the same offset must always be equal. With kLastValues, either side may have
// compacted, so a record may be missing as long as the last value of each key agrees.
enum class Equality : uint8_t { kAllRecords, kLastValues };

// Blocks. With kLastValues it needs about 80 bytes per key. `on_progress` receives the number of
// offsets that were compared since its last call; it may be empty.
absl::StatusOr<Comparison> CompareLogs(const ComparedLog& source, const ComparedLog& mirror,
                                       Equality equality,
                                       const std::function<void(uint64_t)>& on_progress = nullptr);

// The same for a partition of `topic`, up to the source's last stable offset.
absl::StatusOr<Comparison> ComparePartition(
    const Context& context, KafkaClient& kafka, const Route& route, const broker::TopicInfo& topic,
    const std::function<void(uint64_t)>& on_progress = nullptr);

// The same for any view of the source partition.
absl::StatusOr<Comparison> CompareWithMirror(const Context& context, const ComparedLog& source,
                                             const broker::TopicInfo& topic, int32_t partition,
                                             const std::function<void(uint64_t)>& on_progress);

}  // namespace cairn::mirror

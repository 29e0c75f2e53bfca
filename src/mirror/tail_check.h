// Checks that mirror partitions are still a prefix of their source partitions, by their last
// records. It finds a source that was truncated, even if it has grown again since.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "mirror/context.h"
#include "mirror/source/source_logs.h"

namespace cairn::mirror {

struct TailQuery {
  const Route* route = nullptr;
  const broker::TopicInfo* topic = nullptr;
  // The mirror's offsets; an error is passed through.
  absl::StatusOr<Range> range;
  // For records that were written back to a source topic with LogAppendTime.
  bool ignores_timestamps = false;
  // The topic continues after `range`, so compaction may have removed any record in it.
  bool is_prefix = false;
};

struct Tail {
  Range mirror;
  SourceRange source;
  // Of the mirror's last record; nullopt if it has none.
  std::optional<int64_t> last_timestamp_ms = std::nullopt;
};

// Returns one result for each query. Blocks. Errors: MIRROR_STOPPED if the logs have diverged;
// those of reading either cluster.
std::vector<absl::StatusOr<Tail>> CheckTails(const Context& context, KafkaClient& kafka,
                                             const std::vector<TailQuery>& queries);

// The same for all partitions that both `source` and `topic` have.
std::vector<absl::StatusOr<Tail>> CheckTails(const Context& context, KafkaClient& kafka,
                                             const SourceTopic& source,
                                             const broker::TopicInfo& topic);

}  // namespace cairn::mirror

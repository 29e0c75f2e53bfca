// `cairn mirror verify`: reads mirror topics and their source topics, and compares them.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "mirror/context.h"
#include "mirror/mirrored_configs.h"

namespace cairn::mirror {

struct VerifiedPartition {
  std::string topic;
  int32_t partition = 0;
  Range range;  // the offsets that both clusters hold
  uint64_t records = 0;
};

struct Verification {
  std::vector<VerifiedPartition> partitions;
  std::vector<std::string> differences;  // each names its partition, topic or group
  std::vector<std::string> warnings;     // what differs on purpose
  std::vector<std::string> unchecked;
};

// In offsets. Any thread may read it while Verify runs.
struct VerifyProgress {
  std::atomic<uint64_t> compared = 0;
  std::atomic<uint64_t> total = 0;
};

// Compares records, configs and group offsets. Blocks. Errors: a cluster could not be read.
absl::StatusOr<Verification> Verify(const Context& context,
                                    const std::vector<broker::TopicInfo>& topics,
                                    Retention retention, VerifyProgress& progress);

}  // namespace cairn::mirror

// `cairn mirror promote`: makes mirror topics writable.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "mirror/context.h"

namespace cairn::mirror {

struct PromoteOptions {
  // Promotes the topics as they are, without asking the source.
  bool force = false;
  // How long the source's end offsets must not have moved.
  int64_t quiet_ms = 5'000;
};

// Waits until the source topics are quiet and completely copied, copies the group offsets, configs
// and log starts a last time, and promotes the topics. Topics that are promoted already stay as
// they are. Returns all topics. Errors: MIRROR_STOPPED if the wait exceeds the timeout or a topic
// has diverged, and then no topic is promoted; those of either cluster.
absl::StatusOr<std::vector<broker::TopicInfo>> Promote(const Context& context,
                                                       std::vector<broker::TopicInfo> topics,
                                                       const PromoteOptions& options);

}  // namespace cairn::mirror

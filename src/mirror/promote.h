// `cairn mirror promote`: makes mirror topics writable.
#pragma once

#include <cstdint>
#include <string>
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

// A line for each promoted topic whose source has been written to since, as after a rollback.
// Errors: those of either cluster.
absl::StatusOr<std::vector<std::string>> FindOutdatedPromotions(
    const Context& context, const std::vector<broker::TopicInfo>& topics);

// Waits until the source topics are quiet and completely copied, copies the group offsets, configs
// and log starts a last time, and promotes the topics. Topics that are promoted already stay as
// they are. Returns all topics. Errors: MIRROR_STOPPED if the wait exceeds the timeout or a topic
// has diverged, and then no topic is promoted, or if all were promoted before and one is outdated;
// those of either cluster.
absl::StatusOr<std::vector<broker::TopicInfo>> Promote(const Context& context,
                                                       std::vector<broker::TopicInfo> topics,
                                                       const PromoteOptions& options);

}  // namespace cairn::mirror

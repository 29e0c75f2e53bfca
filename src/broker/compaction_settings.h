// What Kafka's settings say of the compaction of a topic. They are kept as texts
// (TopicSettings::kept), which Kafka's protocol has checked.
#pragma once

#include <cstdint>
#include <limits>

#include "broker/topic.h"

namespace cairn::broker {

struct CompactionSettings {
  // How long readers from the beginning may take to meet a deletion before it goes itself.
  int64_t delete_retention_ms = 24LL * 3600 * 1000;
  // Younger records are not compacted.
  int64_t min_lag_ms = 0;
  // Older ones are, however few there are.
  int64_t max_lag_ms = std::numeric_limits<int64_t>::max();
  // A pass begins when so much of the log was written since the last one.
  double min_dirty_ratio = 0.5;

  friend bool operator==(const CompactionSettings&, const CompactionSettings&) = default;
};

CompactionSettings CompactionOf(const TopicSettings& settings);

// The age at which the last store file of a partition is closed: only then it can be compacted.
int64_t RollAfterMs(const TopicSettings& settings, GroupId group);

}  // namespace cairn::broker

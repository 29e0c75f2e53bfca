// TopicChange: everything that one request may change in a topic.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/topic.h"

namespace cairn::cluster {

struct TopicChange {
  broker::TopicSettingsChange settings = {};
  std::optional<int32_t> replication_factor = {};  // 0: automatic
  // The new total, which must be larger than the present count.
  std::optional<int32_t> partition_count = {};
};

}  // namespace cairn::cluster

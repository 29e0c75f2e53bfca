// The topic in which consumer groups live.
#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "broker/broker.h"
#include "broker/internal_topic.h"
#include "broker/topic.h"

namespace cairn::groups {

using broker::kGroupsTopic;

// Coordinators write all that counts anew before the log has grown by 64 MiB, twice the most that
// counts, and are done with it 64 MiB later: so nothing is needed that lies further back than 128
// MiB.
inline broker::TopicSettingsChange GroupsTopicSettings() {
  return {.retention_bytes = 192 << 20,
          .retention_ms = -1,
          .segment_bytes = 16 << 20,
          .segment_ms = 7LL * 24 * 3600 * 1000,
          .max_record_bytes = 6 << 20,
          .max_batch_bytes = 16 << 20,
          .cleanup_policy = broker::kCleanupDelete};
}

// Only the nodes write to the topic of consumer groups. A user's topic that had this name before
// consumer groups existed stays writable, and that cluster has no groups.
// Errors of all three: INVALID_ARGUMENT with reason INVALID_TOPIC_NAME.
absl::Status CheckMayWrite(const broker::Broker& broker, std::string_view topic);
absl::Status CheckIsNotGroupsTopic(std::string_view topic);
// Checks that a Kafka client may create a topic, explicitly or automatically. This also rejects the
// internal topics of Apache Kafka: a lag monitor that found an empty `__consumer_offsets` would
// report no lag forever.
absl::Status CheckMayCreate(std::string_view topic);

}  // namespace cairn::groups

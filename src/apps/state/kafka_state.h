// Reads the state of any cluster through the Kafka protocol. Blocking.
#pragma once

#include "absl/status/statusor.h"
#include "mirror/source/kafka_client.h"
#include "state/state_reading.h"

namespace cairn::apps {

// What the caller may not read, and what cairn has no equivalent of, is left out with a warning.
// The protocol does not reveal password verifiers. Errors: those of the client, without retries.
absl::StatusOr<state::StateReading> ReadKafkaState(mirror::KafkaClient& kafka,
                                                   const state::StateRequest& request);

}  // namespace cairn::apps

// The one place that decides whether this node serves the Kafka protocol (docs/adr/0062).
//
// Requests enter through a Connection or through AnswerPassed, and both ask here first. So every
// handler sees metadata, users and ACLs that are at least as new as the node's start.
#pragma once

#include "absl/status/status.h"
#include "kafka_rpc/services.h"

namespace cairn::kafka_rpc {

// Stays OK once it is, also when the node loses the controller. Errors: UNAVAILABLE. Thread-safe.
absl::Status CheckServing(const Services& services);

}  // namespace cairn::kafka_rpc

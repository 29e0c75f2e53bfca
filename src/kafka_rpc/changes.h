// Between Kafka's admin requests and the changes of src/operations.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "kafka_rpc/services.h"
#include "operations/context.h"

namespace cairn::kafka_rpc {

// What a request says about all of its changes.
struct ChangeOptions {
  int32_t timeout_ms = 0;  // 0: the request has none
  bool validate_only = false;
  // From this version on, a client in debt gets THROTTLING_QUOTA_EXCEEDED (KIP-599). Earlier
  // versions are only paused.
  int16_t rejects_debt_since = INT16_MAX;
};

// The result refers to the call.
operations::Context ContextOf(const Services& services, const Call& call,
                              const ChangeOptions& options);

// Tells the client how long to pause after a change of topics. Any thread, before the answer.
void PauseAfterMutation(const Services& services, Call& call, int16_t rejects_debt_since,
                        const absl::Status& outcome);

}  // namespace cairn::kafka_rpc

// Between the statuses of src/operations and Kafka's errors.
#pragma once

#include "absl/status/status.h"
#include "kafka/error_code.h"

namespace cairn::kafka_rpc {

// An error of decoding as a status that keeps its Kafka code.
absl::Status StatusOf(const kafka::Refusal& refusal);

// The error of a change to the metadata that concerns no partition. `denied` is the code for a
// missing permission.
kafka::Refusal RefusalOfChange(const absl::Status& why,
                               kafka::ErrorCode denied = kafka::ErrorCode::kClusterNotPermitted);

}  // namespace cairn::kafka_rpc

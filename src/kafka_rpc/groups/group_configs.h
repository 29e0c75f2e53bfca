// The settings of consumer groups in Kafka's config requests. Any thread.
#pragma once

#include "absl/status/statusor.h"
#include "cluster/plan/settings/group_settings.h"
#include "kafka_rpc/topics/config_edits.h"
#include "operations/context.h"

namespace cairn::kafka_rpc {

// Authorizes and validates the edits of a group. Errors: those of Guard::Check; as StatusOf with
// INVALID_CONFIG or INVALID_REQUEST.
absl::StatusOr<cluster::ConfigureGroup> PlanGroupEdits(const operations::Context& context,
                                                       const ConfigEdits& group);

}  // namespace cairn::kafka_rpc

// The gate that keeps commands away from nodes that cannot apply them. Pure.
#pragma once

#include <optional>

#include "absl/status/status.h"
#include "cluster/plan/command.h"
#include "cluster/plan/commands/features.h"
#include "cluster/plan/metadata.h"

namespace cairn::cluster {

// Removes from `command` what an older node does not know and nothing depends on. Errors: as
// Require, for the feature that the command needs.
absl::Status FitToAllNodes(const Metadata& metadata, Command& command);

// The command that the controller should propose, if all members support a higher level.
std::optional<SetFeatureLevel> NextFeatureLevel(const Metadata& metadata);

// Whether the cluster may begin to use a feature that nobody has asked for. An upgraded cluster
// waits for the committed level, so that a rollback stays possible until then. A new one does not.
bool MayUseUnasked(const Metadata& metadata, const Feature& feature);

}  // namespace cairn::cluster

// Changes the settings of a group for all protocols. Any thread.
#pragma once

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "cluster/plan/settings/group_settings.h"
#include "groups/coordinators.h"
#include "operations/context.h"

namespace cairn::operations {

// The client may alter the group. This checks its permissions on the topics concerned, creates a
// queue that is declared, and waits until a declaration or a pause is in effect. The context's
// guard lives until `done`. Errors: those of Guard::Check, cluster::Change and Commands::Run;
// FAILED_PRECONDITION for declaring a consumer group; UNAVAILABLE, after which it may be repeated.
void ConfigureGroup(const Context& context, groups::Coordinators& coordinators,
                    cluster::ConfigureGroup change, absl::AnyInvocable<void(absl::Status)> done);

}  // namespace cairn::operations

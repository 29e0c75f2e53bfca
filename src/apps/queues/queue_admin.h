// The parts of `cairn group` that are about queues and settings.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "apps/command.h"
#include "cairn/group_admin.h"

namespace cairn::apps {

void AddGroupSetCommand(CLI::App& group, Chosen& chosen);

// The text of `cairn group describe`.
void PrintQueue(const GroupInfo& info);
// Adds the backlog to a partition of its JSON.
void AddBacklogJson(const GroupInfo::Jobs& jobs, nlohmann::ordered_json& partition);

}  // namespace cairn::apps

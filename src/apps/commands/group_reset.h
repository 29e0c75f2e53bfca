// cairn group reset.
#pragma once

#include "apps/command.h"

namespace cairn::apps {

void AddGroupResetCommand(CLI::App& group, Chosen& chosen);

}  // namespace cairn::apps

// What commands add for a person at a terminal: tables with headers, and confirmations. Scripts get
// neither.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "apps/command.h"

namespace cairn::apps {

bool PrintsToTerminal();

using TextRows = std::vector<std::vector<std::string>>;
// Lines with aligned columns. The first row is the header; columns of numbers are right-aligned.
std::string AlignedTable(const TextRows& rows);

// Adds -y, --yes to `command`.
void AddYesFlag(CLI::App& command, bool& yes);

// Asks "`action` on ADDRESS?", if stdin, stdout and stderr are a terminal, the output is text and
// `yes` is false. Errors: CANCELLED for any reply but y or yes.
absl::Status Confirm(const std::string& action, const ClientFlags& client, bool yes);

}  // namespace cairn::apps

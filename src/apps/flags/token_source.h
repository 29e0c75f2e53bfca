// The bearer tokens of --token-file and --token-command.
#pragma once

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "apps/command.h"

namespace cairn::apps {

// For ClientOptions::token; empty without these flags. The file is read again after a second, and
// the command runs again after 80 % of its token's remaining life. Thread-safe.
std::function<absl::StatusOr<std::string>()> TokenSourceOf(const ClientFlags& flags);

}  // namespace cairn::apps

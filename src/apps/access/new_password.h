// Prompts for passwords.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace cairn::apps {

// On a terminal: asks for it twice, and shows nothing of it. Else the first line of standard input.
// Errors: INVALID_ARGUMENT when the two differ, and as security::ValidatePassword. Blocking.
absl::StatusOr<std::string> AskNewPassword(const std::string& user);

// Prompts for an existing password on the terminal, without showing it. Blocking.
std::string AskPassword(const std::string& user);

}  // namespace cairn::apps

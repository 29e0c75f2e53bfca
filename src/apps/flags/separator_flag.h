// The text between keys and values, as people type it.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

namespace cairn::apps {

// Adds --key-separator to `command`. A shell passes '\t' on as it is typed, so escapes are read: \t
// for a tab, \0, \xHH. Other backslashes stay.
CLI::Option* AddKeySeparator(CLI::App& command, std::string& separator, const std::string& help);

}  // namespace cairn::apps

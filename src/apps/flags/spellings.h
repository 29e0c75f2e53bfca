// Other spellings of commands and options: those of Kafka's tools, of rpk, and of cairn's other
// commands. A spelling with the same meaning is accepted. One whose meaning differs gets a hint.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::apps {

// Makes `delete` and `remove`, and `alter` and `set`, synonyms.
void AddCommandAliases(CLI::App& app);

// Rewrites the accepted spellings of options. `arguments` begins with the command. Its own options,
// their values and everything after "--" stay unchanged.
std::vector<std::string> WithOwnSpellings(const CLI::App& app, std::vector<std::string> arguments);

// Advice for a subcommand or an option that `command` does not have; "" if there is none.
std::string SpellingHint(const CLI::App& command, std::string_view word);

}  // namespace cairn::apps

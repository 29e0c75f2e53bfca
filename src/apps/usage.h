// Tells a user what was wrong with a command line.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::apps {

// The words behind "cairn": "produce", "cluster keys list"; "" for the program itself.
std::string CommandPath(const CLI::App& command);

// The command that the first of `words` name, and how many words that are.
std::pair<const CLI::App*, size_t> FindCommand(const CLI::App& app,
                                               const std::vector<std::string>& words);

// Moves the connection options that precede the command to just after it, where the parser expects
// them.
std::vector<std::string> WithCommandFirst(const CLI::App& app, std::vector<std::string> arguments);

// What `command --help` prints.
std::string HelpOf(const CLI::App& command);

// "unknown command 'topics'; did you mean 'topic'?"
std::string UnknownCommand(const CLI::App& parent, const std::string& word);

// The candidate that `word` most likely meant, or "" when none is near.
std::string Nearest(std::string_view word, const std::vector<std::string>& candidates);

// "unknown option '--adr'; did you mean '--addr'?" for a command line that `app` could not parse.
std::string ExplainParseError(const CLI::App& app, const CLI::ParseError& error);

}  // namespace cairn::apps

// The man page, the page of commands and the shell completions, made from the tree of commands:
// they cannot disagree with it.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::apps {

// The text after the options in a command's help.
struct HelpFooter {
  std::string notes;
  std::vector<std::string> examples;  // shell commands
};
HelpFooter FooterOf(const CLI::App& command);

// cairn(1) in roff (man-pages(7)).
std::string ManPage(const CLI::App& app);

// docs/commands.md: every command with its options, in Markdown.
std::string CommandsPage(const CLI::App& app);

// `text` for a cell of a table in Markdown, where '|' ends a cell and '<' begins a tag.
std::string MarkdownCell(std::string_view text);

std::string BashCompletion(const CLI::App& app);
std::string ZshCompletion(const CLI::App& app);
std::string FishCompletion(const CLI::App& app);

}  // namespace cairn::apps

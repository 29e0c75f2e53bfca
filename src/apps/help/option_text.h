// How an option is explained: the same in --help, in the man page and in the page of commands.
#pragma once

#include <CLI/CLI.hpp>
#include <set>
#include <string>
#include <string_view>

namespace cairn::apps {

// What stands behind the option on a command line: "HOST:PORT"; "" for a switch.
std::string ValueName(const CLI::Option& option);

// What the option is for, with its range, default and variable. `quote` stands around values and
// names.
std::string OptionText(const CLI::Option& option, std::string_view quote = "");

// The same, but names only the conflicting options in `excludes`.
std::string OptionText(const CLI::Option& option, std::string_view quote,
                       const std::set<CLI::Option*>& excludes);

// --help in these words.
class HelpFormatter : public CLI::Formatter {
 public:
  std::string make_option_opts(const CLI::Option* option) const override;
  std::string make_option_desc(const CLI::Option* option) const override;
};

}  // namespace cairn::apps

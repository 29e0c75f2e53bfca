#include <CLI/CLI.hpp>
#include <algorithm>
#include <string_view>
#include <vector>

#include "apps/command.h"
#include "apps/manual.h"
#include "apps/option_text.h"
#include "apps/usage.h"

namespace cairn::apps {
namespace {

// The settings of the server have a page of their own.
constexpr std::string_view kServer = "server";

// Whether two commands have the same option, with the same meaning.
bool Same(const CLI::Option& one, const CLI::Option& other) {
  return one.get_name(false, true) == other.get_name(false, true) &&
         one.get_description() == other.get_description();
}

bool Has(const CLI::App& command, const CLI::Option& option) {
  const auto options = command.get_options();
  return std::any_of(options.begin(), options.end(),
                     [&](const CLI::Option* other) { return Same(*other, option); });
}

bool IsHelp(const CLI::Option& option) { return option.check_lname("help"); }

// The command with its arguments, as a user types it.
std::string Usage(const CLI::App& command) {
  std::string out = "cairn " + CommandPath(command);
  for (const CLI::Option* option : command.get_options()) {
    if (!option->get_positional()) continue;
    const bool many = option->get_expected_max() > 1;
    const std::string name = option->get_name(true) + (many ? "..." : "");
    out += option->get_required() ? " " + name : " [" + name + "]";
  }
  return out;
}

std::string OptionRow(const CLI::Option& option) {
  const bool positional = option.get_positional();
  const std::string value = positional ? "" : ValueName(option);
  return "| `" + option.get_name(positional, true) + (value.empty() ? "" : " " + value) + "` | " +
         MarkdownCell(OptionText(option, "`")) + " |\n";
}

constexpr std::string_view kTable = "\n| option | what it does |\n|---|---|\n";

// The options that all client commands share.
std::vector<const CLI::Option*> SharedOptions(const CLI::App& model) {
  std::vector<const CLI::Option*> options = model.get_options();
  options.erase(std::remove_if(options.begin(), options.end(),
                               [](const CLI::Option* option) { return IsHelp(*option); }),
                options.end());
  return options;
}

void AppendCommand(const CLI::App& command, const std::vector<const CLI::Option*>& shared,
                   std::string& out) {
  const bool alone = command.get_parent()->get_parent() == nullptr;
  out += (alone ? "\n## cairn " : "\n### cairn ") + CommandPath(command) + "\n\n`" +
         Usage(command) + "`\n\n" + command.get_description() + ".\n";
  if (CommandPath(command) == kServer) {
    out +=
        "\nIts options are the [settings of a node](ops/configuration.md), and `--config-file`.\n";
  } else {
    const bool asks = std::all_of(shared.begin(), shared.end(),
                                  [&](const CLI::Option* option) { return Has(command, *option); });
    std::string rows;
    for (const CLI::Option* option : command.get_options()) {
      const bool told = asks && std::any_of(shared.begin(), shared.end(), [&](const auto* other) {
                          return Same(*option, *other);
                        });
      if (!IsHelp(*option) && !told) rows += OptionRow(*option);
    }
    if (!rows.empty()) out.append(kTable).append(rows);
    if (asks) out += "\nAsks a cluster, and has [the options for that](#asking-a-cluster).\n";
  }
  // A command without its own footer inherits the program's footer.
  if (command.get_footer() != command.get_parent()->get_footer()) {
    out += "\n" + command.get_footer() + "\n";
  }
}

// The commands without commands below them, in the order of the help.
void AppendBelow(const CLI::App& command, const std::vector<const CLI::Option*>& shared,
                 std::string& out) {
  const auto below = command.get_subcommands({});
  if (below.empty()) AppendCommand(command, shared, out);
  for (const CLI::App* sub : below) AppendBelow(*sub, shared, out);
}

}  // namespace

std::string MarkdownCell(std::string_view text) {
  std::string out;
  for (const char letter : text) {
    if (letter == '|' || letter == '<') out += '\\';
    out += letter;
  }
  return out;
}

std::string CommandsPage(const CLI::App& app) {
  CLI::App model;
  ClientFlags flags;
  AddClientFlags(model, flags);
  const auto shared = SharedOptions(model);

  std::string out =
      "# Commands\n\n"
      "All commands of the program `cairn`. This page is made by `cairn docs commands`, from the "
      "same texts as `--help`, which each command has.\n\n"
      "| command | what it does |\n|---|---|\n";
  for (const CLI::App* command : app.get_subcommands({})) {
    const std::string& name = command->get_name();
    out.append("| [`cairn ").append(name).append("`](#cairn-").append(name).append(") | ");
    out.append(MarkdownCell(command->get_description())).append(" |\n");
  }
  out +=
      "\n## Asking a cluster\n\n"
      "Commands that ask a cluster have these options. Set the variables once for a shell, and "
      "leave the options out.\n";
  out += kTable;
  for (const CLI::Option* option : shared) out += OptionRow(*option);
  out +=
      "\n## Exit codes\n\n"
      "| code | means |\n|---|---|\n"
      "| 0 | done |\n"
      "| 1 | failed. The message on stderr says what was wrong, and what to do |\n"
      "| 2 | wrong usage. For `cairn server` also: the node can never serve, and its log says why "
      "|\n"
      "| 3 | denied: an answer of `cairn acl check` |\n";
  for (const CLI::App* command : app.get_subcommands({})) {
    if (!command->get_subcommands({}).empty()) {
      out += "\n## cairn " + command->get_name() + "\n\n" + command->get_description() + ".\n";
    }
    AppendBelow(*command, shared, out);
  }
  return out;
}

}  // namespace cairn::apps

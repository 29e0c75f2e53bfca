#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <vector>

#include "absl/strings/str_join.h"
#include "apps/command.h"
#include "apps/help/option_text.h"
#include "apps/manual.h"
#include "apps/usage.h"
#include "base/strings.h"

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

// True for an argument whose description, such as "Topic name", only repeats the command.
bool IsPlainName(const CLI::Option& option) {
  const std::string& text = option.get_description();
  return option.get_positional() && text.ends_with(" name") && std::ranges::count(text, ' ') == 1;
}

// "DEST [TOPIC...]"; "" for one required argument, which the example shows.
std::string ArgumentsOf(const CLI::App& command) {
  std::string out;
  for (const CLI::Option* option : command.get_options()) {
    if (!option->get_positional()) continue;
    const bool many = option->get_expected_max() > 1;
    const std::string name = option->get_name(true) + (many ? "..." : "");
    if (!out.empty()) out += ' ';
    out += option->get_required() ? name : "[" + name + "]";
  }
  return out.find_first_of(" [.") == std::string::npos ? "" : out;
}

// A conflict between two options is stated at the later one.
std::string OptionItem(const CLI::App& command, const CLI::Option& option) {
  const auto all = command.get_options();
  std::set<CLI::Option*> excludes = option.get_excludes();
  std::erase_if(excludes, [&](const CLI::Option* other) {
    return std::ranges::find(all, other) > std::ranges::find(all, &option);
  });
  const bool positional = option.get_positional();
  const std::string value = positional ? "" : ValueName(option);
  return "* `" + option.get_name(positional, true) + (value.empty() ? "" : " " + value) +
         "`: " + MarkdownCell(OptionText(option, "`", excludes)) + "\n";
}

std::string AnchorOf(const CLI::App& command) {
  std::string anchor = "#cairn-" + CommandPath(command);
  std::ranges::replace(anchor, ' ', '-');
  return anchor;
}

std::string CommandLink(const CLI::App& command) {
  return base::StrCat("[", CommandPath(command), "](", AnchorOf(command), ")");
}

bool AnyConnects(const CLI::App& command) {
  return command.get_option_no_throw("--profile") != nullptr ||
         std::ranges::any_of(command.get_subcommands({}),
                             [](const CLI::App* sub) { return AnyConnects(*sub); });
}

void FindOfflineCommands(const CLI::App& command, std::vector<std::string>& names) {
  if (!AnyConnects(command)) return names.push_back("`" + CommandPath(command) + "`");
  for (const CLI::App* sub : command.get_subcommands({})) FindOfflineCommands(*sub, names);
}

// Writes the sections of the commands. The first command with an option describes it, and the
// others link there.
class CommandSections {
 public:
  // `connection` has the connection options, and outlives this object.
  explicit CommandSections(const CLI::App& connection) : connection_(connection) {}

  void Append(const CLI::App& command, std::string& out) {
    const auto below = command.get_subcommands({});
    const bool is_top = command.get_parent()->get_parent() == nullptr;
    if (is_top || below.empty()) {
      const std::string name = "cairn " + CommandPath(command);
      out +=
          base::StrCat(is_top ? "\n## " : "\n### ", name, "\n\n", command.get_description(), ".");
      if (const std::string usage = ArgumentsOf(command); !usage.empty())
        out += " Arguments: `" + usage + "`.";
      for (const std::string& alias : command.get_aliases())
        out += base::StrCat(" Alias: `", alias, "`.");
      out += '\n';
    }
    for (const CLI::App* sub : below) Append(*sub, out);
    if (!below.empty()) return;
    const HelpFooter footer = FooterOf(command);
    // An example without arguments would repeat the heading.
    if (footer.examples != std::vector{"cairn " + CommandPath(command)}) {
      out += "\n    " + absl::StrJoin(footer.examples, "\n    ") + "\n";
    }
    if (const std::string items = Options(command); !items.empty()) out += "\n" + items;
    if (!footer.notes.empty() && notes_.insert(footer.notes).second)
      out += "\n" + footer.notes + "\n";
  }

 private:
  std::string Options(const CLI::App& command) {
    if (CommandPath(command) == kServer) {
      return "Accepts `--config-file` and a flag for each [configuration "
             "setting](ops/configuration.md).\n";
    }
    std::string items;
    std::vector<std::string> links;  // to the options that are described elsewhere
    for (const CLI::Option* option : command.get_options()) {
      const bool is_shared = Has(connection_, *option);
      if (IsHelp(*option) || IsPlainName(*option) || (is_shared && AnyConnects(command))) continue;
      const std::string item = OptionItem(command, *option);
      const auto [first, is_new] =
          anchors_.emplace(item, is_shared ? "#connection-options" : AnchorOf(command));
      if (is_new && !is_shared) {
        items += item;
      } else {
        const std::string name = option->get_name(option->get_positional());
        links.push_back(base::StrCat("[`", name, "`](", first->second, ")"));
      }
    }
    if (!links.empty()) items += base::StrCat("* ", absl::StrJoin(links, ", "), "\n");
    return items;
  }

  const CLI::App& connection_;
  std::map<std::string, std::string> anchors_;  // by the option's list item
  std::set<std::string> notes_;
};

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
  std::vector<std::string> links;
  for (const CLI::App* command : app.get_subcommands({})) links.push_back(CommandLink(*command));
  std::vector<std::string> offline;
  FindOfflineCommands(app, offline);

  std::string out = base::StrCat(
      "# Command reference\n\n"
      "This page is generated by `cairn docs commands` from the same source as each command's "
      "`--help`.\n\n"
      "Commands: ",
      absl::StrJoin(links, ", "),
      ".\n\n## Connection options\n\nAll commands accept these options, except ",
      absl::StrJoin(offline, ", "),
      ". Where `--user` names the subject of a command, log in with `--login-user`.\n\n");
  for (const CLI::Option* option : model.get_options()) {
    if (!IsHelp(*option)) out += OptionItem(model, *option);
  }
  out +=
      "\n"
      "## Exit codes\n\n"
      "| Code | Meaning |\n"
      "|---|---|\n"
      "| 0 | Success. |\n"
      "| 1 | Failure. The message on stderr gives the cause and a remedy. |\n"
      "| 2 | Usage error. `cairn server` also uses this code for fatal errors that a restart "
      "cannot fix; see its log. |\n"
      "| 3 | Access denied (`cairn acl check` only). |\n";
  CommandSections sections(model);
  for (const CLI::App* command : app.get_subcommands({})) sections.Append(*command, out);
  return out;
}

}  // namespace cairn::apps

#include "apps/usage.h"

#include <algorithm>

#include "apps/command.h"
#include "apps/flags/spellings.h"
#include "apps/report.h"
#include "base/nearest_name.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

// The command that was being parsed when it went wrong: the innermost one that was named.
const CLI::App& Innermost(const CLI::App& app) {
  const CLI::App* at = &app;
  while (!at->get_subcommands().empty()) at = at->get_subcommands().front();
  return *at;
}

std::vector<std::string> OptionNames(const CLI::App& app) {
  std::vector<std::string> names;
  for (const CLI::Option* option : app.get_options()) {
    for (const std::string& name : option->get_lnames()) names.push_back("--" + name);
  }
  return names;
}

std::vector<std::string> CommandNames(const CLI::App& app) {
  std::vector<std::string> names;
  for (const CLI::App* command : app.get_subcommands({})) names.push_back(command->get_name());
  return names;
}

std::string DidYouMean(std::string_view word, const std::vector<std::string>& candidates) {
  const std::string nearest = Nearest(word, candidates);
  if (nearest == word) return " at this position; put it after the command";
  return nearest.empty() ? "" : "; did you mean '" + nearest + "'?";
}

}  // namespace

std::string CommandPath(const CLI::App& command) {
  if (command.get_parent() == nullptr) return "";
  const std::string above = CommandPath(*command.get_parent());
  return above.empty() ? command.get_name() : above + " " + command.get_name();
}

std::pair<const CLI::App*, size_t> FindCommand(const CLI::App& app,
                                               const std::vector<std::string>& words) {
  const CLI::App* command = &app;
  size_t used = 0;
  for (; used < words.size(); ++used) {
    const auto below =
        command->get_subcommands([&](const CLI::App* one) { return one->check_name(words[used]); });
    if (below.empty()) break;
    command = below.front();
  }
  return {command, used};
}

std::vector<std::string> WithCommandFirst(const CLI::App& app, std::vector<std::string> arguments) {
  CLI::App model;
  model.set_help_flag();
  ClientFlags flags;
  AddClientFlags(model, flags);
  model.add_option("--bootstrap-server,--broker-list,--brokers,--login-user");
  size_t leading = 0;
  while (leading < arguments.size() && arguments[leading].starts_with('-')) {
    const size_t equals = arguments[leading].find('=');
    const CLI::Option* option = model.get_option_no_throw(arguments[leading].substr(0, equals));
    if (option == nullptr) break;
    const bool value_follows = equals == std::string::npos && option->get_expected_max() > 0;
    leading += value_follows ? 2 : 1;
  }
  if (leading >= arguments.size()) return arguments;
  const auto rest = arguments.begin() + static_cast<ptrdiff_t>(leading);
  const size_t words = FindCommand(app, {rest, arguments.end()}).second;
  std::rotate(arguments.begin(), rest, rest + static_cast<ptrdiff_t>(words));
  return arguments;
}

std::string HelpOf(const CLI::App& command) {
  const std::string path = CommandPath(command);
  return command.get_formatter()->make_help(&command, path.empty() ? "cairn" : "cairn " + path,
                                            CLI::AppFormatMode::Normal);
}

std::string UnknownCommand(const CLI::App& parent, const std::string& word) {
  if (const std::string hint = SpellingHint(parent, word); !hint.empty()) {
    return base::StrCat("unknown command '", word, "'; ", hint);
  }
  return "unknown command '" + word + "'" + DidYouMean(word, CommandNames(parent));
}

std::string Nearest(std::string_view word, const std::vector<std::string>& candidates) {
  // The server's flags for topic settings have this prefix.
  if (word.starts_with("--")) {
    std::string prefixed = base::StrCat("--default-", word.substr(2));
    if (std::ranges::count(candidates, prefixed) > 0) return prefixed;
  }
  std::string best;
  size_t best_distance = std::max<size_t>(2, word.size() / 3) + 1;
  for (const std::string& candidate : candidates) {
    const size_t distance = base::EditDistance(word, candidate);
    if (distance < best_distance) {
      best_distance = distance;
      best = candidate;
    }
  }
  return best;
}

std::string ExplainParseError(const CLI::App& app, const CLI::ParseError& error) {
  const CLI::App& command = Innermost(app);
  std::string message = error.what();
  const bool lacks_command = !CommandNames(command).empty() && app.remaining(true).empty();
  if (lacks_command && error.get_name() == "RequiredError") return HelpOf(command);
  std::vector<std::string> unknown = app.remaining(true);
  // In `cairn topic --bootstrap-server ADDRESS --list`, the last option has the useful hint.
  if (!unknown.empty() && unknown.front().starts_with('-')) {
    const auto hinted = std::ranges::find_if(unknown, [&command](const std::string& word) {
      return word.starts_with('-') && !SpellingHint(command, word).empty();
    });
    if (hinted != unknown.end()) unknown.erase(unknown.begin(), hinted);
  }
  for (const std::string& rest : unknown) {
    if (rest.size() > 1 && rest[0] == '-') {
      const std::string name = rest.substr(0, rest.find('='));
      message = "unknown option '" + name + "'";
      if (const std::string hint = SpellingHint(command, name); !hint.empty()) {
        message += "; " + hint;
      } else if (name.size() > 2) {  // one letter is no basis for a guess
        message += DidYouMean(name, OptionNames(command));
      }
    } else if (!CommandNames(command).empty()) {
      message = UnknownCommand(command, rest);
    } else {
      message = "unexpected argument '" + rest + "'";
    }
    break;
  }
  const std::string path = CommandPath(command);
  const std::string name = app.get_name() + (path.empty() ? "" : " " + path);
  return name + ": " + OneLine(message) + "\nTry: " + name + " --help";
}

}  // namespace cairn::apps

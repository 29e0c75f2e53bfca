#include <CLI/CLI.hpp>
#include <algorithm>
#include <cctype>
#include <functional>
#include <string_view>
#include <vector>

#include "apps/manual.h"
#include "apps/usage.h"

namespace cairn::apps {
namespace {

void ForEachCommand(const CLI::App& command, const std::function<void(const CLI::App&)>& visit) {
  visit(command);
  for (const CLI::App* sub : command.get_subcommands({})) ForEachCommand(*sub, visit);
}

// Everything that can stand behind the command: its subcommands and long options.
std::vector<std::string> Words(const CLI::App& command) {
  std::vector<std::string> words;
  for (const CLI::App* sub : command.get_subcommands({})) words.push_back(sub->get_name());
  for (const CLI::Option* option : command.get_options()) {
    for (const std::string& name : option->get_lnames()) words.push_back("--" + name);
  }
  return words;
}

// The command whose `list` has the names that `command` takes as its argument; "" for none.
std::string ArgumentKind(const CLI::App& command) {
  const std::string path = CommandPath(command);
  if (path.starts_with("topic ") && path != "topic create" && path != "topic list") return "topic";
  for (const CLI::Option* option : command.get_options()) {
    if (!option->get_positional()) continue;
    const std::string name = option->get_name(true);
    return name == "TOPIC"     ? "topic"
           : name == "GROUP"   ? "group"
           : name == "PROFILE" ? "profile"
                               : "";
  }
  return "";
}

// For bash and zsh: `_cairn_names KIND WORD...` prints names, from the cluster that the typed words
// select. Clients choose the names of groups, so a name must never be expanded by the shell.
constexpr char kNamesFunction[] = R"sh(_cairn_names() {
  local kind=$1 word flag=
  local -a flags
  shift
  for word in "$@"; do
    [[ $word == --*=* ]] && flag=${word%%=*} word=${word#*=}
    case $flag in --addr | --profile | --tls-*-file | --user | --password-file) flags+=("$flag" "$word") ;; esac
    flag=$word
  done
  [[ $kind == profile ]] && flags=() || flags+=(--timeout 2)
  cairn "$kind" list "${flags[@]}" 2>/dev/null </dev/null | sed 's/\(.*\)  .*/\1/'
}
)sh";
constexpr char kKindOfOption[] = R"sh(    --topic) kind=topic ;;
    -g | --group) kind=group ;;
    --profile) kind=profile ;;
    --*file | --*dir | --record-schemas) kind= ;;
  esac
)sh";

std::string Join(const std::vector<std::string>& words) {
  std::string out;
  for (const std::string& word : words) {
    if (!out.empty()) out += ' ';
    out += word;
  }
  return out;
}

// For single quotes of a shell; fish and zsh agree with sh here.
std::string Quote(std::string_view text) {
  std::string out = "'";
  for (const char letter : text) {
    if (letter == '\'') {
      out += R"('\'')";
    } else {
      out += letter;
    }
  }
  return out + "'";
}

// Sets `path` to the commands among the words before the cursor; the same in bash and zsh.
std::string CasesByPath(const CLI::App& app, std::string_view indent,
                        const std::function<std::string(const CLI::App&)>& action) {
  std::string out;
  ForEachCommand(app, [&](const CLI::App& command) {
    out.append(indent)
        .append(Quote(CommandPath(command)))
        .append(") ")
        .append(action(command))
        .append(" ;;\n");
  });
  return out;
}

}  // namespace

std::string BashCompletion(const CLI::App& app) {
  std::string commands;
  ForEachCommand(app, [&](const CLI::App& command) {
    if (command.get_parent() != nullptr) commands += Quote(CommandPath(command)) + " ";
  });
  return "# bash completion for cairn; made by `cairn docs completion bash`.\n" +
         std::string(kNamesFunction) +
         "_cairn() {\n"
         "  local current=${COMP_WORDS[COMP_CWORD]} path= word words kind typed known=(" +
         commands +
         ")\n"
         "  for word in \"${COMP_WORDS[@]:1:COMP_CWORD-1}\"; do\n"
         "    local next=${path:+$path }$word command\n"
         "    for command in \"${known[@]}\"; do [[ $command == \"$next\" ]] && path=$next; done\n"
         "  done\n"
         "  case $path in\n" +
         CasesByPath(app, "    ",
                     [](const CLI::App& command) {
                       return "words=" + Quote(Join(Words(command))) +
                              " kind=" + ArgumentKind(command);
                     }) +
         "  esac\n"
         "  case ${COMP_WORDS[COMP_CWORD-1]} in\n" +
         kKindOfOption +
         R"sh(  if [[ $kind && $current != -* ]]; then
    COMPREPLY=()
    read -ra typed <<<"$COMP_LINE" # COMP_WORDS is split at the colon of an address
    while IFS= read -r word; do
      [[ $word == "$current"* ]] && COMPREPLY+=("$(printf %q "$word")")
    done < <(_cairn_names "$kind" "${typed[@]}")
    return 0
  fi
)sh"
         "  mapfile -t COMPREPLY < <(compgen -W \"$words\" -- \"$current\")\n"
         "  [[ ${#COMPREPLY[@]} -gt 0 || $current == -* ]] || mapfile -t COMPREPLY < <(compgen -f "
         "-- "
         "\"$current\")\n"
         "}\n"
         "complete -F _cairn cairn\n";
}

std::string ZshCompletion(const CLI::App& app) {
  std::string commands;
  ForEachCommand(app, [&](const CLI::App& command) {
    if (command.get_parent() != nullptr) commands += Quote(CommandPath(command)) + " ";
  });
  return "#compdef cairn\n"
         "# zsh completion for cairn; made by `cairn docs completion zsh`.\n" +
         std::string(kNamesFunction) +
         "_cairn() {\n"
         "  local path_so_far= word next kind\n"
         "  local -a known=(" +
         commands +
         ") choices\n"
         "  for word in \"${words[@]:1:$((CURRENT-2))}\"; do\n"
         "    next=${path_so_far:+$path_so_far }$word\n"
         "    (( ${known[(Ie)$next]} )) && path_so_far=$next\n"
         "  done\n"
         "  case $path_so_far in\n" +
         CasesByPath(app, "    ",
                     [](const CLI::App& command) {
                       return "choices=(" + Join(Words(command)) +
                              "); kind=" + ArgumentKind(command);
                     }) +
         "  esac\n"
         "  case ${words[CURRENT-1]} in\n" +
         kKindOfOption +
         R"sh(  if [[ -n $kind && ${words[CURRENT]} != -* ]]; then
    choices=(${(f)"$(_cairn_names $kind "${words[@]}")"})
    compadd -a choices
    return
  fi
)sh"
         "  compadd -a choices\n"
         "  _files\n"
         "}\n"
         "_cairn \"$@\"\n";
}

std::string FishCompletion(const CLI::App& app) {
  std::string out =
      "# fish completion for cairn; made by `cairn docs completion fish`.\n"
      R"sh(function __cairn_names
    set -l options
    if test $argv[1] != profile
        set options --timeout 2 (commandline -cp | string match -ra -- '--(?:addr|profile|tls-\S+-file|user|password-file)[ =]\S+' | string replace ' ' =)
    end
    cairn $argv[1] list $options 2>/dev/null </dev/null | string replace -r '^(.*)  .*' '$1'
end
)sh";
  ForEachCommand(app, [&](const CLI::App& command) {
    // True when all words of the path were typed, and no command below it.
    std::string condition;
    if (command.get_parent() == nullptr) {
      condition = "__fish_use_subcommand";
    } else {
      std::string path = CommandPath(command);
      std::replace(path.begin(), path.end(), ' ', '\n');
      size_t begin = 0;
      while (begin < path.size()) {
        const size_t end = std::min(path.find('\n', begin), path.size());
        if (!condition.empty()) condition += "; and ";
        condition += "__fish_seen_subcommand_from " + path.substr(begin, end - begin);
        begin = end + 1;
      }
      std::vector<std::string> below;
      for (const CLI::App* sub : command.get_subcommands({})) below.push_back(sub->get_name());
      if (!below.empty()) condition += "; and not __fish_seen_subcommand_from " + Join(below);
    }
    const std::string start = "complete -c cairn -n " + Quote(condition);
    for (const CLI::App* sub : command.get_subcommands({})) {
      out += start + " -f -a " + Quote(sub->get_name()) + " -d " + Quote(sub->get_description()) +
             "\n";
    }
    const auto names = [](const std::string& kind) {
      return " -f -a " + Quote("(__cairn_names " + kind + ")");
    };
    if (const std::string kind = ArgumentKind(command); !kind.empty())
      out += start + names(kind) + "\n";
    for (const CLI::Option* option : command.get_options()) {
      for (const std::string& name : option->get_lnames()) {
        const bool is_name = name == "topic" || name == "group" || name == "profile";
        out += start + " -l " + Quote(name) + (option->get_expected_max() > 0 ? " -r" : "") +
               (is_name ? names(name) : "") + " -d " + Quote(option->get_description()) + "\n";
      }
    }
  });
  return out;
}

}  // namespace cairn::apps

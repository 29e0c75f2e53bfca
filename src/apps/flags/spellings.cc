#include "apps/flags/spellings.h"

#include <algorithm>
#include <span>

#include "apps/help/option_text.h"
#include "apps/usage.h"
#include "base/strings.h"

namespace cairn::apps {
namespace {

struct OtherSpelling {
  std::string_view commands;  // separated by commas, as are `words`; "*": any; "": the program
  std::string_view words;
  std::string_view ours;
};

constexpr OtherSpelling kAcceptedOptions[] = {
    {"*", "--bootstrap-server,--broker-list,--brokers", "--addr"},
    {"*", "--login-user", "--user"},
    {"*", "--lock-ms", "--lock"},
    {"*", "--lease-ms", "--lease"},
    {"*", "--longer-than-ms", "--longer-than"},
    {"*", "--retry-delay-ms", "--retry-delay"},
    {"*", "--time-limit-ms", "--time-limit"},
    {"consume", "--from-beginning", "--from=earliest"},
    {"consume", "--max-messages", "--count"},
    {"consume", "--offset", "--from"},
    {"topic create", "--replicas", "--replication-factor"},
};

// Options whose value is the argument of the command.
constexpr OtherSpelling kArgumentOptions[] = {
    {"produce,consume,topic create,topic describe,topic alter,topic delete,topic delete-records",
     "--topic", "TOPIC"},
    {"group describe,group set,group reset,group delete", "--group", "GROUP"},
};

constexpr OtherSpelling kSpellingHints[] = {
    {"", "consumer-groups", "use `cairn group`"},
    {"", "console-consumer", "use `cairn consume`"},
    {"", "console-producer", "use `cairn produce`"},
    {"", "status", "use `cairn cluster status`"},
    {"", "health", "use `cairn cluster health`"},
    {"", "start", "use `cairn server`"},
    {"", "registry", "use `cairn schema`"},
    {"acl", "add,create,--add", "use `cairn acl allow` or `cairn acl deny`"},
    {"cluster", "config", "use `cairn cluster set`"},
    {"cluster", "describe,info,metadata", "use `cairn cluster status`"},
    {"cluster", "decommission", "use `cairn cluster drain`"},
    {"cluster", "maintenance", "use `cairn cluster demote`"},
    {"cluster", "quotas", "use `cairn quota`"},
    {"group", "seek,reset-offsets,--reset-offsets", "use `cairn group reset`"},
    {"profile", "add,create", "use `cairn profile set`"},
    {"quota", "add,create", "use `cairn quota set`"},
    {"schema", "add,create", "use `cairn schema register`"},
    {"topic", "add-partitions", "use `cairn topic alter --partitions`"},
    {"topic", "alter-config", "use `cairn topic alter --config`"},
    {"topic", "consume", "use `cairn consume`"},
    {"topic", "produce", "use `cairn produce`"},
    {"topic", "trim-prefix", "use `cairn topic delete-records`"},
    {"user", "add,create",
     "use `cairn user set`, which also changes the password of an existing user"},
    {"acl allow,acl deny,acl remove", "--allow-principal,--deny-principal,--operation",
     "the principal and the operations are arguments, as in `cairn acl allow alice read --topics "
     "orders`"},
    {"backup", "--to,--topic", "use `cairn backup DEST [TOPIC...]`"},
    {"consume", "--isolation-level", "use --isolation committed or --isolation uncommitted"},
    {"consume", "--property,--formatter",
     "use --key-separator to print keys, or --format json for all fields"},
    {"consume", "--timeout-ms", "without --follow, the command stops at the end of the topic"},
    {"produce", "--property", "use --key-separator to read keys, or --jsonl for all fields"},
    {"produce", "--compression-codec", "use --codec"},
    // Kafka's tool only shows a reset unless it has --execute, so these must not run one.
    {"group reset", "--execute,--to-earliest,--to-latest,--to-offset,--to-datetime,--by-duration",
     "use --to with earliest, latest, an offset, a time or an age. The reset applies at once, "
     "unless you add --dry-run"},
    {"topic alter", "--add-config", "use --config KEY=VALUE for each setting"},
    {"topic create", "--if-not-exists", "`cairn apply` creates only the topics that are missing"},
    {"*", "--command-config,--consumer.config,--producer.config",
     "store the TLS files and the login with `cairn profile set`, and use --profile"},
    {"*", "--zookeeper", "cairn needs no ZooKeeper; use --addr with the address of a node"},
};

std::string_view FindSpelling(std::span<const OtherSpelling> table, const CLI::App& command,
                              std::string_view word) {
  const auto has = [](std::string_view list, std::string_view item) {
    return base::StrCat(",", list, ",").find(base::StrCat(",", item, ",")) != std::string::npos;
  };
  const std::string path = CommandPath(command);
  for (const OtherSpelling& row : table) {
    if ((row.commands == "*" || has(row.commands, path)) && has(row.words, word)) return row.ours;
  }
  return "";
}

std::string OptionNameIn(std::string_view word) {
  return std::string(word.substr(0, word.find('=')));
}

// The commands of `mirror` connect to two clusters, and a bootstrap server could be either.
bool IsAmbiguousAddress(const CLI::App& command, std::string_view name) {
  return CommandPath(command).starts_with("mirror ") &&
         FindSpelling(kAcceptedOptions, command, name) == "--addr";
}

std::string OwnOption(const CLI::App& command, const std::string& word) {
  const std::string name = OptionNameIn(word);
  const std::string_view ours = FindSpelling(kAcceptedOptions, command, name);
  if (ours.empty() || command.get_option_no_throw(name) != nullptr ||
      command.get_option_no_throw(OptionNameIn(ours)) == nullptr ||
      IsAmbiguousAddress(command, name)) {
    return word;
  }
  return base::StrCat(ours, word.substr(name.size()));
}

// Lets `restore SOURCE TOPIC...` take its arguments as `backup` does.
void NameRestoreArguments(std::vector<std::string>& words) {
  if (std::ranges::contains(words, "--from", OptionNameIn)) return;
  bool has_source = false;
  for (size_t i = 1; i < words.size() && !words[i].starts_with('-'); ++i) {
    words[i].insert(0, has_source ? "--topic=" : "--from=");
    has_source = true;
  }
}

}  // namespace

void AddCommandAliases(CLI::App& app) {
  for (const char* noun : {"topic", "group", "queue", "schema", "user", "profile"})
    app.get_subcommand(noun)->get_subcommand("delete")->alias("remove");
  for (const char* noun : {"acl", "quota"})
    app.get_subcommand(noun)->get_subcommand("remove")->alias("delete");
  for (const char* noun : {"group", "queue", "cluster", "quota"})
    app.get_subcommand(noun)->get_subcommand("set")->alias("alter");
  app.get_subcommand("topic")->get_subcommand("alter")->alias("set");
}

std::vector<std::string> WithOwnSpellings(const CLI::App& app, std::vector<std::string> arguments) {
  const auto [command, depth] = FindCommand(app, arguments);
  if (CommandPath(*command) == "restore") NameRestoreArguments(arguments);
  auto next = arguments.begin() + static_cast<ptrdiff_t>(depth);
  std::vector<std::string> result(arguments.begin(), next);
  std::vector<std::string> others;
  while (next != arguments.end() && *next != "--") {
    const std::string word = OwnOption(*command, *next++);
    const std::string name = OptionNameIn(word);
    const bool value_follows = name == word && next != arguments.end();
    const CLI::Option* option =
        word.starts_with('-') ? command->get_option_no_throw(name) : nullptr;
    const bool is_argument = !FindSpelling(kArgumentOptions, *command, name).empty();
    const std::string value =
        value_follows ? *next : word.substr(std::min(word.size(), name.size() + 1));
    if (option == nullptr && is_argument && !value.empty() && !value.starts_with('-')) {
      result.push_back(value);
      if (value_follows) ++next;
      continue;
    }
    others.push_back(word);
    if (option != nullptr && value_follows && !ValueName(*option).empty())
      others.push_back(*next++);
  }
  result.insert(result.end(), others.begin(), others.end());
  result.insert(result.end(), next, arguments.end());
  return result;
}

std::string SpellingHint(const CLI::App& command, std::string_view word) {
  if (IsAmbiguousAddress(command, word))
    return "use --from for the source, and --addr for the target";
  for (const CLI::App* sub : command.get_subcommands({})) {
    if (word == "--" + sub->get_name()) return "use `cairn " + CommandPath(*sub) + "`";
  }
  return std::string(FindSpelling(kSpellingHints, command, word));
}

}  // namespace cairn::apps

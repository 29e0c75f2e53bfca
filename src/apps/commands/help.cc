// cairn help [COMMAND...]

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include "apps/command.h"
#include "apps/usage.h"

namespace cairn::apps {

void AddHelpCommand(CLI::App& app, Chosen& chosen) {
  static constexpr OutputFormat kText = OutputFormat::kText;
  CLI::App* help = app.add_subcommand("help", "Print the help of a command");
  auto words = std::make_shared<std::vector<std::string>>();
  help->add_option("COMMAND", *words, "A command, such as topic create");
  OnChosen(*help, chosen, kText, [&app, &chosen, words] {
    const auto [command, used] = FindCommand(app, *words);
    if (used < words->size()) {
      return Fail(chosen, absl::InvalidArgumentError(UnknownCommand(*command, (*words)[used])));
    }
    std::cout << HelpOf(*command);
    return kDone;
  });
}

}  // namespace cairn::apps

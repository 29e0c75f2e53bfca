// cairn version

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>

#include "apps/command.h"
#include "base/json.h"

namespace cairn::apps {

void AddVersionCommand(CLI::App& app, Chosen& chosen) {
  CLI::App* command = app.add_subcommand("version", "Print the version");
  auto output = std::make_shared<OutputFormat>(OutputFormat::kText);
  AddOutputFlag(*command, *output);
  OnChosen(*command, chosen, *output, [output] {
    if (*output == OutputFormat::kJson) {
      std::cout << base::DumpJson(nlohmann::ordered_json{{"version", CAIRN_VERSION},
                                                         {"compiler", __VERSION__}})
                << '\n';
    } else {
      std::cout << "cairn " << CAIRN_VERSION << '\n';
    }
    return kDone;
  });
}

}  // namespace cairn::apps

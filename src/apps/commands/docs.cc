// cairn docs man | completion SHELL | commands | config | metrics

#include <CLI/CLI.hpp>
#include <iostream>
#include <memory>
#include <string>

#include "apps/command.h"
#include "apps/manual.h"
#include "server/server_config.h"
#include "telemetry/metric_table.h"

namespace cairn::apps {
namespace {

// docs/ops/configuration.md.
std::string ConfigPage() {
  std::string out =
      "# Configuration\n\n"
      "All settings of `cairn server`. This page is made by `cairn docs config`, from the table "
      "behind `cairn server --help`.\n\n"
      "Each key can be set in four places. The first one wins:\n\n"
      "1. a flag: `--rpc-port 8400`; a switch has no value: `--insecure`\n"
      "2. a variable of the environment: `CAIRN_RPC_PORT=8400`, `CAIRN_INSECURE=true`\n"
      "3. the YAML file of `--config-file` or `CAIRN_CONFIG_FILE`: `rpc_port: 8400`, `insecure: "
      "true`\n"
      "4. a YAML file that `CAIRN_DEFAULTS_FILE` names, which the container image uses\n\n"
      "A list is written `a,b`, in the file also `[a, b]`. A node does not start with an unknown "
      "key or a wrong value, and says where it is. SIGHUP (`systemctl reload cairn`) reads "
      "`log_level` and the files named here again; other keys need a restart.\n\n"
      "| key | value | default | what it is |\n|---|---|---|---|\n";
  const server::ServerConfig defaults;
  for (const server::ConfigKey& key : server::ConfigKeys()) {
    const std::string value = key.show(defaults);
    out += "| `" + std::string(key.name) + "` | ";
    out += key.is_switch() ? "true, false" : MarkdownCell(key.value_name);
    out +=
        " | " + (value.empty() ? "" : '`' + value + '`') + " | " + MarkdownCell(key.help) + " |\n";
  }
  return out;
}

}  // namespace

void AddDocsCommand(CLI::App& app, Chosen& chosen) {
  static constexpr OutputFormat kText = OutputFormat::kText;
  CLI::App* docs = app.add_subcommand(
      "docs",
      "Print the man page, shell completions, or a page of the manual that the program makes");
  docs->require_subcommand(1);
  CLI::App* man = docs->add_subcommand("man", "Print the man page, in roff");
  OnChosen(*man, chosen, kText, [&app] {
    std::cout << ManPage(app);
    return kDone;
  });
  CLI::App* commands =
      docs->add_subcommand("commands", "Print the page of all commands, in Markdown");
  OnChosen(*commands, chosen, kText, [&app] {
    std::cout << CommandsPage(app);
    return kDone;
  });
  CLI::App* metrics = docs->add_subcommand("metrics", "Print the page of all metrics, in Markdown");
  OnChosen(*metrics, chosen, kText, [] {
    std::cout << telemetry::MetricsPage();
    return kDone;
  });
  CLI::App* config =
      docs->add_subcommand("config", "Print the page of all settings of the server, in Markdown");
  OnChosen(*config, chosen, kText, [] {
    std::cout << ConfigPage();
    return kDone;
  });
  CLI::App* completion =
      docs->add_subcommand("completion", "Print a completion script for a shell");
  auto shell = std::make_shared<std::string>();
  completion->add_option("SHELL", *shell, "bash, zsh or fish")
      ->required()
      ->check(CLI::IsMember({"bash", "zsh", "fish"}));
  OnChosen(*completion, chosen, kText, [&app, shell] {
    std::cout << (*shell == "bash"  ? BashCompletion(app)
                  : *shell == "zsh" ? ZshCompletion(app)
                                    : FishCompletion(app));
    return kDone;
  });
}

}  // namespace cairn::apps

// cairn server

#include <CLI/CLI.hpp>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "apps/command.h"
#include "apps/help/config_sections.h"
#include "base/status_macros.h"
#include "env/missing_mount.h"
#include "otel/options.h"
#include "server/run_server.h"
#include "server/server_config.h"

namespace cairn::apps {
namespace {

struct ServerFlags {
  std::string config_file;
  std::vector<std::pair<std::string, std::string>> values;  // in the order of the command line
};

absl::StatusOr<server::ServerConfig> Load(const ServerFlags& flags) {
  server::ConfigSources sources;
  sources.environment = [](const char* name) -> const char* { return std::getenv(name); };
  sources.flags = flags.values;
  if (const char* defaults = std::getenv("CAIRN_DEFAULTS_FILE"); defaults != nullptr) {
    sources.defaults_file = defaults;
  }
  if (!flags.config_file.empty()) sources.config_file = flags.config_file;
  CAIRN_ASSIGN_OR_RETURN(server::ServerConfig config, server::LoadConfig(sources));
  CAIRN_RETURN_IF_ERROR(server::ValidateConfig(config));
  CAIRN_RETURN_IF_ERROR(otel::CheckHeadersAreProtected(config.otel, config.otel_variables));
  return config;
}

int Run(const ServerFlags& flags, const Chosen& chosen) {
  const absl::StatusOr<server::ServerConfig> config = Load(flags);
  if (!config.ok()) return Fail(chosen, config.status());
  // The node would form a new cluster below the mount point. A service manager starts it again.
  std::error_code error;
  const absl::Status mounted =
      env::CheckMounted(std::filesystem::absolute(config->data_dir, error), {});
  if (!mounted.ok()) return Fail(chosen, mounted);

  // A pipe can be read only once.
  std::function<absl::StatusOr<server::ServerConfig>()> reread;
  if (flags.config_file.empty() || std::filesystem::is_regular_file(flags.config_file, error)) {
    reread = [&flags] { return Load(flags); };
  }
  return server::RunServer(
      *config,
      [](const std::string& address) {
        // For scripts, which cannot know the port with --rpc-port 0.
        std::cout << "listening on " << address << std::endl;
      },
      reread);
}

CLI::Option* AddConfigFlag(CLI::App& command, const server::ConfigKey& key,
                           const server::ServerConfig& defaults,
                           const std::shared_ptr<ServerFlags>& flags) {
  const std::string name(key.name);
  std::string flag = "--" + name;
  std::string variable = "CAIRN_" + name;
  for (char& letter : flag) letter = letter == '_' ? '-' : letter;
  for (char& letter : variable) letter = static_cast<char>(std::toupper(letter));
  // The environment is read by LoadConfig; it is named here so that the help shows it.
  const std::string help = std::string(key.help) + " [" + variable + "]";
  if (key.is_switch()) {
    return command.add_flag_callback(
        flag, [flags, name] { flags->values.emplace_back(name, "true"); }, help);
  }
  return command
      .add_option_function<std::string>(
          flag, [flags, name](const std::string& text) { flags->values.emplace_back(name, text); },
          help)
      ->type_name(std::string(key.value_name))
      ->default_str(key.show(defaults));
}

}  // namespace

void AddServerCommand(CLI::App& app, Chosen& chosen) {
  static constexpr OutputFormat kText = OutputFormat::kText;
  CLI::App* command = app.add_subcommand("server", "Run a node");
  auto flags = std::make_shared<ServerFlags>();
  const server::ServerConfig defaults;
  command
      ->add_option("--config-file", flags->config_file,
                   "Read settings from this YAML file. Flags and CAIRN_* environment variables "
                   "take precedence")
      ->envname("CAIRN_CONFIG_FILE")
      ->type_name("FILE");
  for (const ConfigSection& section : ConfigSections()) {
    for (const server::ConfigKey* key : section.keys) {
      AddConfigFlag(*command, *key, defaults, flags)->group(std::string(section.title));
    }
  }
  command->footer(
      "Prints \"listening on HOST:PORT\" to stdout at startup. On SIGTERM or SIGINT, the node "
      "completes accepted requests,\n"
      "syncs its data and exits with status 0. SIGHUP reloads certificates, the policy and log "
      "levels, and reopens log files.");
  OnChosen(*command, chosen, kText, [flags, &chosen] { return Run(*flags, chosen); });
}

}  // namespace cairn::apps

#include "apps/program.h"

#include <CLI/CLI.hpp>
#include <csignal>
#include <iostream>
#include <string>
#include <vector>

#include "apps/command.h"
#include "apps/flags/profiles.h"
#include "apps/flags/spellings.h"
#include "apps/help/option_text.h"
#include "apps/output/safe_output.h"
#include "apps/usage.h"
#include "base/malloc_tuning.h"
#include "otel/grpc_log.h"

namespace cairn::apps {
namespace {

// In some commands, --user selects rules or quotas.
std::string UserFlagOf(const CLI::App& command) {
  for (const CLI::Option* option : command.get_options()) {
    if (option->get_envname() == "CAIRN_USER") return option->get_name();
  }
  return "--user";
}

}  // namespace

std::unique_ptr<CLI::App> MakeApp(Chosen& chosen) {
  auto app = std::make_unique<CLI::App>(
      "A Kafka-compatible, Raft-replicated commit log in one binary", "cairn");
  app->formatter(std::make_shared<HelpFormatter>());  // subcommands inherit it
  app->require_subcommand(1);
  app->set_version_flag("--version", CAIRN_VERSION);
  app->set_help_flag("-h,--help", "Print this help and exit");
  app->failure_message(CLI::FailureMessage::simple);
  app->footer(
      "Exit codes: 0 success, 1 failure, 2 usage error, 3 denied (`acl check`). Logs and progress "
      "go to stderr.\n"
      "Run `cairn help COMMAND` for help on a command.");
  // In the order of the help text.
  for (const auto add :
       {AddServerCommand,  AddProduceCommand, AddConsumeCommand, AddTopicCommand,
        AddGroupCommand,   AddQueueCommand,   AddSchemaCommand,  AddTransactionCommand,
        AddClusterCommand, AddBackupCommand,  AddRestoreCommand, AddExportCommand,
        AddApplyCommand,   AddMirrorCommand,  AddTopCommand,     AddClientCommand,
        AddDebugCommand,   AddLogCommand,     AddCertsCommand,   AddArchiveCommand,
        AddAclCommand,     AddUserCommand,    AddQuotaCommand,   AddBenchCommand,
        AddProfileCommand, AddVersionCommand, AddHelpCommand,    AddDocsCommand,
        AddSimCommand}) {
    add(*app, chosen);
  }
  AddCommandAliases(*app);
  AddExamples(*app);
  return app;
}

int RunProgram(int argc, char** argv) {
  base::TuneMalloc();
  // A closed pipe is a write error, not a reason to die silently.
  std::signal(SIGPIPE, SIG_IGN);
  // gRPC's important messages are in the errors of its calls; the server logs the rest.
  otel::SetGrpcLogSink(nullptr);

  Chosen chosen;
  const auto app = MakeApp(chosen);
  const SafeOutput safe_output(std::cout);
  const SafeOutput safe_errors(std::cerr);
  // Before the profile is chosen: an address in any spelling must not get its credentials.
  const std::vector<std::string> arguments =
      WithOwnSpellings(*app, WithCommandFirst(*app, {argv + 1, argv + argc}));
  const CLI::App& command = *FindCommand(*app, arguments).first;
  if (command.get_option_no_throw("--profile") != nullptr) {
    if (const absl::Status applied = ApplyProfile(arguments, UserFlagOf(command)); !applied.ok()) {
      chosen.name = CommandPath(command);
      return Fail(chosen, applied);
    }
  }
  // CLI11 reports errors by exceptions, which end here.
  try {
    app->parse(std::vector<std::string>(arguments.rbegin(), arguments.rend()));
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == static_cast<int>(CLI::ExitCodes::Success)) {
      return app->exit(error);  // --help, --version
    }
    std::cerr << ExplainParseError(*app, error) << '\n';
    return kUsage;
  }
  return chosen.run();
}

}  // namespace cairn::apps

// The commands of cairn, and the program that runs them.
#pragma once

#include <memory>

namespace CLI {
class App;
}  // namespace CLI

namespace cairn::apps {

struct Chosen;

// Each function adds one command and its subcommands.
void AddServerCommand(CLI::App& app, Chosen& chosen);
void AddProduceCommand(CLI::App& app, Chosen& chosen);
void AddConsumeCommand(CLI::App& app, Chosen& chosen);
void AddTopicCommand(CLI::App& app, Chosen& chosen);
void AddGroupCommand(CLI::App& app, Chosen& chosen);
void AddQueueCommand(CLI::App& app, Chosen& chosen);
void AddTransactionCommand(CLI::App& app, Chosen& chosen);
void AddClusterCommand(CLI::App& app, Chosen& chosen);
// The gossip subcommands of `cairn cluster`.
void AddGossipCommands(CLI::App& cluster, Chosen& chosen);
void AddMayStopCommand(CLI::App& cluster, Chosen& chosen);
void AddDrainCommand(CLI::App& cluster, Chosen& chosen);
void AddTopicVerifyCommand(CLI::App& topic, Chosen& chosen);
void AddAcceptLossCommand(CLI::App& cluster, Chosen& chosen);
// `cairn cluster recover`, which needs no server.
void AddRecoverCommand(CLI::App& cluster, Chosen& chosen);
void AddBackupCommand(CLI::App& app, Chosen& chosen);
void AddRestoreCommand(CLI::App& app, Chosen& chosen);
void AddExportCommand(CLI::App& app, Chosen& chosen);
void AddApplyCommand(CLI::App& app, Chosen& chosen);
void AddMirrorCommand(CLI::App& app, Chosen& chosen);
void AddTopCommand(CLI::App& app, Chosen& chosen);
void AddDebugCommand(CLI::App& app, Chosen& chosen);
void AddLogCommand(CLI::App& app, Chosen& chosen);
// `cairn certs`, which needs neither a server nor a log.
void AddCertsCommand(CLI::App& app, Chosen& chosen);
void AddArchiveCommand(CLI::App& app, Chosen& chosen);
// The subcommands of `cairn archive` that ask a cluster.
void AddArchiveAdminCommands(CLI::App& archive, Chosen& chosen);
// The subcommands of `cairn archive` that read a store.
void AddArchiveVerifyCommands(CLI::App& archive, Chosen& chosen);
void AddAclCommand(CLI::App& app, Chosen& chosen);
void AddSchemaCommand(CLI::App& app, Chosen& chosen);
void AddClientCommand(CLI::App& app, Chosen& chosen);
void AddQuotaCommand(CLI::App& app, Chosen& chosen);
void AddUserCommand(CLI::App& app, Chosen& chosen);
void AddBenchCommand(CLI::App& app, Chosen& chosen);
void AddSimCommand(CLI::App& app, Chosen& chosen);
void AddDocsCommand(CLI::App& app, Chosen& chosen);
void AddProfileCommand(CLI::App& app, Chosen& chosen);
void AddVersionCommand(CLI::App& app, Chosen& chosen);
void AddHelpCommand(CLI::App& app, Chosen& chosen);
// Appends examples to the help texts, once all commands are added.
void AddExamples(CLI::App& app);

// Returns the tree of all commands and their flags.
std::unique_ptr<CLI::App> MakeApp(Chosen& chosen);

// Sets the process up, parses the command line and runs the chosen command. Returns the exit code.
int RunProgram(int argc, char** argv);

}  // namespace cairn::apps

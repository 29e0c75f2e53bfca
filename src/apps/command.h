// The flags, output and error handling that all commands of the cairn program share.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cairn/client.h"

namespace CLI {
class App;
}  // namespace CLI

namespace cairn::apps {

inline constexpr int kDone = 0;
inline constexpr int kFailed = 1;
inline constexpr int kUsage = 2;
// `acl check` only: the command worked, and the answer is no. It differs from kFailed, so that a
// script can tell a denial from an unreadable policy.
inline constexpr int kDenied = 3;

enum class OutputFormat { kText, kJson };

// Flags of every command that talks to a broker.
struct ClientFlags {
  std::string address = "127.0.0.1:8400";
  TlsFiles tls;
  std::string user;
  std::string password_file;
  double timeout_s = 30;
  OutputFormat output = OutputFormat::kText;
};

// The command that the command line chose. RunCommandLine runs it after parsing.
struct Chosen {
  std::function<int()> run;
  std::string name;                           // "topic create", "cluster keys list"
  OutputFormat output = OutputFormat::kText;  // of its errors
};

// Adds --output to `command`.
void AddOutputFlag(CLI::App& command, OutputFormat& output);
// Adds --addr, --tls-*, --user, --password-file, --timeout and --output to `command`.
void AddClientFlags(CLI::App& command, ClientFlags& flags);

// Adds --traceparent to `command`. Its environment variable is TRACEPARENT.
void AddTraceparentFlag(CLI::App& command, std::string& traceparent);
// Returns the flag, or else the variable. Returns "" without either, or for an invalid variable.
std::string TraceparentOf(const std::string& flag);

// Sets `run` as the action of `command`. `output` is read when the command is chosen.
void OnChosen(CLI::App& command, Chosen& chosen, const OutputFormat& output,
              std::function<int()> run);

// The content of --password-file; "" without --user. Errors: INVALID_ARGUMENT; those of reading.
absl::StatusOr<std::string> PasswordOf(const ClientFlags& flags);
absl::StatusOr<std::shared_ptr<Client>> Connect(const ClientFlags& flags);

// How long a reading command looks for another node after it has lost its node. With --follow it
// tries for ever. Other commands give up, because a user waits for their end.
constexpr int64_t ReconnectMs(bool follow) { return follow ? -1 : 60'000; }

// Prints the error and advice to stderr, in the format of the chosen command. Returns kFailed, or
// kUsage for INVALID_ARGUMENT without a reason (a flag that the library refused).
int Fail(const Chosen& chosen, const absl::Status& status);

// Each function adds one command and its subcommands.
void AddServerCommand(CLI::App& app, Chosen& chosen);
void AddProduceCommand(CLI::App& app, Chosen& chosen);
void AddConsumeCommand(CLI::App& app, Chosen& chosen);
void AddTopicCommand(CLI::App& app, Chosen& chosen);
void AddGroupCommand(CLI::App& app, Chosen& chosen);
void AddClusterCommand(CLI::App& app, Chosen& chosen);
// The gossip subcommands of `cairn cluster`.
void AddGossipCommands(CLI::App& cluster, Chosen& chosen);
// `cairn cluster recover`, which needs no server.
void AddRecoverCommand(CLI::App& cluster, Chosen& chosen);
void AddBackupCommand(CLI::App& app, Chosen& chosen);
void AddRestoreCommand(CLI::App& app, Chosen& chosen);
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
void AddUserCommand(CLI::App& app, Chosen& chosen);
void AddBenchCommand(CLI::App& app, Chosen& chosen);
void AddSimCommand(CLI::App& app, Chosen& chosen);
void AddDocsCommand(CLI::App& app, Chosen& chosen);
void AddVersionCommand(CLI::App& app, Chosen& chosen);

// The whole tree of commands.
std::unique_ptr<CLI::App> MakeApp(Chosen& chosen);

// Parses the command line and runs the chosen command. Returns the exit code.
int RunCommandLine(int argc, char** argv);

}  // namespace cairn::apps

// The flags, output and error handling that all commands of the cairn program share.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "apps/program.h"
#include "cairn/client.h"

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
  std::string token_file;
  std::string token_command;
  bool allow_plaintext_credentials = false;
  std::string rack;
  double timeout_s = 30;
  OutputFormat output = OutputFormat::kText;
};

// The command that the command line chose. RunProgram runs it after parsing.
struct Chosen {
  std::function<int()> run;
  std::string name;                           // "topic create", "cluster keys list"
  OutputFormat output = OutputFormat::kText;  // of its errors
};

// Adds --output to `command`.
void AddOutputFlag(CLI::App& command, OutputFormat& output);
// Adds the connection options, such as --addr, --tls-* and --user, and --output to `command`. A
// command with a --user of its own passes another name for the user who logs in.
void AddClientFlags(CLI::App& command, ClientFlags& flags, const char* user_flag = "--user");

// Adds --traceparent to `command`. Its environment variable is TRACEPARENT.
void AddTraceparentFlag(CLI::App& command, std::string& traceparent);
// Returns the flag, or else the variable. Returns "" without either, or for an invalid variable.
std::string TraceparentOf(const std::string& flag);

// Sets `run` as the action of `command`. `output` is read when the command is chosen.
void OnChosen(CLI::App& command, Chosen& chosen, const OutputFormat& output,
              std::function<int()> run);

// The content of --password-file; "" without --user. Errors: INVALID_ARGUMENT; those of reading.
absl::StatusOr<std::string> PasswordOf(const ClientFlags& flags);
absl::StatusOr<ClientOptions> OptionsOf(const ClientFlags& flags);
absl::StatusOr<std::shared_ptr<Client>> Connect(const ClientFlags& flags);

// How long a reading command looks for another node after it has lost its node. With --follow it
// tries for ever. Other commands give up, because a user waits for their end.
constexpr int64_t ReconnectMs(bool follow) { return follow ? -1 : 60'000; }

// Prints the error and advice to stderr, in the format of the chosen command. Returns kFailed, or
// kUsage for INVALID_ARGUMENT without a reason (a flag that the library refused).
int Fail(const Chosen& chosen, const absl::Status& status);

}  // namespace cairn::apps

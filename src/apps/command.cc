#include "apps/command.h"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cstdlib>
#include <iostream>
#include <map>
#include <nlohmann/json.hpp>

#include "apps/access/new_password.h"
#include "apps/flags/number_flag.h"
#include "apps/flags/token_source.h"
#include "apps/report.h"
#include "apps/usage.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "base/trace_context.h"
#include "cairn/error.h"
#include "client/channel.h"
#include "env/posix.h"
#include "security/users/password_file.h"

namespace cairn::apps {
namespace {

// True if gRPC's message says that something listens at the address, but does not speak gRPC.
bool WasClosedAtOnce(std::string_view message) {
  const auto says = [message](std::string_view text) {
    return message.find(text) != std::string_view::npos;
  };
  return says("failed to connect") && (says("Socket closed") || says("Connection reset") ||
                                       says("Endpoint read failed") || says("Broken pipe"));
}

// Advice for errors whose message does not say what to do.
std::string HintFor(const absl::Status& status, const std::string& reason) {
  if (reason == "OFFSET_OUT_OF_RANGE")
    return "use --from earliest, or an offset in the range above";
  if (reason == "DISK_FULL")
    return "free up space in the broker's data directory; the broker recovers automatically";
  if (reason == "DAMAGED_LOG") return "run `cairn log verify` on the broker's data directory";
  if (reason == "NODE_IN_USE") return "drain it first: `cairn cluster drain NODE`";
  // No election will help, and the message says what does.
  if (ErrorMetadata(status).contains("unreachable_nodes")) return "";
  if (reason == "NOT_LEADER")
    return "`cairn cluster status` shows the leaders; an election takes about a second";
  if (reason == "QUOTA_EXCEEDED") return "`cairn quota list` shows the quotas and their usage";
  if (reason == "TOPIC_EXISTS") return "inspect it with `cairn topic describe NAME`";
  if (reason.empty() && status.code() == absl::StatusCode::kUnavailable) {
    if (WasClosedAtOnce(base::StdView(status.message()))) {
      return "the server closed the connection. Use its RPC port (8400 by default), not its gossip "
             "port (8401). For TLS, use --tls-ca-file and either --user or --tls-cert-file with "
             "--tls-key-file";
    }
    return "is the server running? Start one with `cairn server`, or specify its address with "
           "--addr. For TLS, use --tls-ca-file and either --user or --tls-cert-file with "
           "--tls-key-file";
  }
  return "";
}

}  // namespace

void AddOutputFlag(CLI::App& command, OutputFormat& output) {
  static const std::map<std::string, OutputFormat> kFormats = {{"text", OutputFormat::kText},
                                                               {"json", OutputFormat::kJson}};
  command
      .add_option_function<std::string>(
          "-o,--output", [&output](const std::string& name) { output = kFormats.at(name); },
          "Output format: text or json")
      ->check(CLI::IsMember({"text", "json"}))
      ->type_name("FORMAT")
      ->default_str("text");
}

void AddClientFlags(CLI::App& command, ClientFlags& flags, const char* user_flag) {
  // RunProgram applies the profile before the other flags are parsed.
  command
      .add_option("--profile", "Take the connection options from this profile; see `cairn profile`")
      ->envname("CAIRN_PROFILE")
      ->type_name("NAME");
  command
      .add_option("--addr", flags.address, "Node address, or a comma-separated list of addresses")
      ->envname("CAIRN_ADDR")
      ->type_name("HOST:PORT")
      ->capture_default_str();
  command
      .add_option("--tls-ca-file", flags.tls.ca_file,
                  "Enable TLS, and verify nodes against this CA certificate (PEM)")
      ->envname("CAIRN_TLS_CA_FILE")
      ->type_name("FILE");
  command.add_option("--tls-cert-file", flags.tls.cert_file, "Client certificate (PEM)")
      ->envname("CAIRN_TLS_CERT_FILE")
      ->type_name("FILE");
  command
      .add_option("--tls-key-file", flags.tls.key_file,
                  "Private key for the client certificate (PEM)")
      ->envname("CAIRN_TLS_KEY_FILE")
      ->type_name("FILE");
  CLI::Option* user =
      command
          .add_option(user_flag, flags.user,
                      "Authenticate as this user instead of with a client certificate")
          ->envname("CAIRN_USER")
          ->type_name("NAME");
  command
      .add_option("--password-file", flags.password_file,
                  "File containing the user's password; a terminal prompts for it otherwise")
      ->envname("CAIRN_PASSWORD_FILE")
      ->type_name("FILE")
      ->needs(user);
  CLI::Option* token_file =
      command
          .add_option("--token-file", flags.token_file,
                      "Authenticate with the bearer token in this file, which may change")
          ->envname("CAIRN_TOKEN_FILE")
          ->type_name("FILE");
  command
      .add_option(
          "--token-command", flags.token_command,
          "Authenticate with the bearer token that this shell command prints. It runs again "
          "before the token expires")
      ->envname("CAIRN_TOKEN_COMMAND")
      ->type_name("COMMAND")
      ->excludes(token_file);
  command
      .add_flag("--allow-plaintext-credentials", flags.allow_plaintext_credentials,
                "Allow sending a password or token to non-loopback addresses without TLS")
      ->envname("CAIRN_ALLOW_PLAINTEXT_CREDENTIALS");
  AcceptUnits(command.add_option("--timeout", flags.timeout_s, "Request timeout"),
              base::unit::kSeconds)
      ->type_name("SECONDS")
      ->check(CLI::Range(0.001, 86'400.0))
      ->capture_default_str();
  AddOutputFlag(command, flags.output);
}

void AddTraceparentFlag(CLI::App& command, std::string& traceparent) {
  command
      .add_option("--traceparent", traceparent,
                  "Parent trace, in W3C Trace Context format [TRACEPARENT]")
      ->type_name("00-TRACE-SPAN-FLAGS")
      ->check([](const std::string& text) {
        return base::ParseTraceparent(text)
                   ? std::string()
                   : "\"" + text + "\" is not a valid traceparent; expected 00-TRACE-SPAN-FLAGS";
      });
}

std::string TraceparentOf(const std::string& flag) {
  if (!flag.empty()) return flag;
  const char* variable = std::getenv("TRACEPARENT");
  return variable != nullptr && base::ParseTraceparent(variable) ? variable : "";
}

void OnChosen(CLI::App& command, Chosen& chosen, const OutputFormat& output,
              std::function<int()> run) {
  command.callback([&command, &chosen, &output, run = std::move(run)] {
    chosen.run = run;
    chosen.output = output;
    chosen.name = CommandPath(command);
  });
}

absl::StatusOr<std::string> PasswordOf(const ClientFlags& flags) {
  if (flags.user.empty()) return std::string();
  if (flags.password_file.empty()) {
    if (isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1) {
      static const std::string kTyped = AskPassword(flags.user);  // once, for all connections
      return kTyped;
    }
    return absl::InvalidArgumentError("--user needs --password-file");
  }
  return security::ReadPasswordFile(*env::NewPosixFileSystem(), flags.password_file);
}

absl::StatusOr<ClientOptions> OptionsOf(const ClientFlags& flags) {
  // The client library accepts gRPC's "dns:///HOST:PORT".
  if (const size_t at = flags.address.find("://");
      at != std::string::npos && flags.address.compare(at, 4, ":///") != 0) {
    return absl::InvalidArgumentError(
        "--addr takes HOST:PORT, not a URL: omit the scheme, and use --tls-ca-file for TLS");
  }

  ClientOptions options{.address = flags.address,
                        .tls = flags.tls,
                        .timeout_ms = static_cast<int64_t>(flags.timeout_s * 1000),
                        .user = flags.user,
                        .rack = flags.rack,
                        .token = TokenSourceOf(flags),
                        .allow_plaintext_credentials = flags.allow_plaintext_credentials};
  CAIRN_RETURN_IF_ERROR(client::CheckLoginIsProtected(
      options, "use --tls-ca-file, or --allow-plaintext-credentials if the cluster has no TLS"));
  CAIRN_ASSIGN_OR_RETURN(options.password, PasswordOf(flags));
  return options;
}

absl::StatusOr<std::shared_ptr<Client>> Connect(const ClientFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(ClientOptions options, OptionsOf(flags));
  CAIRN_ASSIGN_OR_RETURN(auto client, Client::Create(std::move(options)));
  if (isatty(STDERR_FILENO) == 1) {
    client->OnWaiting([timeout_s = flags.timeout_s](const absl::Status& why) {
      std::cerr << OneLine(base::StdView(why.message()))
                << "\n  waiting for a node to start, up to " << timeout_s << " s\n";
    });
  }
  return client;
}

int Fail(const Chosen& chosen, const absl::Status& status) {
  const std::string reason = ErrorReason(status);
  const std::string hint = HintFor(status, reason);
  std::string message = OneLine(base::StdView(status.message()));
  // The node advises creating a missing topic, whatever the request was.
  if (const size_t advice = message.find("; create it with");
      advice != std::string::npos && chosen.name.starts_with("topic delete")) {
    message.replace(advice, std::string::npos, "; `cairn topic list` shows the topics");
  }
  if (chosen.output == OutputFormat::kJson) {
    nlohmann::ordered_json error = {{"code", absl::StatusCodeToString(status.code())},
                                    {"message", std::string(base::StdView(status.message()))}};
    if (!reason.empty()) error["reason"] = reason;
    if (const auto metadata = ErrorMetadata(status); !metadata.empty())
      error["metadata"] = metadata;
    if (!hint.empty()) error["hint"] = hint;
    std::cerr << base::DumpJson(nlohmann::ordered_json{{"error", error}}) << '\n';
  } else {
    std::cerr << "cairn " << chosen.name << ": " << message << '\n';
    if (!hint.empty()) std::cerr << "  " << hint << '\n';
  }
  const bool flag_refused = status.code() == absl::StatusCode::kInvalidArgument && reason.empty();
  return flag_refused ? kUsage : kFailed;
}

}  // namespace cairn::apps

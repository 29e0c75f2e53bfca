#include "apps/mirror/source_flags.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <utility>

#include "apps/flags/profiles.h"
#include "base/items.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "client/channel.h"
#include "cloud/credential_process.h"
#include "env/ca_bundle.h"
#include "env/posix.h"
#include "env/text_file.h"
#include "security/users/password_file.h"

namespace cairn::apps {
namespace {

constexpr uint64_t kMaxTokenBytes = 64 << 10;

absl::StatusOr<std::string> ReadToken(const SourceFlags& flags, const mirror::StopSignal& stop) {
  const auto text =
      flags.token_command.empty()
          ? env::ReadTextFile(*env::NewPosixFileSystem(), flags.token_file, kMaxTokenBytes)
          : cloud::RunCredentialProcess(flags.token_command, stop.flag());
  if (!text.ok()) {
    return absl::Status(text.status().code(),
                        base::StrCat("cannot get the OAuth token: ", text.status().message()));
  }
  const std::string_view token = base::Trim(*text);
  if (token.empty()) return absl::FailedPreconditionError("the OAuth token is empty");
  return std::string(token);
}

absl::Status SetLogin(const SourceFlags& flags, mirror::SourceAccess& access) {
  const bool has_token = !flags.token_file.empty() || !flags.token_command.empty();
  if (has_token) {
    access.mechanism = mirror::kOauthMechanism;
    access.secret = [flags, &stop = access.stop] { return ReadToken(flags, stop); };
  } else if (!flags.user.empty()) {
    access.mechanism = flags.mechanism.empty() ? "SCRAM-SHA-512" : flags.mechanism;
    access.user = flags.user;
    access.secret = [path = flags.password_file] {
      return security::ReadPasswordFile(*env::NewPosixFileSystem(), path);
    };
    return access.secret().status();
  }
  return absl::OkStatus();
}

}  // namespace

void AddSourceFlags(CLI::App& command, SourceFlags& flags) {
  const auto add = [&command](const std::string& name, std::string& value, const char* type,
                              const char* help) {
    std::string variable = "CAIRN_MIRROR_";
    for (const char letter : name) {
      variable += letter == '-' ? '_' : absl::ascii_toupper(static_cast<unsigned char>(letter));
    }
    return command.add_option("--" + name, value, help)->envname(variable)->type_name(type);
  };
  add("from-profile", flags.profile, "NAME",
      "Take the source's address, TLS files and login from this profile, instead of the other "
      "--from flags");
  add("from", flags.address, "HOST:PORT",
      "Bootstrap address of the source cluster, or a comma-separated list. Required for `run` "
      "and for a login; otherwise it defaults to the mirror topics' source");
  command.add_flag("--from-tls", flags.tls, "Connect to the source with TLS and the system's CAs")
      ->envname("CAIRN_MIRROR_FROM_TLS");
  add("from-tls-ca-file", flags.tls_files.authorities, "FILE",
      "Connect to the source with TLS, and verify it against this CA certificate (PEM)");
  CLI::Option* const certificate = add("from-tls-cert-file", flags.tls_files.certificate, "FILE",
                                       "Client certificate for the source (PEM)");
  add("from-tls-key-file", flags.tls_files.key, "FILE", "Private key for that certificate (PEM)")
      ->needs(certificate);
  CLI::Option* const user = add("from-user", flags.user, "NAME", "SASL user at the source");
  CLI::Option* const password =
      add("from-password-file", flags.password_file, "FILE", "File containing that user's password")
          ->needs(user);
  user->needs(password);
  add("from-mechanism", flags.mechanism, "NAME",
      "SASL mechanism for that user: SCRAM-SHA-512 (the default), SCRAM-SHA-256 or PLAIN")
      ->check(CLI::IsMember({"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"}));
  CLI::Option* const token =
      add("from-token-file", flags.token_file, "FILE",
          "Log in to the source with OAUTHBEARER and the token in this file, which is read for "
          "each connection")
          ->excludes(user);
  add("from-token-command", flags.token_command, "COMMAND",
      "Log in to the source with OAUTHBEARER and the token that this shell command prints")
      ->excludes(user)
      ->excludes(token);
  command
      .add_flag("--from-allow-plaintext-credentials", flags.allow_plaintext_credentials,
                "Allow sending a password or token to a non-loopback source without TLS")
      ->envname("CAIRN_MIRROR_FROM_ALLOW_PLAINTEXT_CREDENTIALS");
}

absl::StatusOr<SourceFlags> WithProfile(const SourceFlags& flags) {
  if (flags.profile.empty()) return flags;
  if (!flags.address.empty() || flags.tls_files != security::TlsFiles() || flags.has_secret()) {
    return absl::InvalidArgumentError(
        "--from-profile cannot be combined with another address, TLS file or login for the source; "
        "check the --from flags and the CAIRN_MIRROR_FROM variables");
  }
  CAIRN_ASSIGN_OR_RETURN(const Profiles profiles, Profiles::Load());
  CAIRN_ASSIGN_OR_RETURN(Profiles::Profile profile, profiles.Find(flags.profile));
  if (profile.contains("user") && !profile.contains("password-file")) {
    return absl::InvalidArgumentError(
        base::StrCat("the profile ", flags.profile, " has a user, but no --password-file"));
  }
  return SourceFlags{
      .profile = flags.profile,
      .address = profile["addr"],
      .tls = flags.tls,
      .tls_files = {.certificate = profile["tls-cert-file"],
                    .key = profile["tls-key-file"],
                    .authorities = profile["tls-ca-file"],
                    .revocations = {}},
      .mechanism = flags.mechanism,
      .user = profile["user"],
      .password_file = profile["password-file"],
      .token_file = profile["token-file"],
      .token_command = profile["token-command"],
      .allow_plaintext_credentials =
          flags.allow_plaintext_credentials || profile["allow-plaintext-credentials"] == "true"};
}

absl::StatusOr<mirror::SourceAccess> AccessOf(const SourceFlags& flags, int64_t timeout_ms,
                                              const mirror::StopSignal& stop) {
  if (flags.address.empty())
    return absl::InvalidArgumentError("--from is required, or --from-profile");
  if (!flags.mechanism.empty() && flags.user.empty())
    return absl::InvalidArgumentError("--from-mechanism requires --from-user");
  mirror::SourceAccess access{.clock = env::SystemClock(),
                              .random = env::SystemRandom(),
                              .stop = stop,
                              .allow_plaintext_credentials = flags.allow_plaintext_credentials,
                              .timeout_ms = timeout_ms};
  CAIRN_ASSIGN_OR_RETURN(access.bootstrap, client::SplitAddresses(flags.address));
  if (flags.tls || flags.tls_files != security::TlsFiles()) {
    access.tls = [files = flags.tls_files] {
      return security::TlsContext::Load(*env::NewPosixFileSystem(), files,
                                        {.role = security::TlsRole::kClient});
    };
    CAIRN_RETURN_IF_ERROR(access.tls().status());
  }
  CAIRN_RETURN_IF_ERROR(SetLogin(flags, access));
  return access;
}

absl::StatusOr<ClientOptions> ClientOptionsOf(const SourceFlags& flags,
                                              const mirror::SourceAccess& access) {
  const security::TlsFiles& files = flags.tls_files;
  ClientOptions options{.address = base::JoinItems(access.bootstrap, ","),
                        .tls = {files.authorities, files.certificate, files.key},
                        .timeout_ms = access.timeout_ms,
                        .user = access.user,
                        .allow_plaintext_credentials = access.allow_plaintext_credentials};
  if (access.tls && options.tls.ca_file.empty()) {
    options.tls.ca_file = env::SystemCaBundle();
    if (options.tls.ca_file.empty()) return absl::NotFoundError("the system has no CA bundle");
  }
  if (access.secret) {
    CAIRN_ASSIGN_OR_RETURN(const std::string secret, access.secret());
    if (access.user.empty()) {
      options.token = [secret] { return absl::StatusOr<std::string>(secret); };
    } else {
      options.password = secret;
    }
  }

  const absl::Status exposure =
      client::CheckLoginIsProtected(options, "use TLS, or --from-allow-plaintext-credentials");
  if (!exposure.ok()) return absl::FailedPreconditionError(exposure.message());
  return options;
}

}  // namespace cairn::apps

// The flags that name the source cluster of `cairn mirror`, and how to log in to it.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "apps/program.h"
#include "cairn/client.h"
#include "mirror/source/source_access.h"
#include "security/tls/tls_context.h"

namespace cairn::apps {

struct SourceFlags {
  std::string profile;
  std::string address;
  bool tls = false;
  security::TlsFiles tls_files;
  std::string mechanism;
  std::string user;
  std::string password_file;
  std::string token_file;
  std::string token_command;
  bool allow_plaintext_credentials = false;

  bool has_secret() const { return !user.empty() || !token_file.empty() || !token_command.empty(); }
};

void AddSourceFlags(CLI::App& command, SourceFlags& flags);

// Fills in the flags that --from-profile stands for. Errors: INVALID_ARGUMENT if one of them is
// set, because the credentials of one cluster must not reach another; those of Profiles.
absl::StatusOr<SourceFlags> WithProfile(const SourceFlags& flags);

// Reads the files once, to report their errors early. `stop` outlives the result. Errors:
// INVALID_ARGUMENT for flags that do not fit together; those of reading the files.
absl::StatusOr<mirror::SourceAccess> AccessOf(const SourceFlags& flags, int64_t timeout_ms,
                                              const mirror::StopSignal& stop);

// For gRPC and HTTP requests to a cairn source. Errors: those of reading the secret;
// FAILED_PRECONDITION if they would send it in plaintext, even a password that SCRAM protects.
absl::StatusOr<ClientOptions> ClientOptionsOf(const SourceFlags& flags,
                                              const mirror::SourceAccess& access);

}  // namespace cairn::apps

// ScramClient: the client's side of one SCRAM login (RFC 5802). Pure; thread-compatible.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "security/users/password.h"

namespace cairn::security {

class ScramClient {
 public:
  // `nonce` is random, printable and has no commas.
  ScramClient(ScramHash hash, std::string_view user, std::string password, std::string nonce);

  std::string FirstMessage() const;
  // The answer to the server's first message. Takes milliseconds. Errors: INVALID_ARGUMENT.
  absl::StatusOr<std::string> FinalMessage(std::string_view challenge);
  // Errors: UNAUTHENTICATED unless the server's last message proves that it knows the password.
  absl::Status CheckServer(std::string_view message) const;

 private:
  const ScramHash hash_;
  const std::string password_;
  const std::string nonce_;
  const std::string bare_;  // the first message without its header
  std::string server_signature_;
};

}  // namespace cairn::security

// SaslExchange: one login by a mechanism of SASL (RFC 4422), as the server sees it. A new mechanism
// is a new class behind this interface.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "security/users/logins.h"

namespace cairn::security {

// Larger than every token of a login, and smaller than what could fill the memory: a client's first
// bytes.
inline constexpr size_t kMaxSaslTokenBytes = 16 << 10;

class SaslExchange {
 public:
  struct Step {
    std::string token;           // for the client
    std::optional<Login> login;  // set: the exchange is over, and the client logged in
  };
  using Done = absl::AnyInvocable<void(absl::StatusOr<Step> step)>;

  virtual ~SaslExchange() = default;

  // Takes the client's next token. `done` as of Logins::CheckPassword; after an error the exchange
  // is over. One call at a time; the exchange lives until `done`. Errors also: INVALID_ARGUMENT for
  // a token that is none of the mechanism's.
  virtual void Take(std::string_view token, Done done) = 0;
};

// By name, in the order of preference: those that `logins` accepts, or without it those for
// passwords.
std::span<const std::string_view> SaslMechanisms(const Logins* logins = nullptr);

// `address` is the client's. Null for a mechanism that is not there.
std::unique_ptr<SaslExchange> BeginSasl(std::string_view mechanism, std::shared_ptr<Logins> logins,
                                        LoginProtocol protocol, std::string address);

}  // namespace cairn::security

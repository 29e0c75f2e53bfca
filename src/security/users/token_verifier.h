// TokenVerifier: what Logins asks about bearer tokens. src/oidc implements it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/error_info.h"
#include "security/users/current_users.h"

namespace cairn::security {

inline constexpr size_t kMaxTokenBytes = 12 << 10;
// A token is accepted this long before and after its time, because clocks differ.
inline constexpr int64_t kTokenClockSkewMs = 30'000;

// Errors: UNAUTHENTICATED with TOKEN_EXPIRED. A login by password never expires. A token expires
// early with its key or its issuer, so that its client fetches a new one.
inline absl::Status CheckNotExpired(const Login& login, int64_t now_ms) {
  if (login.is_withdrawn()) {
    return base::MakeError(absl::StatusCode::kUnauthenticated,
                           "the token's signing key or issuer was removed or changed",
                           base::reason::kTokenExpired, {{"subject", login.user}});
  }
  if (login.expires_ms == 0 || now_ms < login.expires_ms + kTokenClockSkewMs) {
    return absl::OkStatus();
  }
  return base::MakeError(absl::StatusCode::kUnauthenticated, "the token has expired",
                         base::reason::kTokenExpired, {{"subject", login.user}});
}

// Thread-safe.
class TokenVerifier {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<Login> login)>;

  virtual ~TokenVerifier() = default;

  // The login of a token that was verified before and is still valid.
  virtual std::optional<Login> Recall(const std::string& token) = 0;
  // Calls `done` once, on any thread, also inline; or never, when the server stops. Errors:
  // UNAUTHENTICATED with the cause; UNAVAILABLE while the issuer's keys are unknown.
  virtual void Verify(std::string token, Done done) = 0;
};

}  // namespace cairn::security

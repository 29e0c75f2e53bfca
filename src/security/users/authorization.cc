#include "security/users/authorization.h"

#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "base/strings.h"
#include "security/identity_error.h"

namespace cairn::security {

void CheckAuthorization(const std::shared_ptr<Logins>& logins, LoginProtocol protocol,
                        std::string address, std::string_view header, Logins::Done done) {
  constexpr std::string_view kBearer = "bearer ";
  if (logins->takes_tokens() &&
      absl::StartsWithIgnoreCase(base::AbslView(header), base::AbslView(kBearer))) {
    return logins->CheckToken({.protocol = protocol, .address = std::move(address)},
                              std::string(base::Trim(header.substr(kBearer.size()))),
                              std::move(done));
  }
  if (!logins->takes_passwords()) return done(IdentityError("log in with a bearer token"));
  constexpr std::string_view kScheme = "basic ";
  std::string shown;
  const bool is_basic =
      absl::StartsWithIgnoreCase(base::AbslView(header), base::AbslView(kScheme)) &&
      absl::Base64Unescape(base::AbslView(header.substr(kScheme.size())), &shown);
  const size_t colon = shown.find(':');
  if (!is_basic || colon == std::string::npos) {
    return done(IdentityError("log in with a name and a password, using Basic authentication"));
  }
  LoginAttempt attempt{
      .protocol = protocol, .user = shown.substr(0, colon), .address = std::move(address)};
  logins->CheckPassword(std::move(attempt), shown.substr(colon + 1), std::move(done));
}

}  // namespace cairn::security

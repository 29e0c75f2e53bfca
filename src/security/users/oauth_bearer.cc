#include "security/users/oauth_bearer.h"

#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "base/items.h"
#include "base/strings.h"
#include "security/identity_error.h"

namespace cairn::security {
namespace {

class OAuthBearerExchange final : public SaslExchange {
 public:
  OAuthBearerExchange(std::shared_ptr<Logins> logins, LoginAttempt attempt)
      : logins_(std::move(logins)), attempt_(std::move(attempt)) {}

  // The client sends "n,a=USER,", then pairs such as "auth=Bearer TOKEN", each followed by \x01.
  void Take(std::string_view message, Done done) override {
    if (!rejected_.ok()) return done(rejected_);
    constexpr std::string_view kAuth = "auth=bearer ";
    const std::vector<std::string_view> parts = base::ItemsOf(message, "\x01");
    std::string_view token;
    for (const std::string_view part : parts) {
      if (absl::StartsWithIgnoreCase(base::AbslView(part), base::AbslView(kAuth))) {
        token = base::Trim(part.substr(kAuth.size()));
      }
    }
    if (token.empty() || !(parts.front().starts_with("n,") || parts.front().starts_with("y,"))) {
      return done(absl::InvalidArgumentError("the OAUTHBEARER message has no bearer token"));
    }
    if (const std::string_view rest = parts.front().substr(2); rest.starts_with("a=")) {
      acts_for_ = absl::StrReplaceAll(base::AbslView(rest.substr(2, rest.find(',') - 2)),
                                      {{"=2C", ","}, {"=3D", "="}});
    }
    logins_->CheckToken(attempt_, std::string(token),
                        [this, then = std::move(done)](absl::StatusOr<Login> login) mutable {
                          then(Conclude(std::move(login)));
                        });
  }

 private:
  // A bad token gets a challenge, and the error after the client's reply (RFC 7628, section 3.2.2).
  absl::StatusOr<Step> Conclude(absl::StatusOr<Login> login) {
    if (login.ok() && !acts_for_.empty() && acts_for_ != login->user) {
      login = IdentityError("the authorization identity differs from the token's subject");
    }
    if (login.ok()) return Step{.token = "", .login = *std::move(login)};
    if (!absl::IsUnauthenticated(login.status())) return login.status();
    rejected_ = login.status();
    return Step{.token = R"({"status":"invalid_token"})"};
  }

  const std::shared_ptr<Logins> logins_;
  const LoginAttempt attempt_;
  std::string acts_for_;
  absl::Status rejected_;
};

}  // namespace

std::unique_ptr<SaslExchange> BeginOAuthBearer(std::shared_ptr<Logins> logins,
                                               LoginProtocol protocol, std::string address) {
  return std::make_unique<OAuthBearerExchange>(
      std::move(logins), LoginAttempt{.protocol = protocol, .address = std::move(address)});
}

}  // namespace cairn::security

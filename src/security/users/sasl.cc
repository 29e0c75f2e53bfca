#include "security/users/sasl.h"

#include <array>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "security/users/oauth_bearer.h"
#include "security/users/scram.h"

namespace cairn::security {
namespace {

constexpr std::string_view kPlain = "PLAIN";
constexpr std::array<std::string_view, 4> kMechanisms = {"SCRAM-SHA-256", "SCRAM-SHA-512", kPlain,
                                                         kOAuthBearer};
constexpr size_t kNonceBytes = 18;

// RFC 4616: for whom the user acts, the user, the password, with zeros between them.
class PlainExchange final : public SaslExchange {
 public:
  PlainExchange(std::shared_ptr<Logins> logins, LoginProtocol protocol, std::string address)
      : logins_(std::move(logins)), attempt_{.protocol = protocol, .address = std::move(address)} {}

  void Take(std::string_view token, Done done) override {
    const size_t first = token.find('\0');
    const size_t second = first == std::string_view::npos ? first : token.find('\0', first + 1);
    if (second == std::string_view::npos) {
      return done(absl::InvalidArgumentError("a PLAIN token must have three fields"));
    }
    const std::string_view acts_for = token.substr(0, first);
    attempt_.user = token.substr(first + 1, second - first - 1);
    if (!acts_for.empty() && acts_for != attempt_.user) {
      return done(absl::InvalidArgumentError(
          "the authorization identity in the PLAIN token differs from the user name"));
    }
    logins_->CheckPassword(std::move(attempt_), std::string(token.substr(second + 1)),
                           [done = std::move(done)](absl::StatusOr<Login> login) mutable {
                             if (!login.ok()) return done(login.status());
                             done(Step{.token = "", .login = *std::move(login)});
                           });
  }

 private:
  const std::shared_ptr<Logins> logins_;
  LoginAttempt attempt_;
};

class ScramExchange final : public SaslExchange {
 public:
  ScramExchange(ScramHash hash, std::shared_ptr<Logins> logins, LoginProtocol protocol,
                std::string address)
      : hash_(hash),
        logins_(std::move(logins)),
        attempt_{.protocol = protocol, .address = std::move(address)} {}

  void Take(std::string_view token, Done done) override {
    if (challenge_.empty()) return done(Begin(token));
    logins_->CheckProof(
        attempt_, [this, message = std::string(token)] { return Prove(message); },
        [this, done = std::move(done)](absl::StatusOr<Login> login) mutable {
          if (!login.ok()) return done(login.status());
          done(Step{.token = std::move(proof_), .login = *std::move(login)});
        });
  }

 private:
  absl::StatusOr<Step> Begin(std::string_view token) {
    auto begin = ReadScramBegin(token);
    if (!begin.ok()) return begin.status();
    begin_ = *std::move(begin);
    attempt_.user = begin_.user;
    const CurrentUsers& users = logins_->users();
    CAIRN_ASSIGN_OR_RETURN(const std::optional<User> user, users.FindForLogin(begin_.user));
    const auto found = user ? user->passwords.find(hash_) : decltype(user->passwords.end())();
    if (user && found != user->passwords.end()) {
      record_ = found->second;
      login_ = {.user = begin_.user, .changed = user->changed};
    } else {
      record_ = users.DecoyRecord(begin_.user, hash_);
    }
    const std::string nonce = RandomBytes(logins_->random(), kNonceBytes);
    challenge_ = ScramChallenge(begin_, absl::Base64Escape(nonce), record_);
    return Step{.token = challenge_};
  }

  absl::StatusOr<Login> Prove(std::string_view message) {
    auto proof = CheckScramProof(hash_, begin_, challenge_, record_, message);
    if (!proof.ok()) return proof.status();
    proof_ = *std::move(proof);
    return login_;
  }

  const ScramHash hash_;
  const std::shared_ptr<Logins> logins_;
  LoginAttempt attempt_;
  ScramBegin begin_;
  PasswordRecord record_;
  Login login_;
  std::string challenge_;  // "": nothing has come yet
  std::string proof_;
};

}  // namespace

std::span<const std::string_view> SaslMechanisms(const Logins* logins) {
  const std::span<const std::string_view> all = kMechanisms;
  if (logins == nullptr || !logins->takes_tokens()) return all.first(all.size() - 1);
  return logins->takes_passwords() ? all : all.last(1);
}

std::unique_ptr<SaslExchange> BeginSasl(std::string_view mechanism, std::shared_ptr<Logins> logins,
                                        LoginProtocol protocol, std::string address) {
  if (mechanism == kOAuthBearer && logins->takes_tokens()) {
    return BeginOAuthBearer(std::move(logins), protocol, std::move(address));
  }
  if (!logins->takes_passwords()) return nullptr;
  if (mechanism == kPlain) {
    return std::make_unique<PlainExchange>(std::move(logins), protocol, std::move(address));
  }
  const auto hash = ParseScramHash(mechanism);
  if (!hash) return nullptr;
  return std::make_unique<ScramExchange>(*hash, std::move(logins), protocol, std::move(address));
}

}  // namespace cairn::security

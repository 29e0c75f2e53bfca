#include "rpc/client_identities.h"

#include <string_view>
#include <utility>

#include "base/strings.h"
#include "rpc/limits.h"
#include "security/identity_error.h"
#include "security/users/authorization.h"

namespace cairn::rpc {
namespace {

class CertifiedCaller final : public Caller {
 public:
  CertifiedCaller(const ClientIdentities& identities, std::string pem)
      : identities_(identities), pem_(std::move(pem)) {}

  absl::StatusOr<std::string> Subject() const override { return identities_.SubjectOf(pem_); }
  bool has_certificate() const override { return !pem_.empty(); }
  security::Principals principals() const override { return identities_.PrincipalsOf(pem_); }

 private:
  const ClientIdentities& identities_;
  const std::string pem_;
};

class UserCaller final : public Caller {
 public:
  UserCaller(const ClientIdentities& identities, security::Login login)
      : identities_(identities), login_(std::move(login)) {}

  absl::StatusOr<std::string> Subject() const override { return identities_.SubjectOf(login_); }
  bool has_certificate() const override { return false; }
  security::Principals principals() const override { return login_.principals; }
  absl::Status CheckExpiry() const override {
    return login_.expires_ms == 0 ? absl::OkStatus() : Subject().status();
  }

 private:
  const ClientIdentities& identities_;
  const security::Login login_;
};

// Whoever has shown a wrong password.
class RefusedCaller final : public Caller {
 public:
  explicit RefusedCaller(absl::Status why) : why_(std::move(why)) {}

  absl::StatusOr<std::string> Subject() const override { return why_; }
  bool has_certificate() const override { return false; }

 private:
  const absl::Status why_;
};

}  // namespace

std::shared_ptr<const Caller> ClientIdentities::CallerOf(std::string pem) const {
  return std::make_shared<CertifiedCaller>(*this, std::move(pem));
}

std::shared_ptr<const Caller> ClientIdentities::CallerOf(security::Login login) const {
  return std::make_shared<UserCaller>(*this, std::move(login));
}

void ClientIdentities::LogIn(std::string_view authorization, const std::string& address,
                             std::function<void(std::shared_ptr<const Caller>)> done) const {
  security::CheckAuthorization(
      logins_, security::LoginProtocol::kGrpc, address, authorization,
      [this, done = std::move(done)](absl::StatusOr<security::Login> login) {
        if (login.ok()) return done(CallerOf(*std::move(login)));
        done(std::make_shared<RefusedCaller>(login.status()));
      });
}

absl::StatusOr<std::string> ClientIdentities::SubjectOf(const security::Login& login) const {
  const absl::Status counts = logins_->Check(login);
  if (!counts.ok()) return counts;
  return login.user;
}

absl::StatusOr<std::string> ClientIdentities::SubjectOf(std::string_view pem) const {
  if (pem.empty()) {
    if (logins_ != nullptr) {
      return security::IdentityError(
          base::StrCat("log in with ", logins_->accepted(), ", or present a client certificate"));
    }
    if (tls_ == nullptr || !tls_->Get()->demands_clients()) return std::string();
    return security::IdentityError("no certificate was presented");
  }
  const CheckedCertificate checked = Check(pem);
  if (!checked->status.ok()) return checked->status;
  if (checked->not_after_s * 1000 < clock_.WallMs()) {
    return security::ExpiredError(checked->subject);
  }
  return checked->subject;
}

security::Principals ClientIdentities::PrincipalsOf(std::string_view pem) const {
  return pem.empty() ? nullptr : Check(pem)->principals;
}

ClientIdentities::CheckedCertificate ClientIdentities::Check(std::string_view pem) const {
  const uint64_t version = tls_->version();
  {
    const base::MutexLock lock(mutex_);
    if (version_ != version || checked_.size() >= kMaxCheckedCertificates) checked_.clear();
    version_ = version;
    if (const auto found = checked_.find(pem); found != checked_.end()) return found->second;
  }
  auto checked = std::make_shared<Checked>();
  const auto identity = tls_->Get();
  const auto certificate = identity->clients->CheckPeer(pem);
  if (certificate.ok()) {
    checked->subject = identity->SubjectOf(*certificate);
    checked->not_after_s = certificate->not_after_s;
    checked->principals = certificate->principals();
  } else {
    checked->status = certificate.status();
  }
  const base::MutexLock lock(mutex_);
  // What was checked by newer rules than these stays.
  if (version_ == version) checked_.emplace(pem, checked);
  return checked;
}

}  // namespace cairn::rpc

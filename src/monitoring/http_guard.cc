#include "monitoring/http_guard.h"

#include "base/status_macros.h"
#include "security/identity_error.h"

namespace cairn::monitoring {

absl::Status HttpGuard::Check(const http::Request& request, security::Action action,
                              const security::Object& object) const {
  if (!enforced()) return CheckIdentity(request);
  CAIRN_RETURN_IF_ERROR(CheckPassword(request));
  return access_->Check({.subject = request.subject, .address = request.address}, action, object);
}

bool HttpGuard::May(const http::Request& request, security::Action action,
                    const security::Object& object) const {
  if (!enforced()) return CheckIdentity(request).ok();
  return CheckPassword(request).ok() &&
         access_->May({.subject = request.subject, .address = request.address}, action, object);
}

bool HttpGuard::MaySomewhere(const http::Request& request, security::Action action) const {
  if (!CheckIdentity(request).ok()) return false;
  return !enforced() ||
         access_->FindAllowed({.subject = request.subject, .address = request.address}, action)
             .has_value();
}

absl::Status HttpGuard::CheckPassword(const http::Request& request) const {
  if (users_ == nullptr || request.password_changed == 0) return absl::OkStatus();
  return users_->Check({.user = request.subject, .changed = request.password_changed});
}

absl::Status HttpGuard::CheckIdentity(const http::Request& request) const {
  CAIRN_RETURN_IF_ERROR(CheckPassword(request));
  if (!request.subject.empty() || (!shown_a_name_ && !enforced())) return absl::OkStatus();
  return security::IdentityError(users_ == nullptr
                                     ? "no identity: present a certificate with a common name"
                                     : "no identity: log in with a name and a password, or present "
                                       "a certificate with a common name");
}

}  // namespace cairn::monitoring

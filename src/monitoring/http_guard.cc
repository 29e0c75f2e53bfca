#include "monitoring/http_guard.h"

#include "base/status_macros.h"
#include "operations/catalog.h"
#include "operations/client_use.h"
#include "security/identity_error.h"

namespace cairn::monitoring {
namespace {

security::Caller CallerOfRequest(const http::Request& request) {
  return {.subject = request.subject, .address = request.address, .principals = request.principals};
}

}  // namespace

absl::Status HttpGuard::CheckTarget(const http::Request& request,
                                    const operations::Operation& operation,
                                    const operations::Target& target) const {
  if (enforced()) {
    CAIRN_RETURN_IF_ERROR(CheckPassword(request));
    CAIRN_RETURN_IF_ERROR(Authorize(access_, CallerOfRequest(request), operation, target));
  } else {
    CAIRN_RETURN_IF_ERROR(CheckIdentity(request));
  }
  NoteUse(request.activity, request.subject, operation, target.name);
  return absl::OkStatus();
}

absl::Status HttpGuard::Admit(const http::Request& request,
                              const operations::Operation& operation) const {
  // A list would be empty, and an item would be denied.
  if (operation.admission != operations::Admission::kAnyone && enforced() &&
      access_->awaits_rules()) {
    CAIRN_RETURN_IF_ERROR(Check(request, operations::kDescribeCluster));
  }
  switch (operation.admission) {
    case operations::Admission::kAuthenticated:
      return CheckIdentity(request);
    case operations::Admission::kAnyPermission:
      CAIRN_RETURN_IF_ERROR(CheckIdentity(request));
      return enforced() ? access_->CheckAnyRight(CallerOfRequest(request)) : absl::OkStatus();
    case operations::Admission::kOnce:
      return Check(request, operation);
    case operations::Admission::kAnyone:
    case operations::Admission::kEachItem:
      break;
  }
  return absl::OkStatus();
}

bool HttpGuard::May(const http::Request& request, const operations::Operation& operation,
                    std::string_view name) const {
  if (!enforced()) return CheckIdentity(request).ok();
  return CheckPassword(request).ok() &&
         IsPermitted(access_, CallerOfRequest(request), operation, {.name = name});
}

bool HttpGuard::MaySomewhere(const http::Request& request,
                             const operations::Operation& operation) const {
  if (!CheckIdentity(request).ok()) return false;
  return !enforced() ||
         access_->FindAllowed(CallerOfRequest(request), operation.permission).has_value();
}

absl::Status HttpGuard::CheckPassword(const http::Request& request) const {
  if (users_ == nullptr || request.password_changed == 0) return absl::OkStatus();
  return users_->Check({.user = request.subject, .changed = request.password_changed});
}

absl::Status HttpGuard::CheckIdentity(const http::Request& request) const {
  CAIRN_RETURN_IF_ERROR(CheckPassword(request));
  const bool admits_anonymous = enforced() ? access_->admits_anonymous() : !shown_a_name_;
  if (!request.subject.empty() || admits_anonymous) return absl::OkStatus();
  return security::IdentityError(users_ == nullptr
                                     ? "no identity: present a certificate with a common name"
                                     : "no identity: log in with a name and a password, or present "
                                       "a certificate with a common name");
}

}  // namespace cairn::monitoring

// HttpGuard: who may see what is served over HTTP, beside health checks: the same questions to the
// same policy as for RPCs.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "http/http_message.h"
#include "security/access.h"
#include "security/users/current_users.h"

namespace cairn::monitoring {

// Thread-safe; a value.
class HttpGuard {
 public:
  // Without `access`, and until there is a policy, everyone may who is let in; or of them who has
  // `shown_a_name`, where HTTP lets in others, too. `users`: null without passwords. The referents
  // outlive the guard.
  HttpGuard(const security::Access* access, bool shown_a_name,
            const security::CurrentUsers* users = nullptr)
      : access_(access), shown_a_name_(shown_a_name || users != nullptr), users_(users) {}

  // Whether the caller may; audited like an RPC. Errors: UNAUTHENTICATED, PERMISSION_DENIED.
  absl::Status Check(const http::Request& request, security::Action action,
                     const security::Object& object) const;
  // The same without words and audit, for lists that leave out what the caller may not see.
  bool May(const http::Request& request, security::Action action,
           const security::Object& object) const;
  // Whether the caller may describe the cluster: for what a page tells beside its answer.
  bool MaySeeCluster(const http::Request& request) const {
    return May(request, security::Action::kDescribe, {});
  }
  // For what everyone may whom we know. Errors: UNAUTHENTICATED.
  absl::Status CheckIdentity(const http::Request& request) const;

  // Changes with the policy and the users: what was allowed has to be asked again.
  uint64_t version() const {
    return (access_ == nullptr ? 0 : access_->version()) +
           (users_ == nullptr ? 0 : users_->version());
  }

 private:
  // Whether the password that the request has shown still counts.
  absl::Status CheckPassword(const http::Request& request) const;
  bool enforced() const { return access_ != nullptr && access_->enforced(); }

  const security::Access* access_;
  bool shown_a_name_;
  const security::CurrentUsers* users_;
};

}  // namespace cairn::monitoring

// HttpGuard: checks the rights for HTTP routes other than health checks, with the same policy as
// for RPCs.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "http/http_message.h"
#include "operations/catalog.h"
#include "operations/guard.h"
#include "security/access.h"
#include "security/users/current_users.h"

namespace cairn::monitoring {

// Thread-safe; a value.
class HttpGuard {
 public:
  // Without `access`, and until there is a policy, every admitted caller is allowed. With
  // `shown_a_name` the caller must also have an identity, because HTTP admits anonymous callers,
  // too. `users` is null without passwords. The pointers outlive the guard.
  HttpGuard(const security::Access* access, bool shown_a_name,
            const security::CurrentUsers* users = nullptr)
      : access_(access), shown_a_name_(shown_a_name || users != nullptr), users_(users) {}

  // Checks the caller's right, and audits it like an RPC. Errors: UNAUTHENTICATED,
  // PERMISSION_DENIED.
  absl::Status Check(const http::Request& request, const operations::Operation& operation,
                     std::string_view name = {}) const {
    return CheckTarget(request, operation, {.name = name});
  }
  absl::Status CheckTarget(const http::Request& request, const operations::Operation& operation,
                           const operations::Target& target) const;
  // Checks what the operation requires of the whole request. Errors: as of Check.
  absl::Status Admit(const http::Request& request, const operations::Operation& operation) const;
  // As Check without message and audit, for lists that omit items the caller may not see.
  bool May(const http::Request& request, const operations::Operation& operation,
           std::string_view name = {}) const;
  // True if the caller may do this to any resource. Not audited.
  bool MaySomewhere(const http::Request& request, const operations::Operation& operation) const;
  // True if the policy lets `user` do this, regardless of who asks. Not audited.
  bool WouldAllow(const std::string& user, const operations::Operation& operation,
                  std::string_view name) const {
    return IsPermitted(access_,
                       uses_acls() ? CallerNamed(security::Principal::Parse(user))
                                   : security::Caller{.subject = user, .address = {}},
                       operation, {.name = name});
  }
  bool uses_acls() const { return access_ != nullptr && access_->acl_options() != nullptr; }
  // True if there is a policy.
  bool enforced() const { return access_ != nullptr && access_->enforced(); }
  // True if the caller may describe the cluster. Pages add details to their answer in that case.
  bool MaySeeCluster(const http::Request& request) const {
    return May(request, operations::kDescribeCluster);
  }
  // For routes that every authenticated caller may use. Errors: UNAUTHENTICATED.
  absl::Status CheckIdentity(const http::Request& request) const;

  // Changes with the policy and the users. Earlier decisions must then be checked again.
  uint64_t version() const {
    return (access_ == nullptr ? 0 : access_->version()) +
           (users_ == nullptr ? 0 : users_->version());
  }

 private:
  // Checks that the request's password is still valid.
  absl::Status CheckPassword(const http::Request& request) const;

  const security::Access* access_;
  bool shown_a_name_;
  const security::CurrentUsers* users_;
};

}  // namespace cairn::monitoring

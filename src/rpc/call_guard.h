// CallGuard: who makes a call, and what they may. Every RPC asks it before it does anything.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "operations/guard.h"
#include "rpc/server_call.h"
#include "security/access.h"
#include "security/tls/tls_identity.h"
#include "security/users/current_users.h"

namespace cairn::rpc {

// What guards the calls of a server. The referents outlive it. Without them, everyone may.
struct Security {
  const security::Access* access = nullptr;
  const security::CurrentTls* tls = nullptr;
  bool from_cluster = false;  // the policy of `access`
  // Who may log in with a password; null: nobody.
  const security::CurrentUsers* users = nullptr;

  bool uses_acls() const { return access != nullptr && access->acl_options() != nullptr; }

  // Changes with the policy and with whom we trust: what was allowed has to be asked again.
  uint64_t version() const {
    return (access == nullptr ? 0 : access->version()) + (tls == nullptr ? 0 : tls->version()) +
           (users == nullptr ? 0 : users->version());
  }
};

// Thread-safe; may outlive the call.
class CallGuard {
 public:
  CallGuard(const Security& security, const ServerCall& call);

  // The name of a topic is as the request has it: "" means the default one. Errors:
  // UNAUTHENTICATED, PERMISSION_DENIED.
  absl::Status Check(const operations::Operation& operation,
                     const operations::Target& target) const;
  // For what every client may that has any right. May take milliseconds. Errors as of Check.
  absl::Status CheckAnyRight() const;
  // For what every client may that we let in. Errors: UNAUTHENTICATED.
  absl::Status CheckIdentity() const;
  // Whether another policy would let the caller do an operation on the cluster. Without TLS, where
  // there is no identity that it could name: true.
  bool WouldPass(const security::Access& policy, const operations::Operation& operation) const;
  // For leaving out of a list what the caller may not see.
  bool May(const operations::Operation& operation, std::string_view name) const;

  // For logs, also of a certificate that is refused: "" when none was shown.
  std::string Subject() const;
  security::Principals principals() const {
    return caller_ == nullptr ? nullptr : caller_->principals();
  }
  uint64_t security_version() const { return security_.version(); }
  // As Guard::Identity.
  std::optional<security::Caller> Identity() const {
    if (security_.access == nullptr) return std::nullopt;
    return Identify().value_or(security::Caller());
  }

 private:
  absl::StatusOr<security::Caller> Identify() const;
  // The status of `caller`, which the audit log hears of when it is an error.
  absl::Status Identified(const absl::StatusOr<security::Caller>& caller,
                          const operations::Operation& operation,
                          const operations::Target& target) const;

  const Security& security_;

  port::ClientActivity activity_;
  std::shared_ptr<const Caller> caller_;  // with TLS or passwords
  std::string address_;                   // when something is guarded
};

}  // namespace cairn::rpc

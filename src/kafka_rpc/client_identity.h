// ClientIdentity: who is at the other end of a connection, and what they may.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "cluster/quota/shared_pools.h"
#include "operations/client_use.h"
#include "operations/guard.h"
#include "port/client_table.h"
#include "port/user_places.h"
#include "security/access.h"
#include "security/tls/tls_connection.h"
#include "security/tls/tls_identity.h"
#include "security/users/logins.h"

namespace cairn::kafka_rpc {

// What guards the requests. The referents outlive whoever has it. Without both, everyone may
// everything.
struct Guards {
  const security::Access* access = nullptr;
  const security::CurrentTls* tls = nullptr;
  // Without them, clients cannot log in with a password. With them, everyone has to show one or a
  // certificate.
  std::shared_ptr<security::Logins> logins = nullptr;
  port::AdmitUser admit_user = nullptr;
  const cluster::SharedPools* pools = nullptr;  // null: clients have no shares of their own
  port::ClientTable* clients = nullptr;         // null: connections are not listed
};

// Of one connection, which ends when its certificate counts no more. Thread-safe.
class ClientIdentity final : public operations::Guard {
 public:
  // Without TLS.
  ClientIdentity(Guards guards, std::string address)
      : guards_(std::move(guards)), caller_{.subject = {}, .address = std::move(address)} {}
  ClientIdentity(Guards guards, const security::TlsConnection& connection);

  // The same client, which has logged in as `user`.
  ClientIdentity WithUser(std::string user, security::Principals principals = nullptr) const {
    return ClientIdentity(guards_,
                          {.subject = std::move(user),
                           .address = caller_.address,
                           .principals = std::move(principals)},
                          activity_);
  }
  // The same client, whose permitted topics and groups are noted in `activity`.
  ClientIdentity WithActivity(port::ClientActivity activity) const {
    return {guards_, caller_, std::move(activity)};
  }
  // Whether nobody knows yet who it is, and it has to say so before it asks for anything.
  bool has_to_log_in() const { return guards_.logins != nullptr && caller_.subject.empty(); }

  absl::Status Check(const operations::Operation& operation,
                     const operations::Target& target) const override {
    absl::Status permitted = Authorize(guards_.access, caller_, operation, target);
    if (permitted.ok()) NoteUse(activity_, caller_.subject, operation, target.name);
    return permitted;
  }
  bool May(const operations::Operation& operation, std::string_view name) const override {
    return IsPermitted(guards_.access, caller_, operation, {.name = name});
  }
  std::optional<security::Caller> Identity() const override {
    return guards_.access == nullptr ? std::nullopt : std::optional(caller_);
  }
  bool uses_acls() const override {
    return guards_.access != nullptr && guards_.access->acl_options() != nullptr;
  }
  // Whether the client may do this to any resource, existing or not. Audited; may take
  // milliseconds.
  bool CheckSomewhere(const operations::Operation& operation) const {
    return guards_.access == nullptr ||
           guards_.access->CheckSomewhere(caller_, operation.permission).ok();
  }

  const std::string& subject() const { return caller_.subject; }
  const std::string& address() const { return caller_.address; }
  const security::Principals& principals() const { return caller_.principals; }
  const port::ClientActivity& activity() const { return activity_; }
  const base::PoolUser& pool_user() const { return pool_user_; }

 private:
  ClientIdentity(Guards guards, security::Caller caller, port::ClientActivity activity)
      : guards_(std::move(guards)), caller_(std::move(caller)), activity_(std::move(activity)) {}

  const Guards guards_;
  const security::Caller caller_;
  const port::ClientActivity activity_ = {};
  const base::PoolUser pool_user_ =
      guards_.pools == nullptr ? base::PoolUser()
                               : guards_.pools->UserOf(caller_.subject, caller_.principals);
};

}  // namespace cairn::kafka_rpc

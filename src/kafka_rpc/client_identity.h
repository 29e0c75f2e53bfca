// ClientIdentity: who is at the other end of a connection, and what they may.
#pragma once

#include <memory>
#include <string>
#include <string_view>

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
};

// Of one connection, which ends when its certificate counts no more. Thread-safe.
class ClientIdentity {
 public:
  // Without TLS.
  ClientIdentity(Guards guards, std::string address)
      : guards_(std::move(guards)), caller_{.subject = {}, .address = std::move(address)} {}
  ClientIdentity(Guards guards, const security::TlsConnection& connection);

  // The same client, which has logged in as `user`.
  ClientIdentity WithUser(std::string user, security::Principals principals = nullptr) const {
    return ClientIdentity(guards_, {.subject = std::move(user),
                                    .address = caller_.address,
                                    .principals = std::move(principals)});
  }
  // Whether nobody knows yet who it is, and it has to say so before it asks for anything.
  bool has_to_log_in() const { return guards_.logins != nullptr && caller_.subject.empty(); }

  // Whether the client may do this with a topic, and says so to the auditor. `acl` as in
  // security::Object.
  bool Check(security::Action action, std::string_view topic,
             security::AclOperation acl = {}) const;
  // The same for what is done to the cluster, which the audit log calls `operation`.
  bool CheckCluster(std::string_view operation, std::string_view user = {}) const;
  // The same for lists that leave out what the client may not see.
  bool May(security::Action action, std::string_view topic, security::AclOperation acl = {}) const;
  // Whether it may produce to any topic, there or not. May take milliseconds.
  bool MayProduceSomewhere() const;

  const std::string& subject() const { return caller_.subject; }
  const std::string& address() const { return caller_.address; }
  const security::Principals& principals() const { return caller_.principals; }

 private:
  ClientIdentity(Guards guards, security::Caller caller)
      : guards_(std::move(guards)), caller_(std::move(caller)) {}

  const Guards guards_;
  const security::Caller caller_;
};

}  // namespace cairn::kafka_rpc

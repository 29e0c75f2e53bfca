// Who is at the other end of a connection: what its certificate says, and whether it is still
// let in; or the user whose password it has shown.
//
// The certificate was checked in the handshake, which may be long ago: it is checked again
// whenever the authorities or their lists have changed, and not believed after its end.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/mutex.h"
#include "env/clock.h"
#include "rpc/server_call.h"
#include "security/tls/tls_identity.h"
#include "security/users/logins.h"

namespace cairn::rpc {

// Thread-safe.
class ClientIdentities {
 public:
  // `tls` and `clock` outlive it. `tls`: null without TLS. `logins`: null without passwords.
  ClientIdentities(const security::CurrentTls* tls, const env::Clock& clock,
                   std::shared_ptr<security::Logins> logins)
      : tls_(tls), clock_(clock), logins_(std::move(logins)) {}

  // Whoever has shown the certificate `pem`, which may be "". This outlives what is returned.
  std::shared_ptr<const Caller> CallerOf(std::string pem) const;
  // Whoever has logged in. This outlives what is returned.
  std::shared_ptr<const Caller> CallerOf(security::Login login) const;

  // Tells `done` who shows this header `authorization` with a call: also a caller that is refused,
  // who is told so by whatever it calls. On any thread, also inline. Only with passwords.
  void LogIn(std::string_view authorization, const std::string& address,
             std::function<void(std::shared_ptr<const Caller>)> done) const;

  // The user name of the certificate `pem`, behind which may stand those that were sent with it.
  // Of "", none was shown: "" where none is demanded. Errors: UNAUTHENTICATED.
  absl::StatusOr<std::string> SubjectOf(std::string_view pem) const;
  security::Principals PrincipalsOf(std::string_view pem) const;
  // The user, if its password is still the same, or its token still valid. Errors: UNAUTHENTICATED.
  absl::StatusOr<std::string> SubjectOf(const security::Login& login) const;

 private:
  struct Checked {
    absl::Status status;
    std::string subject;
    int64_t not_after_s = 0;
    security::Principals principals;
  };
  using CheckedCertificate = std::shared_ptr<const Checked>;

  CheckedCertificate Check(std::string_view pem) const;

  const security::CurrentTls* const tls_;
  const env::Clock& clock_;
  const std::shared_ptr<security::Logins> logins_;
  mutable base::Mutex mutex_;
  // Of version_, by certificate. Bounded: a node has few clients, and each entry is a chain.
  mutable std::map<std::string, CheckedCertificate, std::less<>> checked_ CAIRN_GUARDED_BY(mutex_);
  mutable uint64_t version_ CAIRN_GUARDED_BY(mutex_) = 0;
};

}  // namespace cairn::rpc

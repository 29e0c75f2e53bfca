#include "security/tls/own_certificate.h"

#include <openssl/x509v3.h>

#include "base/status_macros.h"
#include "base/strings.h"
#include "security/tls/openssl.h"

namespace cairn::security {

absl::Status CheckOwnCertificate(const TlsIdentity& identity, const std::string& pem,
                                 const std::string& host) {
  if (identity.accept_peer == nullptr) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(identity.accept_peer->CheckPeer(pem).status());
  CAIRN_RETURN_IF_ERROR(identity.dial_peer->CheckPeer(pem).status());
  X509* const own = SSL_CTX_get0_certificate(identity.accept_peer->get());
  if (NamesHost(own, host)) return absl::OkStatus();
  return absl::UnauthenticatedError(base::StrCat("it lacks the node's address ", host));
}

}  // namespace cairn::security

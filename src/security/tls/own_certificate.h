// Checks the peer certificate of a node as the other nodes will. Thread-safe.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "security/tls/tls_identity.h"

namespace cairn::security {

// Whether a node with the same CAs and revocation lists would accept the peer certificate of
// `identity`, whose text is `pem`, from a node at `host`. OK without peer TLS. Errors:
// UNAUTHENTICATED.
absl::Status CheckOwnCertificate(const TlsIdentity& identity, const std::string& pem,
                                 const std::string& host);

}  // namespace cairn::security

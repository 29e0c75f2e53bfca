// The system's CA certificates, whose location differs between Linux distributions.
#pragma once

#include <unistd.h>

#include <cstdlib>
#include <string>

namespace cairn::env {

// SSL_CERT_FILE, or the first bundle that exists, or "". libcurl knows only the location on the
// distribution that built it.
inline std::string SystemCaBundle() {
  const char* const chosen = std::getenv("SSL_CERT_FILE");
  if (chosen != nullptr && *chosen != '\0') return chosen;
  for (const char* const path :
       {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem",
        "/etc/ssl/cert.pem"}) {
    if (access(path, R_OK) == 0) return path;
  }
  return "";
}

}  // namespace cairn::env

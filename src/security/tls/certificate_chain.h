// The certificates of a PEM file, and the chain that makes one of them valid. Thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace cairn::security {

struct Certificate {
  std::string pem;  // of this certificate alone, in OpenSSL's form
  std::string subject;
  int64_t not_before_s = 0;  // since 1970
  int64_t not_after_s = 0;

  // Whether it has expired, or expires within 30 days and within a sixth of its lifetime. Tools
  // renew short-lived certificates earlier than that, usually with a third of the lifetime left.
  bool IsDueForRenewal(int64_t now_s) const;

  friend bool operator==(const Certificate&, const Certificate&) = default;
};
using Certificates = std::vector<Certificate>;

// Skips other text and other PEM blocks. Errors: INVALID_ARGUMENT if there is no certificate, or
// one is corrupt.
absl::StatusOr<Certificates> ReadCertificates(std::string_view pem);

// The host names and IP addresses that a certificate lists.
std::vector<std::string> HostsOf(const Certificate& certificate);
// Whether a client that dials `host` accepts the certificate's names.
bool CoversHost(const Certificate& certificate, const std::string& host);

// Whether `issuer` has signed `certificate`.
bool HasSigned(const Certificate& issuer, const Certificate& certificate);

// The first certificate of `pem`, followed by its issuers, as far as `pem` and `authorities` have
// them. Of several issuers, the one that expires last counts. Errors: as ReadCertificates.
absl::StatusOr<Certificates> ChainOf(std::string_view pem, std::string_view authorities);

// The certificates of `pem` in OpenSSL's "TRUSTED CERTIFICATE" form. It marks the intermediate CAs
// whose issuer `pem` lacks, because gRPC otherwise ends a chain only at a root. Errors: as
// ReadCertificates.
absl::StatusOr<std::string> AsTrustAnchors(std::string_view pem);

// Of the certificates that are due for renewal, the one that expires first.
std::optional<Certificate> FindDueForRenewal(const Certificates& chain, int64_t now_s);

}  // namespace cairn::security

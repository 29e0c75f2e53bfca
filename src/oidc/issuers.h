// The issuers whose tokens a node accepts, as the file of --oidc-file lists them.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace cairn::oidc {

inline constexpr size_t kMaxIssuers = 8;
inline constexpr size_t kMaxIssuersFileBytes = 64 << 10;

// docs/ops/sso.md describes the keys.
struct Issuer {
  std::string issuer;
  std::vector<std::string> audiences;
  std::string subject_claim = "sub";
  std::string groups_claim = {};
  std::string prefix = {};
  std::string jwks_url = {};
  std::string jwks_file = {};
  std::string ca_file = {};
  std::string token_file = {};
  std::string console_client_id = {};
  std::string console_scope = "openid";
  std::string console_audience = {};
  std::string console_subject_claim = {};
  bool require_groups = false;

  friend bool operator==(const Issuer&, const Issuer&) = default;
};

// Reads YAML. Errors: INVALID_ARGUMENT with `file` and the line.
absl::StatusOr<std::vector<Issuer>> ParseIssuers(const std::string& text, std::string_view file);

// "https://host:port" of a URL. Errors: INVALID_ARGUMENT unless it uses HTTPS, or HTTP on loopback.
absl::StatusOr<std::string> SecureOriginOf(std::string_view url);

}  // namespace cairn::oidc

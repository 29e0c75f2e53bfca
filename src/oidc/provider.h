// Fetches what an issuer publishes: its keys, and the endpoints for the console's login.
#pragma once

#include <atomic>
#include <string>

#include "absl/status/statusor.h"
#include "env/file_system.h"
#include "oidc/issuers.h"

namespace cairn::oidc {

struct Published {
  std::string keys;  // a JSON Web Key Set
  // By OpenID Connect Discovery; "" without a console client.
  std::string authorization_endpoint = {};
  std::string token_endpoint = {};

  friend bool operator==(const Published&, const Published&) = default;
};

// Blocks for some seconds at most, or until `stop` is set. Errors: those of the network and the
// files, naming the URL or the file; INVALID_ARGUMENT for a wrong discovery document.
absl::StatusOr<Published> FetchPublished(env::FileSystem& fs, const Issuer& issuer,
                                         const std::atomic<bool>& stop);

}  // namespace cairn::oidc

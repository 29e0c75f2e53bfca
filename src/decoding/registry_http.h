// HTTP requests to a schema registry.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace cairn::decoding {

struct RegistryOptions {
  std::string url;               // "https://registry.example:8081"; "": there is no registry
  std::string credentials_file;  // USER:PASSWORD, or a bearer token; "": no authentication
  std::string ca_file;           // "": the system's CAs
  // A client certificate and its key; "": none.
  std::string cert_file = {};
  std::string key_file = {};
  bool allow_plaintext_credentials = false;  // with an http:// URL beyond loopback
};

// Checks the URL, that it protects the credentials, and that the files can be read. Errors:
// INVALID_ARGUMENT, naming the flag.
absl::Status CheckRegistryOptions(const RegistryOptions& options);

// Returns the body of `path`, which begins with a slash. The credentials are read for each request,
// so they can be rotated, and redirects are not followed. Blocking; any thread. Errors: NOT_FOUND;
// PERMISSION_DENIED; UNAVAILABLE for all else, including a timeout.
absl::StatusOr<std::string> GetFromRegistry(const RegistryOptions& options, const std::string& path,
                                            int64_t timeout_ms);

// The body of a response, or the registry's own message. Errors: NOT_FOUND, UNAUTHENTICATED,
// PERMISSION_DENIED, FAILED_PRECONDITION or UNAVAILABLE, by the HTTP status; with SCHEMA_REGISTRY
// and error_code.
absl::StatusOr<std::string> ReadRegistryResponse(int64_t status, std::string body);

// For a path: the subjects of Protobuf imports contain slashes.
std::string EscapeSubject(std::string_view subject);

}  // namespace cairn::decoding

#include "decoding/registry_http.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_format.h"
#include "base/error_info.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/record_format.h"
#include "env/http_client.h"
#include "env/posix.h"
#include "env/text_file.h"
#include "env/url.h"

namespace cairn::decoding {
namespace {

constexpr uint64_t kMaxRegistryCredentialsBytes = 16 << 10;  // tokens have a few kilobytes

// The value of the Authorization header; "" without credentials.
absl::StatusOr<std::string> RegistryAuthorization(const RegistryOptions& options) {
  if (options.credentials_file.empty()) return std::string();
  const auto invalid = [](std::string_view why) {
    return absl::InvalidArgumentError(base::StrCat("--schema-registry-credentials-file: ", why));
  };
  if (!options.allow_plaintext_credentials && !env::IsProtectedUrl(options.url)) {
    return invalid(base::StrCat("refusing to send credentials to ", options.url,
                                " without TLS; use an https:// URL, or "
                                "--allow-plaintext-credentials if the registry has no TLS"));
  }

  const auto file = env::ReadTextFile(*env::NewPosixFileSystem(), options.credentials_file,
                                      kMaxRegistryCredentialsBytes);
  if (!file.ok()) return invalid(base::StdView(file.status().message()));
  const std::string_view line = base::Trim(*file);
  if (line.empty() ||
      std::ranges::any_of(line, [](char letter) { return static_cast<uint8_t>(letter) < ' '; })) {
    return invalid("expected one line, with USER:PASSWORD or a bearer token");
  }
  if (!line.contains(':')) return base::StrCat("Bearer ", line);
  return base::StrCat("Basic ", absl::Base64Escape(base::AbslView(line)));
}

}  // namespace

absl::Status CheckRegistryOptions(const RegistryOptions& options) {
  if (options.url.empty()) {
    if (options.credentials_file.empty() && options.ca_file.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError(
        "--schema-registry-credentials-file and --schema-registry-ca-file require "
        "--schema-registry-url");
  }
  // The URL is not repeated, because it may contain a password.
  if (options.url.contains('@')) {
    return absl::InvalidArgumentError(
        "--schema-registry-url must not contain credentials; use "
        "--schema-registry-credentials-file");
  }
  if ((!options.url.starts_with("http://") && !options.url.starts_with("https://")) ||
      options.url.ends_with("//") || options.url.find_first_of(" ,?#") != std::string::npos) {
    return absl::InvalidArgumentError(
        "--schema-registry-url must be one URL, such as https://registry.example:8081");
  }
  if (!options.ca_file.empty()) {
    const absl::Status found = env::NewPosixFileSystem()->Stat(options.ca_file).status();
    if (!found.ok()) {
      return absl::InvalidArgumentError(
          base::StrCat("--schema-registry-ca-file: ", base::StdView(found.message())));
    }
  }
  return RegistryAuthorization(options).status();
}

absl::StatusOr<std::string> GetFromRegistry(const RegistryOptions& options, const std::string& path,
                                            int64_t timeout_ms) {
  CAIRN_ASSIGN_OR_RETURN(std::string authorization, RegistryAuthorization(options));
  env::HttpRequest request{
      .url = options.url.substr(0, options.url.find_last_not_of('/') + 1) + path,
      .headers = {{"accept", "application/vnd.schemaregistry.v1+json, application/json"}},
      .max_answer_bytes = kMaxSchemaBytes};
  if (!authorization.empty()) request.headers["authorization"] = std::move(authorization);
  auto answer = env::HttpClient({.ca_file = options.ca_file,
                                 .timeout_ms = timeout_ms,
                                 .cert_file = options.cert_file,
                                 .key_file = options.key_file})
                    .Send(request);
  if (absl::IsResourceExhausted(answer.status())) {
    return absl::UnavailableError(
        base::StrCat("the registry's response exceeds ", kMaxSchemaBytes >> 20, " MiB"));
  }
  if (!answer.ok()) {
    return absl::UnavailableError(
        base::StrCat("the registry is unreachable: ", answer.status().message()));
  }
  const long status = answer->status;
  if (status == 200) return std::move(answer->body);
  if (status == 404) {
    // A proxy without a route sends 404, too. Older registries have no route for GUIDs.
    const bool is_from_registry =
        base::ParseJson(answer->body).contains("error_code") || path.starts_with("/schemas/guids/");
    if (is_from_registry)
      return absl::NotFoundError(base::StrCat("the registry does not have ", path));
    return absl::UnavailableError(
        "HTTP 404 came without a registry's error code; check --schema-registry-url");
  }
  if (status == 401 || status == 403) {
    return absl::PermissionDeniedError(base::StrCat("the registry denied access (HTTP ", status,
                                                    "); check --schema-registry-credentials-file"));
  }
  return absl::UnavailableError(base::StrCat("the registry returned HTTP ", status));
}

absl::StatusOr<std::string> ReadRegistryResponse(int64_t status, std::string body) {
  constexpr size_t kShownBytes = 200;
  if (status == 200) return body;
  const absl::StatusCode code = status == 404   ? absl::StatusCode::kNotFound
                                : status == 401 ? absl::StatusCode::kUnauthenticated
                                : status == 403 ? absl::StatusCode::kPermissionDenied
                                : status == 429 || status >= 500
                                    ? absl::StatusCode::kUnavailable
                                    : absl::StatusCode::kFailedPrecondition;
  nlohmann::json error = base::ParseJson(body);
  if (error.is_object() && error["message"].is_string() && error["error_code"].is_number()) {
    return base::MakeError(code, error["message"].get<std::string>(), base::reason::kSchemaRegistry,
                           {{"error_code", base::DumpJson(error["error_code"])}});
  }
  if (status == 404)
    return absl::NotFoundError("the node has no schema registry; that requires cairn 0.5");
  return absl::Status(code, base::StrCat("HTTP ", status, ": ", body.substr(0, kShownBytes)));
}

std::string EscapeSubject(std::string_view subject) {
  std::string escaped;
  for (const char letter : subject) {
    const auto byte = static_cast<unsigned char>(letter);
    if (absl::ascii_isalnum(byte) || letter == '-' || letter == '_' || letter == '.') {
      escaped += letter;
    } else {
      absl::StrAppendFormat(&escaped, "%%%02X", byte);
    }
  }
  return escaped;
}

}  // namespace cairn::decoding

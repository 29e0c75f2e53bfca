#include "decoding/registry_http.h"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string_view>

#include "absl/strings/escaping.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "decoding/record_format.h"
#include "env/ca_bundle.h"
#include "env/posix.h"
#include "env/text_file.h"

namespace cairn::decoding {
namespace {

constexpr uint64_t kMaxRegistryCredentialsBytes = 16 << 10;  // tokens have a few kilobytes

// The Authorization header; "" without credentials.
absl::StatusOr<std::string> RegistryAuthorization(const RegistryOptions& options) {
  if (options.credentials_file.empty()) return std::string();
  const auto invalid = [](std::string_view why) {
    return absl::InvalidArgumentError(base::StrCat("--schema-registry-credentials-file: ", why));
  };
  const auto file = env::ReadTextFile(*env::NewPosixFileSystem(), options.credentials_file,
                                      kMaxRegistryCredentialsBytes);
  if (!file.ok()) return invalid(base::StdView(file.status().message()));
  const std::string_view line = base::Trim(*file);
  if (line.empty() ||
      std::ranges::any_of(line, [](char letter) { return static_cast<uint8_t>(letter) < ' '; })) {
    return invalid("expected one line, with USER:PASSWORD or a bearer token");
  }
  if (line.find(':') == std::string_view::npos) return base::StrCat("Authorization: Bearer ", line);
  return base::StrCat("Authorization: Basic ", absl::Base64Escape(base::AbslView(line)));
}

size_t AppendRegistryBody(const char* bytes, size_t size, size_t count, void* pointer) {
  auto& body = *static_cast<std::string*>(pointer);
  if (body.size() + size * count > kMaxSchemaBytes) return 0;
  body.append(bytes, size * count);
  return size * count;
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
  if (options.url.find('@') != std::string::npos) {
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
  static const CURLcode kStarted = curl_global_init(CURL_GLOBAL_DEFAULT);
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl(curl_easy_init(),
                                                                 curl_easy_cleanup);
  CAIRN_CHECK(kStarted == CURLE_OK && curl != nullptr, "libcurl starts");
  const auto set = [&curl](CURLoption option, auto value) {
    CAIRN_CHECK(curl_easy_setopt(curl.get(), option, value) == CURLE_OK,
                "libcurl knows the option");
  };
  CAIRN_ASSIGN_OR_RETURN(const std::string authorization, RegistryAuthorization(options));
  curl_slist* list = curl_slist_append(
      nullptr, "Accept: application/vnd.schemaregistry.v1+json, application/json");
  if (!authorization.empty()) list = curl_slist_append(list, authorization.c_str());
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(list,
                                                                            curl_slist_free_all);
  const std::string url = options.url.substr(0, options.url.find_last_not_of('/') + 1) + path;
  std::array<char, CURL_ERROR_SIZE> why{};
  std::string body;
  set(CURLOPT_URL, url.c_str());
  set(CURLOPT_PROTOCOLS_STR, "http,https");
  set(CURLOPT_PATH_AS_IS, 1L);
  set(CURLOPT_HTTPHEADER, headers.get());
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_TIMEOUT_MS, static_cast<long>(timeout_ms));
  set(CURLOPT_ERRORBUFFER, why.data());
  set(CURLOPT_WRITEFUNCTION, AppendRegistryBody);
  set(CURLOPT_WRITEDATA, &body);
  const std::string ca_file = options.ca_file.empty() ? env::SystemCaBundle() : options.ca_file;
  if (!ca_file.empty()) set(CURLOPT_CAINFO, ca_file.c_str());
  const CURLcode code = curl_easy_perform(curl.get());
  if (code == CURLE_WRITE_ERROR) {
    return absl::UnavailableError(
        base::StrCat("the registry's response exceeds ", kMaxSchemaBytes >> 20, " MiB"));
  }
  if (code != CURLE_OK) {
    return absl::UnavailableError(base::StrCat(
        "the registry is unreachable: ", why[0] != '\0' ? why.data() : curl_easy_strerror(code)));
  }
  long status = 0;
  curl_easy_getinfo(curl.get(), CURLINFO_RESPONSE_CODE, &status);
  if (status == 200) return body;
  if (status == 404) return absl::NotFoundError(base::StrCat("the registry does not have ", path));
  if (status == 401 || status == 403) {
    return absl::PermissionDeniedError(base::StrCat("the registry denied access (HTTP ", status,
                                                    "); check --schema-registry-credentials-file"));
  }
  return absl::UnavailableError(base::StrCat("the registry returned HTTP ", status));
}

}  // namespace cairn::decoding

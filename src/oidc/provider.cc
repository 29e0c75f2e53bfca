#include "oidc/provider.h"

#include <utility>

#include "absl/strings/strip.h"
#include "base/json.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "env/http_client.h"
#include "env/text_file.h"
#include "oidc/jwt.h"
#include "security/users/token_verifier.h"

namespace cairn::oidc {
namespace {

constexpr int64_t kSilenceS = 5;
constexpr long kHttpOk = 200;

absl::StatusOr<std::string> Get(env::FileSystem& fs, const Issuer& issuer, const std::string& url,
                                const std::atomic<bool>& stop) {
  CAIRN_ASSIGN_OR_RETURN(const std::string origin, SecureOriginOf(url));
  env::HttpRequest request{.url = url, .max_answer_bytes = kMaxKeySetBytes};
  if (!issuer.token_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const std::string text,
                           env::ReadTextFile(fs, issuer.token_file, security::kMaxTokenBytes));
    if (!base::IsPlainLine(base::Trim(text))) {
      return absl::InvalidArgumentError(issuer.token_file + " must contain one token");
    }
    request.headers["authorization"] = base::StrCat("Bearer ", base::Trim(text));
  }
  env::HttpClient client({.ca_file = issuer.ca_file,
                          .silence_s = kSilenceS,
                          .bypass_proxy = origin.starts_with("http://")});
  auto answer = client.Send(request, stop);
  if (answer.ok() && answer->status == kHttpOk) return std::move(answer->body);
  return absl::UnavailableError(
      answer.ok()
          ? base::StrCat(url, " returned HTTP status ", answer->status)
          : base::StrCat("cannot fetch ", url, ": ", base::StdView(answer.status().message())));
}

}  // namespace

absl::StatusOr<Published> FetchPublished(env::FileSystem& fs, const Issuer& issuer,
                                         const std::atomic<bool>& stop) {
  Published published;
  std::string keys_url = issuer.jwks_url;
  const bool has_console = !issuer.console_client_id.empty();
  if (has_console || (keys_url.empty() && issuer.jwks_file.empty())) {
    const std::string url =
        base::StrCat(absl::StripSuffix(issuer.issuer, "/"), "/.well-known/openid-configuration");
    CAIRN_ASSIGN_OR_RETURN(const std::string text, Get(fs, issuer, url, stop));
    const nlohmann::json document = base::ParseJson(text);
    if (const std::string named = TextAt(document, "issuer"); named != issuer.issuer) {
      return absl::InvalidArgumentError(base::StrCat(
          url, " names the issuer \"", base::Printable(named), "\", not \"", issuer.issuer, "\""));
    }
    if (keys_url.empty()) keys_url = TextAt(document, "jwks_uri");
    if (has_console) {
      published.authorization_endpoint = TextAt(document, "authorization_endpoint");
      published.token_endpoint = TextAt(document, "token_endpoint");
      if (published.authorization_endpoint.empty() || published.token_endpoint.empty()) {
        return absl::InvalidArgumentError(base::StrCat(
            url,
            " lacks authorization_endpoint or token_endpoint, which console_client_id requires"));
      }
      CAIRN_RETURN_IF_ERROR(SecureOriginOf(published.authorization_endpoint).status());
      CAIRN_RETURN_IF_ERROR(SecureOriginOf(published.token_endpoint).status());
    }
  }
  CAIRN_ASSIGN_OR_RETURN(published.keys,
                         issuer.jwks_file.empty()
                             ? Get(fs, issuer, keys_url, stop)
                             : env::ReadTextFile(fs, issuer.jwks_file, kMaxKeySetBytes));
  return published;
}

}  // namespace cairn::oidc

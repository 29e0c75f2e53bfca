#include "cloud/access_token.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/time/time.h"
#include "base/json.h"
#include "base/status_macros.h"
#include "base/strings.h"
#include "cloud/answers.h"
#include "cloud/bucket_url.h"
#include "cloud/refusal.h"
#include "env/url.h"

namespace cairn::cloud {
namespace {

constexpr size_t kMaxTokenAnswerBytes = 1 << 20;

absl::Status TokenRefusal(long status, const nlohmann::json& json) {
  std::string why = base::StrCat("the service answered with status ", status);
  for (const std::string& text : {TextOf(json, "error"), TextOf(json, "error_description"),
                                  TextOf(MemberOf(json, "error"), "message")}) {
    if (!text.empty()) why += ": " + PrintableText(text);
  }
  // Azure's metadata service answers 410 during its updates.
  const bool passes = status == 410 || JudgeRefusal(status, "", false).passes != Passes::kNever;
  return passes ? absl::UnavailableError(why) : absl::PermissionDeniedError(why);
}

FetchedToken AskForToken(env::HttpClient::Options options, env::HttpRequest request,
                         const env::Clock& clock, const std::atomic<bool>& stop) {
  request.max_answer_bytes = kMaxTokenAnswerBytes;
  const int64_t asked_ms = clock.WallMs();
  CAIRN_ASSIGN_OR_RETURN(const auto answer,
                         env::HttpClient(std::move(options)).Send(request, stop));
  const nlohmann::json json = base::ParseJson(answer.body);
  if (answer.status != 200) return TokenRefusal(answer.status, json);
  ExpiringCredentials fetched;
  std::string& token = fetched.credentials.session_token;
  token = TextOf(json, json.contains("accessToken") ? "accessToken" : "access_token");
  uint32_t seconds = 0;
  absl::Time time;
  if (absl::SimpleAtoi(TextOf(json, "expires_on"), &seconds)) {
    fetched.expires_ms = int64_t{seconds} * 1000;
  } else if (absl::ParseTime(absl::RFC3339_full, TextOf(json, "expireTime"), &time, nullptr)) {
    fetched.expires_ms = absl::ToUnixMillis(time);
  }
  // Azure counts this from the time at which a cached token was issued, so it is an upper limit.
  if (absl::SimpleAtoi(TextOf(json, "expires_in"), &seconds)) {
    fetched.expires_ms = std::min(fetched.expires_ms, asked_ms + int64_t{seconds} * 1000);
  }
  if (token.empty() || fetched.expires_ms == INT64_MAX)
    return absl::FailedPreconditionError("the answer lacks an access token or its expiry");
  return fetched;
}

}  // namespace

absl::StatusOr<std::string> CloudSettings::CheckUrl(std::string url,
                                                    const std::string& what) const {
  if (!url.contains("://") || url.contains('?'))
    return absl::InvalidArgumentError(what + " must be https://HOST[:PORT][/PATH]");
  if (!insecure && !env::IsProtectedUrl(url))
    return absl::InvalidArgumentError(what + " is not encrypted; use https://");
  while (url.ends_with('/')) url.pop_back();
  return url;
}

FetchedToken PostForToken(const CloudSettings& settings, const std::string& url,
                          std::map<std::string, std::string> headers, std::string body,
                          const std::atomic<bool>& stop) {
  CAIRN_RETURN_IF_ERROR(settings.CheckUrl(url, "the token endpoint").status());
  const std::vector<env::Slice> content = {env::Slice(std::move(body))};
  return AskForToken(
      {.ca_file = settings.ca_file, .silence_s = 10},
      {.method = "POST", .url = url, .headers = std::move(headers), .content = &content},
      *settings.clock, stop);
}

FetchedToken PostFormForToken(const CloudSettings& settings, const std::string& url,
                              const std::map<std::string, std::string>& form,
                              const std::atomic<bool>& stop) {
  std::string body;
  for (const auto& [name, value] : form)
    body +=
        base::StrCat(body.empty() ? "" : "&", name, "=", EscapeForUrl(base::Trim(value), false));
  return PostForToken(settings, url, {{"content-type", "application/x-www-form-urlencoded"}},
                      std::move(body), stop);
}

FetchedToken GetLocalToken(const CloudSettings& settings, env::HttpRequest request,
                           const std::atomic<bool>& stop) {
  return AskForToken({.connect_timeout_ms = 1'000, .silence_s = 10, .bypass_proxy = true},
                     std::move(request), *settings.clock, stop);
}

const nlohmann::json& MemberOf(const nlohmann::json& object, std::string_view name) {
  static const nlohmann::json kNone;
  const auto member = object.find(name);
  return member == object.end() ? kNone : *member;
}

std::string TextOf(const nlohmann::json& object, const std::string& name) {
  const nlohmann::json& member = MemberOf(object, name);
  if (member.is_string()) return member.get<std::string>();
  return member.is_number() ? base::DumpJson(member) : "";
}

}  // namespace cairn::cloud

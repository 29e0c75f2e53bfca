#include "s3/http_transfer.h"

#include <algorithm>
#include <string_view>

#include "base/strings.h"
#include "s3/bucket_url.h"
#include "s3/signature.h"

namespace cairn::s3 {
namespace {

// SHA-256 of nothing.
constexpr char kNoContentSha256[] =
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
constexpr char kVersionHeader[] = "x-amz-version-id";
constexpr char kRegionHeader[] = "x-amz-bucket-region";

bool IsRegion(std::string_view text) {
  constexpr size_t kMaxRegionBytes = 50;  // Amazon's have up to 16
  return text.size() <= kMaxRegionBytes && std::ranges::all_of(text, [](char letter) {
           return letter == '-' || (letter >= 'a' && letter <= 'z') ||
                  (letter >= '0' && letter <= '9');
         });
}

}  // namespace

bool IsVersioned(const HttpAnswer& answer) { return answer.headers.contains(kVersionHeader); }

std::string BucketRegionOf(const HttpAnswer& answer) {
  const auto region = answer.headers.find(kRegionHeader);
  return region != answer.headers.end() && IsRegion(region->second) ? region->second : "";
}

absl::StatusOr<HttpAnswer> HttpTransfer::Perform(const HttpRequest& request,
                                                 const Credentials& given, int64_t now_s,
                                                 const std::atomic<bool>& stop) {
  // Variables that are made of files often end with a line end.
  const Credentials credentials = {.access_key = std::string(base::Trim(given.access_key)),
                                   .secret_key = std::string(base::Trim(given.secret_key)),
                                   .session_token = std::string(base::Trim(given.session_token))};
  for (const std::string& part : {credentials.access_key, credentials.session_token}) {
    if (!std::ranges::all_of(part, [](char letter) { return letter > ' ' && letter <= '~'; })) {
      return absl::InvalidArgumentError(
          "the access key or the session token contains a space or another invalid character");
    }
  }
  const UrlParts url = SplitUrl(request.url);
  SignedRequest to_sign{.method = request.method,
                        .path = url.path,
                        .query = url.query,
                        .headers = request.headers,
                        .content_sha256 = {}};
  to_sign.content_sha256 =
      to_sign.headers.emplace(kContentSha256Header, kNoContentSha256).first->second;
  to_sign.headers["host"] = url.host;
  to_sign.headers["x-amz-date"] = AmzDate(now_s);
  if (!credentials.session_token.empty()) {
    to_sign.headers["x-amz-security-token"] = credentials.session_token;
  }
  HttpRequest sent = request;
  sent.headers = to_sign.headers;
  sent.headers["authorization"] = Authorization(to_sign, credentials, region_);
  sent.answer_headers = {kVersionHeader, kRegionHeader};
  return client_.Send(sent, stop);
}

}  // namespace cairn::s3

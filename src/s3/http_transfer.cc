#include "s3/http_transfer.h"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <mutex>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/strings.h"
#include "env/ca_bundle.h"
#include "s3/bucket_url.h"
#include "s3/signature.h"

namespace cairn::s3 {
namespace {

// The bytes of a PUT, as far as they are sent.
struct Upload {
  const std::vector<env::Slice>* content;
  size_t slice = 0;
  size_t position = 0;

  size_t Read(char* into, size_t room) {
    size_t copied = 0;
    while (copied < room && slice < content->size()) {
      const std::string_view left = (*content)[slice].view().substr(position);
      const size_t bytes = std::min(left.size(), room - copied);
      std::memcpy(into + copied, left.data(), bytes);
      copied += bytes;
      position += bytes;
      if (bytes == left.size()) ++slice, position = 0;
    }
    return copied;
  }
};

struct Download {
  HttpAnswer answer;
  size_t limit;
  bool too_long = false;
};

size_t OnSend(char* into, size_t size, size_t count, void* upload) {
  return static_cast<Upload*>(upload)->Read(into, size * count);
}

// Only from the beginning: when a kept connection turns out to be closed.
int OnRewind(void* upload, curl_off_t offset, int origin) {
  if (offset != 0 || origin != SEEK_SET) return CURL_SEEKFUNC_CANTSEEK;
  *static_cast<Upload*>(upload) = {.content = static_cast<Upload*>(upload)->content};
  return CURL_SEEKFUNC_OK;
}

size_t OnBody(const char* bytes, size_t size, size_t count, void* pointer) {
  auto& download = *static_cast<Download*>(pointer);
  download.too_long = download.answer.body.size() + size * count > download.limit;
  if (download.too_long) return 0;
  download.answer.body.append(bytes, size * count);
  return size * count;
}

bool IsRegion(std::string_view text) {
  constexpr size_t kMaxRegionBytes = 50;  // Amazon's have up to 16
  return text.size() <= kMaxRegionBytes && std::ranges::all_of(text, [](char letter) {
           return letter == '-' || (letter >= 'a' && letter <= 'z') ||
                  (letter >= '0' && letter <= '9');
         });
}

size_t OnHeader(const char* bytes, size_t size, size_t count, void* pointer) {
  HttpAnswer& answer = static_cast<Download*>(pointer)->answer;
  const std::string_view line(bytes, size * count);
  const size_t colon = std::min(line.find(':'), line.size());
  std::string name(line.substr(0, colon));
  for (char& letter : name) letter = static_cast<char>(std::tolower(letter));
  if (name == "x-amz-version-id") answer.versioned = true;
  if (colon == line.size()) return line.size();
  const std::string_view value = base::Trim(line.substr(colon + 1));
  if (name == "x-amz-bucket-region" && IsRegion(value)) answer.bucket_region = value;
  if (name == "date") {
    const std::string date(value);
    answer.date_s = std::max<int64_t>(0, curl_getdate(date.c_str(), nullptr));
  }
  return line.size();
}

int OnProgress(void* stop, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<const std::atomic<bool>*>(stop)->load() ? 1 : 0;
}

}  // namespace

struct HttpTransfer::Handle {
  Handle() {
    static std::once_flag once;
    std::call_once(once, [] {
      CAIRN_CHECK(curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK, "libcurl starts");
    });
    curl = curl_easy_init();
    CAIRN_CHECK(curl != nullptr, "libcurl has memory for a connection");
  }
  ~Handle() { curl_easy_cleanup(curl); }
  Handle(const Handle&) = delete;
  Handle& operator=(const Handle&) = delete;

  template <typename Value>
  void Set(CURLoption option, Value value) {
    CAIRN_CHECK(curl_easy_setopt(curl, option, value) == CURLE_OK, "libcurl knows the option");
  }

  CURL* curl;
};

HttpTransfer::HttpTransfer(const Options& options)
    : options_(options), handle_(std::make_unique<Handle>()) {}
HttpTransfer::~HttpTransfer() = default;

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
                        .content_sha256 = request.content_sha256};
  to_sign.headers["host"] = url.host;
  to_sign.headers["x-amz-date"] = AmzDate(now_s);
  // With it the server checks the content, too.
  to_sign.headers["x-amz-content-sha256"] = request.content_sha256;
  if (!credentials.session_token.empty()) {
    to_sign.headers["x-amz-security-token"] = credentials.session_token;
  }
  HttpRequest sent = request;
  sent.headers = to_sign.headers;
  sent.headers["authorization"] = Authorization(to_sign, credentials, options_.region);
  return Send(sent, stop);
}

absl::StatusOr<HttpAnswer> HttpTransfer::Send(const HttpRequest& request,
                                              const std::atomic<bool>& stop) {
  for (const auto& [name, value] : request.headers) {
    if (value.find_first_of("\r\n") == std::string::npos) continue;
    return absl::InvalidArgumentError(base::StrCat("the header ", name, " contains a line break"));
  }
  Handle& handle = *handle_;
  curl_easy_reset(handle.curl);  // keeps the connection
  std::array<char, CURL_ERROR_SIZE> why{};
  Upload upload{.content = request.content};
  Download download{.answer = {}, .limit = request.max_answer_bytes};

  curl_slist* headers = nullptr;
  for (const auto& [name, value] : request.headers) {
    headers = curl_slist_append(headers, base::StrCat(name, ": ", value).c_str());
  }
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> owned(headers,
                                                                          curl_slist_free_all);

  handle.Set(CURLOPT_URL, request.url.c_str());
  handle.Set(CURLOPT_PROTOCOLS_STR, "http,https");
  handle.Set(CURLOPT_HTTPHEADER, headers);
  handle.Set(CURLOPT_PATH_AS_IS, 1L);  // as it is signed
  handle.Set(CURLOPT_NOSIGNAL, 1L);
  handle.Set(CURLOPT_EXPECT_100_TIMEOUT_MS, 1L);  // no waiting before an upload
  handle.Set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(options_.connect_timeout_ms));
  handle.Set(CURLOPT_LOW_SPEED_LIMIT, 1024L);
  handle.Set(CURLOPT_LOW_SPEED_TIME, static_cast<long>(options_.silence_s));
  handle.Set(CURLOPT_ERRORBUFFER, why.data());
  handle.Set(CURLOPT_WRITEFUNCTION, OnBody);
  handle.Set(CURLOPT_WRITEDATA, &download);
  handle.Set(CURLOPT_HEADERFUNCTION, OnHeader);
  handle.Set(CURLOPT_HEADERDATA, &download);
  handle.Set(CURLOPT_NOPROGRESS, 0L);
  handle.Set(CURLOPT_XFERINFOFUNCTION, OnProgress);
  handle.Set(CURLOPT_XFERINFODATA, &stop);
  const std::string ca_file = options_.ca_file.empty() ? env::SystemCaBundle() : options_.ca_file;
  if (!ca_file.empty()) handle.Set(CURLOPT_CAINFO, ca_file.c_str());
  if (options_.bypass_proxy) handle.Set(CURLOPT_NOPROXY, "*");
  if (!request.range.empty()) handle.Set(CURLOPT_RANGE, request.range.c_str());
  if (request.content != nullptr) {
    curl_off_t bytes = 0;
    for (const env::Slice& slice : *request.content) bytes += static_cast<curl_off_t>(slice.size());
    handle.Set(CURLOPT_UPLOAD, 1L);
    handle.Set(CURLOPT_INFILESIZE_LARGE, bytes);
    handle.Set(CURLOPT_READFUNCTION, OnSend);
    handle.Set(CURLOPT_READDATA, &upload);
    handle.Set(CURLOPT_SEEKFUNCTION, OnRewind);
    handle.Set(CURLOPT_SEEKDATA, &upload);
  }
  if (request.method != "GET") {
    handle.Set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
  }

  const CURLcode code = curl_easy_perform(handle.curl);
  if (download.too_long) {
    return absl::ResourceExhaustedError(
        base::StrCat("the response exceeds ", request.max_answer_bytes, " bytes"));
  }
  if (code != CURLE_OK) {
    const std::string text = why[0] != '\0' ? why.data() : curl_easy_strerror(code);
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
      return absl::FailedPreconditionError(text);
    }
    return absl::UnavailableError(text);
  }
  curl_easy_getinfo(handle.curl, CURLINFO_RESPONSE_CODE, &download.answer.status);
  return std::move(download.answer);
}

}  // namespace cairn::s3

#include "env/http_client.h"

#include <curl/curl.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <mutex>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/check.h"
#include "base/strings.h"
#include "env/ca_bundle.h"
#include "env/host_port.h"
#include "env/url.h"

namespace cairn::env {
namespace {

// The bytes of a PUT, as far as they are sent.
struct Upload {
  const std::vector<Slice>* content;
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
  const HttpRequest& request;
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
  download.too_long =
      download.answer.body.size() + size * count > download.request.max_answer_bytes;
  if (download.too_long) return 0;
  download.answer.body.append(bytes, size * count);
  return size * count;
}

size_t OnHeader(const char* bytes, size_t size, size_t count, void* pointer) {
  auto& download = *static_cast<Download*>(pointer);
  const std::string_view line(bytes, size * count);
  const size_t colon = line.find(':');
  if (colon == std::string_view::npos) return line.size();
  const std::string name = absl::AsciiStrToLower(base::AbslView(line.substr(0, colon)));
  const std::string value(base::Trim(line.substr(colon + 1)));
  if (download.request.answer_headers.contains(name)) download.answer.headers[name] = value;
  if (name == "date") {
    download.answer.date_s = std::max<int64_t>(0, curl_getdate(value.c_str(), nullptr));
  }
  return line.size();
}

int OnProgress(void* stop, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<const std::atomic<bool>*>(stop)->load() ? 1 : 0;
}

}  // namespace

struct HttpClient::Handle {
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

HttpClient::HttpClient(Options options)
    : options_(std::move(options)), handle_(std::make_unique<Handle>()) {}
HttpClient::~HttpClient() = default;

absl::StatusOr<HttpAnswer> HttpClient::Send(const HttpRequest& request,
                                            const std::atomic<bool>& stop) {
  for (const auto& [name, value] : request.headers) {
    if (value.find_first_of("\r\n") == std::string::npos) continue;
    return absl::InvalidArgumentError(base::StrCat("the header ", name, " contains a line break"));
  }
  Handle& handle = *handle_;
  curl_easy_reset(handle.curl);  // keeps the connection
  std::array<char, CURL_ERROR_SIZE> why{};
  Upload upload{.content = request.content};
  Download download{.answer = {}, .request = request};

  curl_slist* headers = nullptr;
  for (const auto& [name, value] : request.headers) {
    headers = curl_slist_append(headers, base::StrCat(name, ": ", value).c_str());
  }
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> owned(headers,
                                                                          curl_slist_free_all);

  handle.Set(CURLOPT_URL, request.url.c_str());
  handle.Set(CURLOPT_PROTOCOLS_STR, "http,https");
  handle.Set(CURLOPT_HTTPHEADER, headers);
  handle.Set(CURLOPT_PATH_AS_IS, 1L);
  handle.Set(CURLOPT_NOSIGNAL, 1L);
  handle.Set(CURLOPT_QUICK_EXIT, 1L);  // a stop or a timeout does not wait for a name's lookup
  handle.Set(CURLOPT_EXPECT_100_TIMEOUT_MS, 1L);  // no waiting before an upload
  handle.Set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(options_.connect_timeout_ms));
  handle.Set(CURLOPT_TIMEOUT_MS, static_cast<long>(options_.timeout_ms));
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
  const std::string ca_file = options_.ca_file.empty() ? SystemCaBundle() : options_.ca_file;
  if (!ca_file.empty()) handle.Set(CURLOPT_CAINFO, ca_file.c_str());
  if (!options_.cert_file.empty()) handle.Set(CURLOPT_SSLCERT, options_.cert_file.c_str());
  if (!options_.key_file.empty()) handle.Set(CURLOPT_SSLKEY, options_.key_file.c_str());
  // A request to loopback may carry credentials without TLS, so it must stay on this machine.
  const bool is_local = IsLoopback(HostOfUrl(request.url));
  if (options_.bypass_proxy || is_local) handle.Set(CURLOPT_NOPROXY, "*");
  if (!request.range.empty()) handle.Set(CURLOPT_RANGE, request.range.c_str());
  if (request.content != nullptr) {
    curl_off_t bytes = 0;
    for (const Slice& slice : *request.content) bytes += static_cast<curl_off_t>(slice.size());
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
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE ||
        code == CURLE_SSL_CERTPROBLEM) {
      return absl::FailedPreconditionError(text);
    }
    return absl::UnavailableError(text);
  }
  curl_easy_getinfo(handle.curl, CURLINFO_RESPONSE_CODE, &download.answer.status);
  return std::move(download.answer);
}

}  // namespace cairn::env

// HttpTransfer: one connection to a store of S3, for one request after the other, by libcurl. It
// signs the requests itself: see signature.h.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "env/slice.h"
#include "s3/credentials.h"

namespace cairn::s3 {

// SHA-256 of nothing.
inline constexpr char kNoContentSha256[] =
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

struct HttpRequest {
  std::string method;                                // GET, PUT, POST or DELETE
  std::string url;                                   // escaped; a query in the order of its names
  std::map<std::string, std::string> headers;        // names in lower case; signed, too
  std::string range;                                 // "0-99"; "": everything
  const std::vector<env::Slice>* content = nullptr;  // of a PUT or POST
  std::string content_sha256 = kNoContentSha256;
  size_t max_answer_bytes = 0;
};

struct HttpAnswer {
  long status = 0;
  std::string body;
  int64_t date_s = 0;  // by the store's clock, since 1970; 0: it does not say
  bool versioned = false;
  std::string bucket_region;  // "": the store does not say
};

class HttpTransfer {
 public:
  struct Options {
    std::string region;
    std::string ca_file;  // "": the system's authorities
    int64_t connect_timeout_ms = 5'000;
    // So long an answer may come at less than a kibibyte a second.
    int64_t silence_s = 30;
    bool bypass_proxy = false;
  };

  explicit HttpTransfer(const Options& options);
  ~HttpTransfer();
  HttpTransfer(const HttpTransfer&) = delete;
  HttpTransfer& operator=(const HttpTransfer&) = delete;

  // Signs the request for `now_s` and carries it out. Blocking; ends within a second once `stop` is
  // set. Errors: UNAVAILABLE without an answer; FAILED_PRECONDITION when the store's certificate is
  // not trusted; INVALID_ARGUMENT for keys that no header can hold; RESOURCE_EXHAUSTED for an
  // answer over the request's limit.
  absl::StatusOr<HttpAnswer> Perform(const HttpRequest& request, const Credentials& credentials,
                                     int64_t now_s, const std::atomic<bool>& stop);
  // As Perform, without a signature.
  absl::StatusOr<HttpAnswer> Send(const HttpRequest& request, const std::atomic<bool>& stop);

 private:
  struct Handle;
  const Options options_;
  const std::unique_ptr<Handle> handle_;
};

}  // namespace cairn::s3

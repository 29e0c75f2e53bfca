// HttpTransfer: one connection to a store of S3, for one request after the other. It signs the
// requests itself: see signature.h.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "env/http_client.h"
#include "s3/credentials.h"

namespace cairn::s3 {

using env::HttpAnswer;
using env::HttpRequest;

// A request with content has this header. With it the server checks the content, too.
inline constexpr char kContentSha256Header[] = "x-amz-content-sha256";

// Of answers to HttpTransfer::Perform.
bool IsVersioned(const HttpAnswer& answer);
// "": the store does not say.
std::string BucketRegionOf(const HttpAnswer& answer);

class HttpTransfer {
 public:
  struct Options {
    std::string region;
    std::string ca_file;  // "": the system's authorities
  };

  explicit HttpTransfer(const Options& options)
      : region_(options.region), client_({.ca_file = options.ca_file}) {}

  // Signs the request for `now_s`, with its headers, and carries it out. Its query is in the order
  // of its names. Errors: those of HttpClient::Send; INVALID_ARGUMENT for keys that no header can
  // hold.
  absl::StatusOr<HttpAnswer> Perform(const HttpRequest& request, const Credentials& credentials,
                                     int64_t now_s, const std::atomic<bool>& stop);

 private:
  const std::string region_;
  env::HttpClient client_;
};

}  // namespace cairn::s3

// HttpClient: blocking HTTP and HTTPS requests over one kept connection, by libcurl.
//
// For object storage, identity providers and schema registries. It uses the real network, and is
// in a library of its own, cairn::env_http. Thread-compatible; not for event loops.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "env/slice.h"

namespace cairn::env {

struct HttpRequest {
  std::string method = "GET";
  std::string url;                                  // escaped; its path is sent as it is
  std::map<std::string, std::string> headers = {};  // names in lower case
  std::string range = {};                           // "0-99"; "": everything
  const std::vector<Slice>* content = nullptr;      // of a PUT or POST
  size_t max_answer_bytes = 0;
  std::set<std::string> answer_headers = {};  // the names, in lower case, of those to return
};

struct HttpAnswer {
  long status = 0;
  std::string body;
  int64_t date_s = 0;  // by the server's clock, since 1970; 0: it does not say
  std::map<std::string, std::string> headers;
};

class HttpClient {
 public:
  struct Options {
    std::string ca_file = {};  // "": the system's CAs
    int64_t connect_timeout_ms = 5'000;
    // How long an answer may arrive at less than 1 KiB per second.
    int64_t silence_s = 30;
    int64_t timeout_ms = 0;  // of a whole request; 0: none
    bool bypass_proxy = false;
    // A client certificate and its key; "": none.
    std::string cert_file = {};
    std::string key_file = {};
  };

  explicit HttpClient(Options options);
  ~HttpClient();
  HttpClient(const HttpClient&) = delete;
  HttpClient& operator=(const HttpClient&) = delete;

  // Returns the answer, whatever its status. Redirects are not followed. Ends within a second once
  // `stop` is set. Errors: UNAVAILABLE without an answer; FAILED_PRECONDITION when the server's
  // certificate is not trusted; INVALID_ARGUMENT for a header with a line break;
  // RESOURCE_EXHAUSTED for an answer over the request's limit.
  absl::StatusOr<HttpAnswer> Send(const HttpRequest& request,
                                  const std::atomic<bool>& stop = false);

 private:
  struct Handle;
  const Options options_;
  const std::unique_ptr<Handle> handle_;
};

}  // namespace cairn::env

// A request and a response of the small HTTP server: what a health check, a scraper or a browser
// sends and gets.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "port/client_activity.h"
#include "security/principal.h"

namespace cairn::http {

// Of the schema registry's requests and responses.
inline constexpr std::string_view kRegistryContentType = "application/vnd.schemaregistry.v1+json";

// By name; the values are ours, without line ends.
using Headers = std::vector<std::pair<std::string, std::string>>;

struct Request {
  std::string method;  // "GET", "HEAD", "POST"
  std::string path;    // of the target, without the query
  std::string query;   // what follows '?'; empty without one
  std::string body;
  // Who asks: the user that it has logged in as, or the name on its certificate, "" when it has
  // shown neither; and "host:port".
  std::string subject;
  std::string address;
  uint64_t password_changed = 0;  // of the subject, as of security::Login; 0: it has shown none
  std::string host = {};          // whom the client means to ask, as it says: the header Host
  Headers headers = {};           // names in lower case
  security::Principals principals = nullptr;  // of the certificate or the token
  port::ClientActivity activity = {};         // of its connection
  // As of security::Login, so that a call that waits ends with its token. 0: it has shown none.
  int64_t token_expires_ms = 0;
  std::shared_ptr<const std::atomic<bool>> token_withdrawn = nullptr;

  // The first header of that name, in lower case; "" when there is none.
  std::string_view Header(std::string_view name) const {
    for (const auto& [key, value] : headers) {
      if (key == name) return value;
    }
    return "";
  }
};

struct Response {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
  // Beside those that every answer has. `Cache-Control` replaces "no-store".
  Headers headers = {};
  std::shared_ptr<void> held = nullptr;  // kept until the response is sent, such as its memory
};

// The bytes of `response` in HTTP/1.1. With `head_only`, the body is left out and its length kept.
std::string Serialize(const Response& response, bool keep_alive, bool head_only);

// What stands behind "Date:" (RFC 9110, section 5.6.7).
std::string HttpDate(int64_t wall_ms);

// Refuses a request at one of our limits, or (401) because of who sends it. In JSON, as errors of
// calls are, when the request's `content_type` is; else as text.
Response Refusal(int status, std::string_view content_type, const std::string& why);

}  // namespace cairn::http

#include "http/http_message.h"

#include <algorithm>
#include <boost/beast/http/status.hpp>
#include <string_view>

#include "absl/time/time.h"
#include "base/json_bytes.h"
#include "base/strings.h"

namespace cairn::http {

std::string Serialize(const Response& response, bool keep_alive, bool head_only) {
  const auto reason = boost::beast::http::obsolete_reason(
      boost::beast::http::int_to_status(static_cast<unsigned>(response.status)));
  std::string out = base::StrCat("HTTP/1.1 ", response.status, " ",
                                 std::string_view(reason.data(), reason.size()),
                                 "\r\nServer: cairn\r\nContent-Type: ", response.content_type,
                                 "\r\nContent-Length: ", response.body.size(),
                                 "\r\nConnection: ", keep_alive ? "keep-alive" : "close", "\r\n");
  for (const auto& [name, value] : response.headers) {
    out += base::StrCat(name, ": ", value, "\r\n");
  }
  const bool caching = std::any_of(response.headers.begin(), response.headers.end(),
                                   [](const auto& line) { return line.first == "Cache-Control"; });
  out += caching ? "\r\n" : "Cache-Control: no-store\r\n\r\n";
  if (!head_only) out += response.body;
  return out;
}

std::string HttpDate(int64_t wall_ms) {
  return absl::FormatTime("%a, %d %b %Y %H:%M:%S GMT", absl::FromUnixMillis(wall_ms),
                          absl::UTCTimeZone());
}

Response Refusal(int status, std::string_view content_type, const std::string& why) {
  if (content_type.starts_with(kRegistryContentType)) {
    std::string error = base::StrCat(R"({"error_code":)", status, ",");
    base::AppendJsonBytes("message", why, error);
    return {
        .status = status, .content_type = std::string(kRegistryContentType), .body = error + "}"};
  }
  if (!content_type.starts_with("application/json")) return {.status = status, .body = why + "\n"};
  std::string body =
      status == 401 ? R"({"code":"unauthenticated",)" : R"({"code":"resource_exhausted",)";
  base::AppendJsonBytes("message", why, body);
  return {.status = status, .content_type = "application/json", .body = body + "}"};
}

}  // namespace cairn::http

#include "rpc/connect/connect_wire.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/escaping.h"
#include "api/status_codec.h"
#include "base/json.h"
#include "base/strings.h"
#include "http2/grpc_wire.h"

namespace cairn::rpc {
namespace {

constexpr uint8_t kWebTrailers = 0x80;  // the first byte of gRPC-Web's last frame

// Connect's name and the HTTP status for each gRPC code, from 0 on.
struct ErrorName {
  const char* name;
  int http_status;
};
constexpr std::array<ErrorName, 17> kErrors = {{{"ok", 200},
                                                {"canceled", 499},
                                                {"unknown", 500},
                                                {"invalid_argument", 400},
                                                {"deadline_exceeded", 504},
                                                {"not_found", 404},
                                                {"already_exists", 409},
                                                {"permission_denied", 403},
                                                {"resource_exhausted", 429},
                                                {"failed_precondition", 400},
                                                {"aborted", 409},
                                                {"out_of_range", 400},
                                                {"unimplemented", 501},
                                                {"internal", 500},
                                                {"unavailable", 503},
                                                {"data_loss", 500},
                                                {"unauthenticated", 401}}};

http::Response ConnectError(const api::EncodedStatus& status) {
  const ErrorName& error = kErrors[static_cast<size_t>(status.code)];
  nlohmann::json body = {{"code", error.name}, {"message", status.message}};
  for (const auto& [type, bytes] : api::DetailsOf(status)) {
    std::string value = absl::Base64Escape(bytes);
    while (value.ends_with('=')) value.pop_back();  // as the protocol has it
    body["details"].push_back({{"type", type}, {"value", value}});
  }
  return {.status = error.http_status,
          .content_type = "application/json",
          .body = base::DumpJson(body)};
}

http::Response WebResponse(ConnectWire wire, std::string body, const api::EncodedStatus& status) {
  std::string trailers = base::StrCat("grpc-status:", status.code, "\r\n");
  if (!status.message.empty()) {
    trailers += base::StrCat("grpc-message:", http2::PercentEncoded(status.message), "\r\n");
  }
  if (!status.details.empty()) {
    trailers +=
        base::StrCat("grpc-status-details-bin:", absl::Base64Escape(status.details), "\r\n");
  }
  body += http2::MessagePrefix(trailers.size(), kWebTrailers);
  body += trailers;
  if (wire == ConnectWire::kWeb) {
    return {.content_type = "application/grpc-web+proto", .body = std::move(body)};
  }
  return {.content_type = "application/grpc-web-text+proto", .body = absl::Base64Escape(body)};
}

}  // namespace

std::optional<ConnectWire> ConnectWireOf(std::string_view content_type) {
  const std::string_view type = content_type.substr(0, content_type.find(';'));
  if (type == "application/json") return ConnectWire::kJson;
  if (type == "application/proto") return ConnectWire::kProto;
  if (type.starts_with("application/grpc-web-text")) return ConnectWire::kWebText;
  if (type.starts_with("application/grpc-web")) return ConnectWire::kWeb;
  return std::nullopt;
}

absl::StatusOr<std::optional<int64_t>> ConnectTimeoutNs(ConnectWire wire,
                                                        const http::Request& request) {
  if (IsWeb(wire)) return http2::ParseTimeoutNs(request.Header("grpc-timeout"));
  const std::string_view text = request.Header("connect-timeout-ms");
  if (text.empty()) return std::nullopt;
  constexpr size_t kMaxDigits = 10;
  constexpr int64_t kNsPerMs = 1'000'000;
  const bool digits =
      std::all_of(text.begin(), text.end(), [](char c) { return c >= '0' && c <= '9'; });
  if (!digits || text.size() > kMaxDigits) {
    return absl::InvalidArgumentError(
        base::StrCat("Connect-Timeout-Ms must be a number of up to ", kMaxDigits, " digits"));
  }
  int64_t timeout_ms = 0;
  std::from_chars(text.data(), text.data() + text.size(), timeout_ms);
  return timeout_ms * kNsPerMs;
}

http::Response ConnectFailure(ConnectWire wire, const absl::Status& status) {
  const api::EncodedStatus encoded = api::EncodeStatus(status);
  return IsWeb(wire) ? WebResponse(wire, "", encoded) : ConnectError(encoded);
}

http::Response WebAnswer(ConnectWire wire, std::string_view message) {
  return WebResponse(wire, http2::MessagePrefix(message.size()).append(message), {});
}

}  // namespace cairn::rpc

// How calls travel as plain requests of HTTP: Connect's protocol for calls with one request and one
// response (connectrpc.com/docs/protocol), and gRPC-Web. Stateless; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "http/http_message.h"

namespace cairn::rpc {

// How the messages travel: Connect's in JSON or protobuf, gRPC-Web's as bytes or in base64.
enum class ConnectWire { kJson, kProto, kWeb, kWebText };

// nullopt: a call has another content-type.
std::optional<ConnectWire> ConnectWireOf(std::string_view content_type);
inline bool IsWeb(ConnectWire wire) {
  return wire == ConnectWire::kWeb || wire == ConnectWire::kWebText;
}

// How long the client waits for its answer; nullopt: it does not say. Errors: INVALID_ARGUMENT for
// a Connect-Timeout-Ms that is not one to ten digits. As over gRPC, a bad grpc-timeout is none.
absl::StatusOr<std::optional<int64_t>> ConnectTimeoutNs(ConnectWire wire,
                                                        const http::Request& request);

// The answer to a call that failed.
http::Response ConnectFailure(ConnectWire wire, const absl::Status& status);
// gRPC-Web's answer with one message.
http::Response WebAnswer(ConnectWire wire, std::string_view message);

}  // namespace cairn::rpc

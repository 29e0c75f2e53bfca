// Why the server closes a connection of its own accord. docs/api.md lists the limits.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace cairn::http2 {

enum class CloseReason : uint8_t {
  kIdle,
  kKeepaliveTimeout,
  kNotReading,
  kHoldingMemory,
  kSettingsTimeout,
  kTooManyPings,
  kTooManyResets,
  kProtocolError,
  kUntrusted,
  kConnectionLimit,
  kIsolated,
};

// By reason: the debug data of GOAWAY, and the label of the metric. gRPC clients know
// "too_many_pings", and ping less often after it.
inline constexpr std::array<std::string_view, 11> kCloseReasonNames = {
    "idle",           "keepalive_timeout", "not_reading",    "holding_memory", "settings_timeout",
    "too_many_pings", "too_many_resets",   "protocol_error", "untrusted",      "connection_limit",
    "isolated"};
static_assert(kCloseReasonNames.size() == static_cast<size_t>(CloseReason::kIsolated) + 1);

constexpr std::string_view NameOf(CloseReason reason) {
  return kCloseReasonNames[static_cast<size_t>(reason)];
}

}  // namespace cairn::http2

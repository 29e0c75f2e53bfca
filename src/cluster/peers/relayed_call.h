// RelayedCall: a call that travels through a third node, around a broken link (docs/adr/0071).
//
//   origin (4), destination (4), method (2), timeout in milliseconds (4), the method's payload
//
// Both legs carry these bytes. The answer is that of the method.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/bytes.h"
#include "base/types.h"

namespace cairn::cluster {

struct RelayedCall {
  static constexpr uint16_t kMethod = 45;

  NodeId origin;
  NodeId destination;
  uint16_t method = 0;
  uint32_t timeout_ms = 0;
  std::string_view payload;  // borrowed

  std::string Encode() const {
    std::string bytes;
    base::AppendLittleEndian(bytes, origin.value());
    base::AppendLittleEndian(bytes, destination.value());
    base::AppendLittleEndian(bytes, method);
    base::AppendLittleEndian(bytes, timeout_ms);
    bytes += payload;
    return bytes;
  }

  // The result borrows from `bytes`. Errors: INVALID_ARGUMENT.
  static absl::StatusOr<RelayedCall> Decode(std::string_view bytes) {
    int32_t from = 0;
    int32_t to = 0;
    RelayedCall call;
    const bool is_complete = base::TakeLittleEndian(bytes, from) &&
                             base::TakeLittleEndian(bytes, to) &&
                             base::TakeLittleEndian(bytes, call.method) &&
                             base::TakeLittleEndian(bytes, call.timeout_ms);
    const bool has_nodes = from > 0 && to > 0;
    if (!is_complete || !has_nodes || call.method == kMethod) {
      return absl::InvalidArgumentError("the header of a relayed call is invalid");
    }

    call.origin = NodeId(from);
    call.destination = NodeId(to);
    call.payload = bytes;
    return call;
  }
};

}  // namespace cairn::cluster

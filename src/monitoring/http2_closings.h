// Http2Closings: logs and counts the gRPC and HTTP/2 connections that the node closes.
#pragma once

#include <array>
#include <string_view>

#include "http2/close_reason.h"
#include "monitoring/logger.h"
#include "monitoring/refusal_log.h"
#include "telemetry/instruments.h"
#include "telemetry/samples.h"

namespace cairn::monitoring {

// Thread-safe.
class Http2Closings {
 public:
  // `logger` outlives this object.
  explicit Http2Closings(Logger& logger) : logger_(logger) {}

  void Tell(std::string_view peer, http2::CloseReason reason, std::string_view why);
  void AddTo(telemetry::Samples& samples) const;

 private:
  static constexpr std::string_view kMessage = "closing an HTTP/2 connection";

  Logger& logger_;
  RefusalLog log_{logger_, LogModule::kRpc, kMessage};
  std::array<telemetry::Counter, http2::kCloseReasonNames.size()> counters_;
};

}  // namespace cairn::monitoring

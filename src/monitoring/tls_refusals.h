// TlsRefusals: reports failed handshakes. The metrics count all of them. The log gets only some,
// because a client may retry without end.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "monitoring/logger.h"
#include "monitoring/refusal_log.h"
#include "monitoring/rpc_log.h"
#include "telemetry/instruments.h"

namespace cairn::monitoring {

// Thread-safe.
class TlsRefusals {
 public:
  TlsRefusals(Logger& logger, RpcLog& rpc_log)
      : log_(logger, LogModule::kSecurity, "a TLS handshake failed"), rpc_log_(rpc_log) {}

  void Tell(const std::string& peer, const absl::Status& why);
  telemetry::Counter& counter() { return counter_; }

 private:
  RefusalLog log_;
  RpcLog& rpc_log_;
  telemetry::Counter counter_;
};

}  // namespace cairn::monitoring

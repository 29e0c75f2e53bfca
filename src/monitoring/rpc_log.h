// RpcLog: one log line per RPC, two per stream, one per refused connection.
#pragma once

#include "monitoring/logger.h"
#include "rpc/rpc_observer.h"

namespace cairn::monitoring {

// Successes and client cancellations are logged at level debug, failures at warn. Thread-safe.
class RpcLog final : public rpc::RpcObserver {
 public:
  // `logger` outlives this.
  explicit RpcLog(Logger& logger) : logger_(logger) {}

  bool WantsRpc(absl::StatusCode code) const override;
  void OnStreamOpen(const rpc::RpcOpening& opening) override;
  void OnRpc(const rpc::RpcOutcome& outcome) override;
  void OnConnectionRejected(std::string_view peer, std::string_view why) override;

 private:
  Logger& logger_;
};

}  // namespace cairn::monitoring

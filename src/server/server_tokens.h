// ServerTokens: the verifier of bearer tokens, with the thread that fetches the issuers' keys.
#pragma once

#include <atomic>
#include <optional>
#include <string>

#include "console/console.h"
#include "env/event_loop.h"
#include "monitoring/logger.h"
#include "oidc/tokens.h"
#include "server/server_config.h"

namespace cairn::server {

// Thread-safe.
class ServerTokens {
 public:
  // The referents outlive it.
  ServerTokens(const ServerConfig& config, env::FileSystem& fs, monitoring::Logger& logger,
               std::shared_ptr<telemetry::DutyTable> duties);

  security::TokenVerifier* verifier() { return &tokens_; }
  // Takes the text of --oidc-file. Errors: those of oidc::ParseIssuers.
  absl::Status TakeIssuers(const std::string& text);
  std::optional<console::SingleSignOn> SingleSignOn() const;

  // The data directory must exist.
  void Start() { tokens_.Start(); }
  void RefreshKeys() { tokens_.RefreshKeys(); }
  // Ends the thread. Call it when no client can log in any more.
  void Stop();

 private:
  const ServerConfig& config_;
  std::atomic<bool> stopping_{false};
  std::optional<env::EventLoop> loop_{std::in_place, "cairn-oidc"};  // until Stop
  oidc::Tokens tokens_;
};

}  // namespace cairn::server
